using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Background;
using Wiber.Node.Background.DiskSpace;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Admission;

/// <summary>
/// Goal: inside the reserve every protocol rejects producers with the cause, and everything else works. Method: one node whose
/// reserve is reloaded to a size that its disk lacks.
/// </summary>
public sealed class DiskFullTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };
    private WiberClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        _client = new WiberClient([_node.Get<NodeConfig>().ClientUri], new WiberClientOptions { Token = "" });
        await _client.PublishAsync("t", OutgoingMessage.Text("kept"));
        await TestCluster.WaitUntilAsync(() => Task.FromResult(_node.Broker.ClusterVersion > 1), "the cluster version");
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task Every_protocol_rejects_producers_until_there_is_space_again()
    {
        await SetReserveAsync(isFull: true);

        // Repeated requests take the fast path of HTTP and the client's publish connection.
        for (int i = 0; i < 20; i++)
        {
            using HttpResponseMessage response = await _node.Http.PostAsync("/v1/topics/t/messages", Json("""{"payload":"x"}"""));
            Assert.Equal(HttpStatusCode.InsufficientStorage, response.StatusCode);
            Assert.Equal("disk_full", (await response.Content.ReadFromJsonAsync<ProblemDocument>())?.Code);
            await AssertRejectedAsync(() => _client.PublishAsync("t", OutgoingMessage.Text("x")));
        }

        await AssertRejectedAsync(() => _client.PublishAsync("t", [OutgoingMessage.Text("x"), OutgoingMessage.Text("y")]));
        await AssertRejectedAsync(() => _client.PublishAsync("t", OutgoingMessage.Text("x"), Acks.None));
        using HttpResponseMessage seeds = await _node.Http.PostAsync("/send", Json("""{"sender":"a","recipient":"b","payload":"x"}"""));
        Assert.Equal(HttpStatusCode.InsufficientStorage, seeds.StatusCode);
        Assert.Equal(KafkaError.KafkaStorageError, await ProduceAsync());
        Assert.StartsWith(
            "ERR disk_full the disk of node n1 is full",
            await TextWire.CallAsync(_node.Get<NodeConfig>().LinePort!.Value, "PUB t x"),
            StringComparison.Ordinal);
        Assert.Contains(
            "the disk of node n1 is full",
            await TextWire.CallAsync(_node.Get<NodeConfig>().ChatPort!.Value, """{"type":"login","sender":"ana"}""", """{"type":"chat","content":"x"}"""),
            StringComparison.Ordinal);
        Assert.Contains("wiber_storage_disk_rejecting 1", await _node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);

        await SetReserveAsync(isFull: false);
        Assert.Equal(1, (await _client.PublishAsync("t", OutgoingMessage.Text("next"))).Offset);
        Assert.Equal(KafkaError.None, await ProduceAsync());
    }

    [Fact]
    public async Task Reads_groups_dead_letters_and_topic_changes_work_inside_the_reserve()
    {
        await SetReserveAsync(isFull: true);

        Assert.Single((await _client.FetchAsync("t", FetchStart.Earliest, consistency: ReadConsistency.Linearizable)).Messages);
        await _client.JoinGroupAsync("members", "m", new GroupJoin { Topics = ["t"] });
        await _client.CommitAsync("done", new GroupCommit { Offsets = [new CommitOffset { Topic = "t", Partition = 0, Offset = 1 }] });
        Assert.Equal(0, (await _client.GetGroupAsync("done")).Lag);
        var failure = new GroupAttempt { Topic = "t", Partition = 0, Offset = 0, Reason = "poison", Attempts = 1 };
        Assert.NotNull((await _client.CountAttemptAsync("failing", failure)).Dead);
        Assert.Equal(5, (await _client.AlterTopicAsync("t", new TopicSettings { RetentionMessages = 5 })).RetentionMessages);
        await _client.DeleteTopicAsync("t");
        Assert.Null(_node.Broker.FindTopic("t"));
    }

    private static StringContent Json(string body) => new(body, null, "application/json");

    private static async Task AssertRejectedAsync(Func<Task> publish)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(publish);
        Assert.Equal((WiberErrorCodes.DiskFull, 507, false), (error.Code, error.Status, error.MayBeStored));
        Assert.NotEmpty(error.Unacknowledged);
    }

    /// <summary>A reserve of 1.5 times the free space puts the disk a third of the way into it.</summary>
    private async Task SetReserveAsync(bool isFull)
    {
        _node.ReserveBytes = isFull ? _node.Get<DiskWatch>().Report().FreeBytes / 2 * 3 : 1024;
        _node.Get<LiveSettings>().Reload();
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(_node.Get<DiskWatch>().Budget.FullDisk is not null == isFull), "the next measurement");
    }

    private async Task<KafkaError> ProduceAsync()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);
        using var records = new RecordBatchWriter();
        records.Begin(0, 1);
        records.Add(0, 0, "key"u8, hasKey: true, "value"u8, hasValue: true, headerCount: 0);
        records.End();
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData = [new() { Name = "t", PartitionData = [new() { Records = records.Written.ToArray() }] }],
        };
        ProduceResponse response = await wire.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, request.Write);
        return (KafkaError)response.Responses[0].PartitionResponses[0].ErrorCode;
    }
}

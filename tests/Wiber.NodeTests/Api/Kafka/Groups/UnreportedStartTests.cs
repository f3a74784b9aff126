using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka.Groups;

/// <summary>The first commit of a consumer that reports no start finishes no messages, whatever was fetched.</summary>
public sealed class UnreportedStartTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Messages_before_an_unknown_start_stay_until_a_reset(bool isKafka)
    {
        using var client = new WiberClient(_node.Cluster, LongTimeouts.Client);
        await client.CreateTopicAsync(new NewTopic { Topic = "t", DeleteFinished = true });
        await client.PublishAsync("t", [.. Enumerable.Repeat(OutgoingMessage.Text("job"), 3)]);
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);

        foreach ((string group, long start) in new[] { ("watch", 3L), ("work", 0L) })
        {
            if (isKafka)
            {
                var fetch = new FetchRequest { Topics = [new() { Topic = "t", Partitions = [new() { FetchOffset = start }] }] };
                var commit = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = 3 }] }] };
                await wire.CallAsync<FetchResponse>(FetchRequest.ApiKey, 12, fetch.Write);
                await wire.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write);
            }
            else
            {
                await client.FetchAsync("t", FetchStart.At(start));
                await client.CommitAsync(group, new GroupCommit { Offsets = [new() { Topic = "t", Partition = 0, Offset = 3 }] });
            }

            Assert.Equal(3, (await client.GetTopicAsync("t")).UnclaimedCount);
            Assert.Equal(["t"], _node.Broker.ListUnclaimed());
        }

        await client.ResetGroupAsync("work", new GroupReset { Topic = "t", Partition = 0, Offset = 3 });
        Assert.Empty(_node.Broker.ListUnclaimed());
    }

    [Fact]
    public async Task A_consumer_reports_its_start_even_if_an_attempt_precedes_its_first_commit()
    {
        using var client = new WiberClient(_node.Cluster, LongTimeouts.Client);
        await client.CreateTopicAsync(new NewTopic { Topic = "t", DeleteFinished = true });
        await client.PublishAsync("t", [.. Enumerable.Repeat(OutgoingMessage.Text("job"), 3)]);
        var options = new GroupConsumerOptions { Topics = ["t"], CommitInterval = TimeSpan.FromHours(1), Retry = new() { Attempts = 100 } };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, "g", options);

        _ = consumer.HandleAsync((message, _) => message.Offset < 2 ? Task.CompletedTask : throw new InvalidOperationException("failed"));

        await TestCluster.WaitUntilAsync(async () => (await client.GetGroupAsync("g")).Partitions is [{ Offset: 2 }], "the failed attempt");
        Assert.Equal(0, (await client.GetTopicAsync("t")).UnclaimedCount);
    }
}

using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>No command for topics or groups damages a queue silently.</summary>
public sealed class QueueTopicTests(GuardedNode node) : IClassFixture<GuardedNode>, IAsyncLifetime
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _admin = new([node.Http.BaseAddress!], new WiberClientOptions { Token = node.TokenOf(ApiRole.Admin) });

    public ValueTask InitializeAsync() =>
        new(TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.JobRows)), "the newest cluster version"));

    public async ValueTask DisposeAsync()
    {
        await _deadline.CancelAsync();
        _deadline.Dispose();
        _admin.Dispose();
    }

    [Fact]
    public async Task Deleting_the_topic_ends_the_queue_and_stops_its_workers()
    {
        await _admin.CreateQueueAsync("ended");
        await _admin.StartJobAsync("ended", "held");
        GroupAssignment joined = await _admin.JoinGroupAsync(
            "ended", "old", new GroupJoin { Topics = ["ended"], Queue = true, SessionTimeoutMs = 300_000 });
        await _admin.LeaseAsync(
            "ended", "old", new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Max = 1 }, TimeSpan.FromSeconds(60));
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, "ended");
        Task working = worker.HandleAsync((_, _) => Task.CompletedTask, _deadline.Token);

        await _admin.DeleteTopicAsync("ended");
        await _admin.PublishAsync("ended", "later");

        Task beat = _admin.HeartbeatAsync(
            "ended", "old", new() { JoinedAt = joined.JoinedAt, Generation = joined.Generation }, TimeSpan.Zero);
        Assert.Equal(WiberErrorCodes.UnknownMember, (await Assert.ThrowsAsync<WiberApiException>(() => beat)).Code);
        Assert.Equal("queue_deleted", (await Assert.ThrowsAsync<WiberApiException>(() => working)).Code);
        Assert.False(node.Broker.Groups.HasGroup("ended"));
    }

    [Fact]
    public async Task Workers_finish_jobs_after_the_topics_of_letters_and_records_are_deleted()
    {
        await _admin.CreateQueueAsync("bare", new QueuePolicy { Attempts = 1 });
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, "bare");
        Task working = worker.HandleAsync(
            (message, _) => message.Offset == 0 ? Task.CompletedTask : throw new InvalidOperationException("bad"), _deadline.Token);

        await _admin.DeleteTopicAsync("bare.dead");
        await _admin.DeleteTopicAsync("bare.job-output");

        Assert.Equal("done", (await (await _admin.StartJobAsync("bare", "good")).WaitAsync().WaitAsync(_deadline.Token)).State);
        Assert.Equal("dead", (await (await _admin.StartJobAsync("bare", "bad")).WaitAsync().WaitAsync(_deadline.Token)).State);
        Assert.Equal(1, (await _admin.GetTopicAsync("bare.dead")).MessageCount);
        Assert.NotNull(node.Broker.FindConfig("bare.job-output")!.Compaction);
        await _deadline.CancelAsync();
        await working.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task Settings_that_would_lose_jobs_letters_or_records_are_rejected()
    {
        await _admin.CreateQueueAsync("set");
        var compact = new TopicSettings { CleanupPolicy = CleanupPolicies.Compact };

        await RejectAsync("wiber queue set", _admin.AlterTopicAsync("set", new() { DeleteFinished = false }));
        await RejectAsync("dead letters with the same key", _admin.AlterTopicAsync("set.dead", compact));
        await RejectAsync(
            "dead letters with the same key",
            _admin.CreateTopicAsync(new() { Topic = "set.fallback.dead", CleanupPolicy = CleanupPolicies.Compact }));
        await RejectAsync(
            "keep compaction enabled",
            _admin.AlterTopicAsync("set.job-output", new() { CleanupPolicy = CleanupPolicies.Delete }));
        await RejectAsync("messageBytesMax", _admin.AlterTopicAsync("set.job-output", new() { MessageBytesMax = 1_000 }));

        await _admin.AlterTopicAsync("set", new() { MessageBytesMax = 1_000, RetentionMessages = 5 });
        await _admin.AlterTopicAsync("set.dead", new() { MessageBytesMax = 1_000, RetentionMessages = 5 });
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("expired")]
    public async Task A_dead_job_outlives_its_letter(string queue)
    {
        await _admin.CreateQueueAsync(queue, new() { Attempts = 1 });
        JobHandle job = await _admin.StartJobAsync(queue, "job");
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, queue);
        int runs = 0;
        _ = worker.HandleAsync(
            (_, _) => Interlocked.Increment(ref runs) == 1 ? throw new InvalidDataException() : Task.CompletedTask,
            _deadline.Token);
        Assert.Equal("dead", (await job.WaitAsync(_deadline.Token)).State);

        await (queue == "deleted"
            ? _admin.DeleteTopicAsync("deleted.dead")
            : _admin.AlterTopicAsync("expired.dead", new() { RetentionMs = 1 }));
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.FindTopic(queue + ".dead") is null or { Partitions: [{ MessageCount: 0 }] }),
            "the letter to go");

        Assert.True(await job.GetAsync() is { State: "dead", Preview: "job" });
        await _admin.RetryJobsAsync(queue, [job.ToRange()]);
        Assert.Equal("done", (await job.WaitAsync(_deadline.Token)).State);
    }

    [Fact]
    public async Task Emptying_the_topic_leaves_a_dead_job_its_letter()
    {
        await _admin.CreateQueueAsync("emptied", new() { Attempts = 1 });
        JobHandle job = await _admin.StartJobAsync("emptied", "job");
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, "emptied");
        int runs = 0;
        _ = worker.HandleAsync(
            (_, _) => Interlocked.Increment(ref runs) == 1 ? throw new InvalidDataException() : Task.CompletedTask,
            _deadline.Token);
        Assert.Equal("dead", (await job.WaitAsync(_deadline.Token)).State);

        using HttpResponseMessage emptied = await node.Http.DeleteAsync(new Uri("/v1/topics/emptied/messages", UriKind.Relative));

        Assert.True(emptied.IsSuccessStatusCode);
        Assert.Equal(0, (await _admin.GetTopicAsync("emptied")).MessageCount);
        await _admin.RetryJobsAsync("emptied", [job.ToRange()]);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(Volatile.Read(ref runs) == 2), "the letter's copy to run");
    }

    [Fact]
    public async Task Kafka_clients_delete_the_jobs_the_group_and_the_topics_of_a_queue()
    {
        await _admin.CreateQueueAsync("wire");
        JobHandle job = await _admin.StartJobAsync("wire", "job");
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        var trim = new DeleteRecordsRequest { Topics = [new() { Name = "wire", Partitions = [new() { Offset = 1 }] }] };

        var trimmed = await wire.CallAsync<DeleteRecordsResponse>(DeleteRecordsRequest.ApiKey, 2, trim.Write);
        Assert.Equal(0, trimmed.Topics[0].Partitions[0].ErrorCode);
        Assert.Equal("expired", (await job.GetAsync()).State);

        var topics = await wire.CallAsync<DeleteTopicsResponse>(
            DeleteTopicsRequest.ApiKey, 5, new DeleteTopicsRequest { TopicNames = ["wire.job-output"] }.Write);
        var groups = await wire.CallAsync<DeleteGroupsResponse>(
            DeleteGroupsRequest.ApiKey, 2, new DeleteGroupsRequest { GroupsNames = ["wire"] }.Write);
        Assert.Equal(0, topics.Responses[0].ErrorCode);
        Assert.Equal(0, groups.Results[0].ErrorCode);
    }

    [Fact]
    public async Task A_declaration_is_one_entry_and_a_rejected_one_leaves_nothing()
    {
        await _admin.CreateTopicAsync(new() { Topic = "odd.dead", CleanupPolicy = CleanupPolicies.Compact });

        await RejectAsync("alter or delete topic \"odd.dead\" first", _admin.CreateQueueAsync("odd"));
        await _admin.CreateQueueAsync("whole");

        Assert.Null(node.Broker.FindConfig("odd"));
        Assert.Single(((string[])["whole", "whole.dead", "whole.job-output"]).Select(node.Broker.FindCreation).Distinct());
    }

    [Fact]
    public async Task A_quota_counts_all_topics_of_a_declaration_before_it_creates_one()
    {
        string token = await node.AddTokenAsync("tight", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["tight*"], ["tight"]));
        using var team = new WiberClient([node.Http.BaseAddress!], new WiberClientOptions { Token = token });
        await _admin.SetQuotasAsync("tight", [("topics", 2)], [], [], default);

        await RejectAsync("quota", team.CreateQueueAsync("tight"));
        Assert.Null(node.Broker.FindConfig("tight"));

        await _admin.SetQuotasAsync("tight", [("topics", 3)], [], [], default);
        await team.CreateQueueAsync("tight");
        Assert.Equal(3, node.Broker.Owners.List("tight", OwnedResource.Topics).Length);
    }

    private static async Task RejectAsync(string error, Task request) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<WiberApiException>(() => request)).Message, StringComparison.Ordinal);
}

using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Testing;
using Wiber.UnitTests.Api.Kafka;
using Wiber.UnitTests.Api.Security;

namespace Wiber.UnitTests.Api.Groups;

/// <summary>No command for topics or groups damages a declared queue silently.</summary>
public sealed class QueueTopicTests(GuardedNode node) : IClassFixture<GuardedNode>, IAsyncLifetime, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _admin = new([node.Http.BaseAddress!], new WiberClientOptions { Token = node.TokenOf(ApiRole.Admin) });

    public Task InitializeAsync() =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.JobRows)), "the newest cluster version");

    public Task DisposeAsync() => _deadline.CancelAsync();

    public void Dispose()
    {
        _deadline.Dispose();
        _admin.Dispose();
    }

    [Theory]
    [InlineData("a", "")]
    [InlineData("b", ".job-output")]
    public async Task A_topic_that_the_queue_needs_is_deleted_only_after_the_queue(string queue, string suffix)
    {
        await _admin.CreateQueueAsync(queue);

        await RejectAsync($"wiber groups delete {queue}", _admin.DeleteTopicAsync(queue + suffix));

        await _admin.DeleteGroupAsync(queue);
        await _admin.DeleteTopicAsync(queue + suffix);
    }

    [Fact]
    public async Task Settings_that_would_lose_jobs_letters_or_records_are_rejected()
    {
        await _admin.CreateQueueAsync("set");
        var compact = new TopicSettings { CleanupPolicy = CleanupPolicies.Compact };

        await RejectAsync("wiber queue set", _admin.AlterTopicAsync("set", new() { DeleteFinished = false }));
        await RejectAsync("dead letters with the same key", _admin.AlterTopicAsync("set.dead", compact));
        await RejectAsync("dead letters with the same key", _admin.CreateTopicAsync(new() { Topic = "set.fallback.dead", CleanupPolicy = CleanupPolicies.Compact }));
        await RejectAsync("keep compaction enabled", _admin.AlterTopicAsync("set.job-output", new() { CleanupPolicy = CleanupPolicies.Delete }));
        await RejectAsync("messageBytesMax", _admin.AlterTopicAsync("set.job-output", new() { MessageBytesMax = 1_000 }));

        await _admin.AlterTopicAsync("set", new() { MessageBytesMax = 1_000, RetentionMessages = 5 });
        await _admin.AlterTopicAsync("set.dead", new() { MessageBytesMax = 1_000, RetentionMessages = 5 });
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("expired")]
    public async Task A_dead_job_outlives_its_letter_and_keeps_its_topic_from_being_emptied(string queue)
    {
        await _admin.CreateQueueAsync(queue, new() { Attempts = 1 });
        JobHandle job = await _admin.StartJobAsync(queue, "job");
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, queue);
        int runs = 0;
        _ = worker.HandleAsync((_, _) => Interlocked.Increment(ref runs) == 1 ? throw new InvalidDataException() : Task.CompletedTask, _deadline.Token);
        Assert.Equal("dead", (await job.WaitAsync(_deadline.Token)).State);

        await (queue == "deleted" ? _admin.DeleteTopicAsync("deleted.dead") : _admin.AlterTopicAsync("expired.dead", new() { RetentionMs = 1 }));
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.FindTopic(queue + ".dead") is null or { Partitions: [{ MessageCount: 0 }] }), "the letter to go");
        using var empty = new HttpRequestMessage(HttpMethod.Delete, $"/v1/topics/{queue}/messages")
        {
            Headers = { Authorization = new("Bearer", node.TokenOf(ApiRole.Admin)) },
        };
        using HttpResponseMessage emptied = await node.Http.SendAsync(empty);

        Assert.Contains("wiber jobs cancel", await emptied.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.True(await job.GetAsync() is { State: "dead", Preview: "job" });
        await _admin.RetryJobsAsync(queue, [job.ToRange()]);
        Assert.Equal("done", (await job.WaitAsync(_deadline.Token)).State);
    }

    [Fact]
    public async Task Kafka_clients_delete_neither_the_queue_nor_its_unfinished_jobs()
    {
        await _admin.CreateQueueAsync("wire");
        JobHandle job = await _admin.StartJobAsync("wire", "job");
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        var trim = new DeleteRecordsRequest { Topics = [new() { Name = "wire", Partitions = [new() { Offset = 1 }] }] };
        async Task<short> TrimAsync() =>
            (await wire.CallAsync<DeleteRecordsResponse>(DeleteRecordsRequest.ApiKey, 2, trim.Write)).Topics[0].Partitions[0].ErrorCode;

        var topics = await wire.CallAsync<DeleteTopicsResponse>(DeleteTopicsRequest.ApiKey, 5, new DeleteTopicsRequest { TopicNames = ["wire"] }.Write);
        var groups = await wire.CallAsync<DeleteGroupsResponse>(DeleteGroupsRequest.ApiKey, 2, new DeleteGroupsRequest { GroupsNames = ["wire"] }.Write);

        Assert.Contains("declared queue", topics.Responses[0].ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(KafkaError.NonEmptyGroup, (KafkaError)groups.Results[0].ErrorCode);
        Assert.Equal(KafkaError.PolicyViolation, (KafkaError)await TrimAsync());
        Assert.Equal("waiting", (await job.GetAsync()).State);

        await job.CancelAsync();
        Assert.Equal(0, await TrimAsync());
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

    /// <summary>A worker of any release stops at this error, and would join again after <c>unknown_member</c>.</summary>
    [Fact]
    public async Task The_heartbeat_of_a_former_worker_reports_the_deletion_until_the_queue_is_declared_again()
    {
        await _admin.CreateQueueAsync("former");
        GroupAssignment joined = await _admin.JoinGroupAsync("former", "m", new GroupJoin { Topics = ["former"], Queue = true });
        await _admin.LeaveGroupAsync("former", "m", joined.JoinedAt);
        async Task<string> BeatAsync() => (await Assert.ThrowsAsync<WiberApiException>(
            () => _admin.HeartbeatAsync("former", "m", new() { JoinedAt = joined.JoinedAt, Generation = joined.Generation }, TimeSpan.Zero))).Code;

        await _admin.DeleteGroupAsync("former");
        Assert.Equal("queue_deleted", await BeatAsync());

        await _admin.CreateQueueAsync("former");
        Assert.Equal(WiberErrorCodes.UnknownMember, await BeatAsync());
    }

    [Fact]
    public async Task A_worker_does_not_rejoin_a_queue_that_has_lost_its_policy()
    {
        await _admin.CreateQueueAsync("lost");
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, "lost", options => options with { Member = "m" });
        Task working = worker.HandleAsync((_, _) => Task.CompletedTask, _deadline.Token);
        LogIndex joinedAt = node.Broker.Groups.FindAssignment("lost", "m")!.Member.JoinedAt;

        // An older leader admits the deletion of the topic, of which the node keeps no note.
        BrokerCommand[] commands = [new DeleteTopic("lost"), new LeaveGroup("lost", "m", joinedAt, LeaveReason.Expired)];
        Assert.True(node.Get<ReplicaLoop>().TryPropose([.. commands.Select(each => new PendingProposal(Proposal.Of(EntryKind.Command, each.Encode())))]));

        await RejectAsync("was deleted", working);
        Assert.False(node.Broker.Groups.HasGroup("lost"));
    }

    private static async Task RejectAsync(string error, Task request) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<WiberApiException>(() => request)).Message, StringComparison.Ordinal);
}

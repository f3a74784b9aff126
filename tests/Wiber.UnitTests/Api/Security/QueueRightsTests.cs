using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Broker;
using Wiber.Testing;
using Wiber.UnitTests.Api.Kafka;

namespace Wiber.UnitTests.Api.Security;

/// <summary>Goal: the write role manages its team's declared queues and nothing else, and a denial names what is missing.</summary>
public sealed class QueueRightsTests(GuardedNode node) : IClassFixture<GuardedNode>, IAsyncLifetime
{
    private readonly List<WiberClient> _clients = [];

    private WiberClient Admin => Connect(node.TokenOf(ApiRole.Admin));

    public Task InitializeAsync() =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.DeclaredQueues)), "the upgrade");

    public Task DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        return Task.CompletedTask;
    }

    [Fact]
    public async Task A_team_declares_changes_pauses_runs_and_retries_its_queue()
    {
        const string Queue = "mill.import";
        WiberClient team = await AddTeamAsync("mill");
        await team.CreateQueueAsync(Queue, new QueuePolicy { RetentionMs = 3_600_000 });
        Assert.Equal(1, (await team.AlterQueueAsync(Queue, new QueuePolicy { Attempts = 1 })).Policy.Attempts);
        Assert.Equal(2, (await team.LimitQueueAsync(Queue, 2)).Jobs!.MaxRunning);
        Assert.True((await team.PauseGroupAsync(Queue)).Paused);
        Assert.False((await team.ResumeGroupAsync(Queue)).Paused);

        JobHandle job = await team.StartJobAsync(Queue, "row");
        var join = new GroupJoin { Topics = [Queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await team.JoinGroupAsync(Queue, "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await team.LeaseAsync(Queue, "m", poll with { Max = 1 }, TimeSpan.FromSeconds(60));
        await team.LeaseAsync(
            Queue, "m", poll with { After = lease.Lease, Failed = [new() { Topic = Queue, Partition = 0, Offset = 0, Reason = "no" }] });

        Assert.Equal("dead", (await job.WaitAsync()).State);
        Assert.Equal("waiting", Assert.Single(await team.RetryJobsAsync(Queue, [job.ToRange()])).State);
    }

    [Fact]
    public async Task Whatever_deletes_messages_or_affects_another_kind_of_group_needs_the_admin_role()
    {
        WiberClient team = await AddTeamAsync("farm");
        await team.CreateQueueAsync("farm.jobs");
        await team.CommitAsync("farm.readers", new GroupCommit { Offsets = [new() { Topic = "farm.jobs", Partition = 0, Offset = 0 }] });
        await Admin.CreateTopicAsync(new NewTopic { Topic = "farm.events", RetentionMs = 3_600_000 });

        await AssertLacksAsync("the admin role (as an ACL, the right \"delete\") on group \"farm.jobs\"", team.DeleteGroupAsync("farm.jobs"));
        await AssertLacksAsync("the admin role", team.AlterQueueAsync("farm.jobs", new QueuePolicy { RetentionMs = 1 }));
        await AssertLacksAsync("the admin role", team.CreateQueueAsync("farm.events"));
        await AssertLacksAsync("the admin role", team.CreateTopicAsync(new NewTopic { Topic = "farm.short", RetentionMs = 1 }));
        await AssertLacksAsync("the admin role", team.PauseGroupAsync("farm.readers"));
        await AssertLacksAsync("the admin role", team.CreateQueueAsync("farm.readers"));
        await AssertLacksAsync("the admin role", team.LimitQueueAsync("farm.missing", 1));
        Assert.Equal(
            WiberErrorCodes.UnknownGroup, (await Assert.ThrowsAsync<WiberApiException>(() => team.PauseGroupAsync("farm.typo"))).Code);
    }

    [Theory]
    [InlineData("a", "allow:read:topic:a allow:write:topic:a allow:describe:group:a", "the right \"read\" on group \"a\"")]
    [InlineData("b", "allow:read:topic:b allow:read:group:b", "the right \"write\" on topic \"b\"")]
    [InlineData("c", "allow:all:topic:c allow:read:group:c deny:write:topic:c", "the right \"write\" on topic \"c\", because a rule denies it")]
    public async Task Managing_a_queue_needs_the_rights_to_publish_and_to_consume_its_jobs(string queue, string rules, string missing)
    {
        WiberClient client = Connect(await node.AddTokenAsync(queue, ApiRole.Write, TokenRights.Parse(rules)));

        await AssertLacksAsync(missing, client.CreateQueueAsync(queue));
        Assert.Null(node.Broker.FindConfig(queue));
        await Admin.CreateQueueAsync(queue);
        await AssertLacksAsync(missing, client.PauseGroupAsync(queue));
        await AssertLacksAsync(missing, client.LimitQueueAsync(queue, 1));
        await AssertLacksAsync(missing, client.AlterQueueAsync(queue, new QueuePolicy { Attempts = 1 }));
    }

    [Fact]
    public async Task The_right_to_delete_a_group_suffices_to_pause_it()
    {
        await Admin.CreateQueueAsync("paused");
        WiberClient client = Connect(await node.AddTokenAsync("operator", ApiRole.Monitor, TokenRights.Parse("allow:delete:group:paused")));

        Assert.True((await client.PauseGroupAsync("paused")).Paused);
    }

    [Fact]
    public async Task A_prefix_does_not_reach_the_records_of_a_queue_that_it_does_not_match()
    {
        const string Records = "reports.job-output";
        await Admin.CreateQueueAsync("reports");
        string token = await node.AddTokenAsync("other", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["reports.*"], ["reports.*"]));
        WiberClient other = Connect(token);

        await AssertLacksAsync("the right \"read\" on topic \"reports\"", other.FetchAsync(Records, FetchStart.Earliest));
        await AssertLacksAsync("the right \"write\"", other.PublishAsync(Records, OutgoingMessage.Text("forged") with { Key = "key" }));
        await AssertLacksAsync("the right \"delete\"", other.DeleteTopicAsync(Records));
        Assert.DoesNotContain(await other.GetTopicsAsync(), topic => topic.Topic == Records);

        using KafkaWire wire = await KafkaWire.ConnectAsync(node, token);
        var lookup = new MetadataRequest { Topics = [new() { Name = Records }] };
        MetadataResponse metadata = await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, lookup.Write);
        Assert.Equal(KafkaError.TopicAuthorizationFailed, (KafkaError)metadata.Topics[0].ErrorCode);
    }

    [Theory]
    [InlineData("allow:read:topic:reports", true)]
    [InlineData("allow:read:topic:rep*", true)]
    [InlineData("allow:read:topic:reports.*", false)]
    [InlineData("allow:read:topic:reports.job*", false)]
    [InlineData("allow:read:topic:reports.job-output", true)]
    [InlineData("allow:write:topic:reports.job-output", false)]
    [InlineData("allow:read:topic:reports.job-output deny:read:topic:reports", false)]
    public void Records_have_the_rights_of_their_jobs_unless_a_rule_names_them(string rules, bool isAllowed) =>
        Assert.Equal(isAllowed, TokenRights.Parse(rules).Allows(AccessOperation.Read, ResourceKind.Topic, "reports.job-output"));

    private static async Task AssertLacksAsync(string missing, Task call)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => call);
        Assert.Contains($"lacks {missing}", error.Detail, StringComparison.Ordinal);
    }

    private async Task<WiberClient> AddTeamAsync(string name) =>
        Connect(await node.AddTokenAsync(name, ApiRole.Write, TokenRights.Of(ApiRole.Write, [$"{name}.*"], [$"{name}.*"])));

    private WiberClient Connect(string token)
    {
        _clients.Add(new WiberClient([node.Http.BaseAddress!], new WiberClientOptions { Token = token, CallTimeout = TimeSpan.FromSeconds(60) }));
        return _clients[^1];
    }
}

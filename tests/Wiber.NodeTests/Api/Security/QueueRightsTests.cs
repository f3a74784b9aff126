using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.Protocol.Security;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// Goal: the write role works with its team's jobs, only the admin role manages queues, and a denial names what is missing.
/// </summary>
public sealed class QueueRightsTests(GuardedNode node) : IClassFixture<GuardedNode>, IAsyncLifetime
{
    private readonly List<WiberClient> _clients = [];

    private WiberClient Admin => Connect(node.TokenOf(ApiRole.Admin));

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task A_team_manages_its_queue_with_its_admin_token_and_runs_jobs_with_its_write_token()
    {
        const string Queue = "mill.import";
        WiberClient admin = await AddTeamAsync("mill", ApiRole.Admin);
        await admin.CreateQueueAsync(Queue, new QueuePolicy { RetentionMs = 3_600_000 });
        Assert.Equal(1, (await admin.AlterQueueAsync(Queue, new QueuePolicy { Attempts = 1, RetentionMs = 7_200_000 })).Policy.Attempts);
        Assert.Equal(2, (await admin.LimitQueueAsync(Queue, 2)).Jobs!.MaxRunning);
        Assert.True((await admin.PauseGroupAsync(Queue)).Paused);
        Assert.False((await admin.ResumeGroupAsync(Queue)).Paused);
        await AssertLacksAsync("the right", admin.CreateQueueAsync("foreign.import"));

        WiberClient team = await AddTeamAsync("mill", ApiRole.Write);
        JobHandle job = await team.StartJobAsync(Queue, "row");
        var join = new GroupJoin { Topics = [Queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await team.JoinGroupAsync(Queue, "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await team.LeaseAsync(Queue, "m", poll with { Max = 1 }, TimeSpan.FromSeconds(60));
        await team.LeaseAsync(
            Queue, "m", poll with { After = lease.Lease, Failed = [new() { Topic = Queue, Partition = 0, Offset = 0, Reason = "no" }] });

        Assert.Equal("dead", (await job.WaitAsync()).State);
        Assert.Equal("waiting", Assert.Single(await team.RetryJobsAsync(Queue, [job.ToRange()])).State);
        Assert.Equal("cancelled", (await job.CancelAsync()).State);
    }

    [Fact]
    public async Task The_write_role_manages_no_queue()
    {
        const string Queue = "farm.jobs";
        const string Missing = "the admin role (as an ACL, the right \"delete\") on group \"farm.";
        WiberClient team = await AddTeamAsync("farm", ApiRole.Write);
        await Admin.CreateQueueAsync(Queue);
        await Admin.PauseGroupAsync(Queue);

        await AssertLacksAsync(Missing, team.ResumeGroupAsync(Queue));
        await AssertLacksAsync(Missing, team.PauseGroupAsync(Queue));
        await AssertLacksAsync(Missing, team.LimitQueueAsync(Queue, 1));
        await AssertLacksAsync(Missing, team.AlterQueueAsync(Queue, new QueuePolicy { Attempts = 1 }));
        await AssertLacksAsync(Missing, team.DeleteGroupAsync(Queue));
        await AssertLacksAsync(Missing, team.CreateQueueAsync("farm.new"));
    }

    [Fact]
    public async Task A_denial_names_a_denying_rule()
    {
        await Admin.CreateQueueAsync("c");
        WiberClient client =
            Connect(await node.AddTokenAsync("c", ApiRole.Write, TokenRights.Parse("allow:all:topic:c deny:write:topic:c")));

        await AssertLacksAsync("the right \"write\" on topic \"c\", because a rule denies it", client.PublishAsync("c", "job"));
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

    [Fact]
    public async Task Lines_need_the_right_to_read_the_output_and_a_history_has_nothing_of_another_team()
    {
        const string Queue = "forge.import";
        await Admin.CreateQueueAsync(Queue);
        JobHandle job = await Admin.StartJobAsync(Queue, "row");
        var join = new GroupJoin { Topics = [Queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await Admin.JoinGroupAsync(Queue, "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await Admin.LeaseAsync(Queue, "m", poll with { Max = 1 }, TimeSpan.FromSeconds(60));
        (WiberClient reader, WiberClient monitor, WiberClient other) =
            (await AddTeamAsync("forge", ApiRole.Read), await AddTeamAsync("forge", ApiRole.Monitor), await AddTeamAsync("loom", ApiRole.Admin));
        WiberClient withoutOutput = Connect(await node.AddTokenAsync(
            "no-output", ApiRole.Read, TokenRights.Parse($"allow:read:group:{Queue} allow:read:topic:{Queue} deny:read:topic:{Queue}.job-output")));
        Task<JobLinePage> FollowAsync(WiberClient client) => client.FollowPagesAsync(Queue, job.ToRange(), default).FirstAsync().AsTask();

        Assert.Equal("running", (await FollowAsync(reader)).Job.State);
        foreach (WiberClient denied in (WiberClient[])[monitor, other, withoutOutput])
        {
            Assert.Equal(WiberErrorCodes.Forbidden, (await Assert.ThrowsAsync<WiberApiException>(() => FollowAsync(denied))).Code);
        }

        await Admin.LeaseAsync(Queue, "m", poll with { After = lease.Lease, Acknowledged = [job.ToRange()] });
        Assert.Equal(1, (await monitor.GetQueueHistoryAsync()).Sum(hour => hour.Done));
        Assert.Equal(0, (await other.GetQueueHistoryAsync()).Sum(hour => hour.Done));
        await AssertLacksAsync("the right", other.GetQueueHistoryAsync(Queue));
    }

    [Fact]
    public async Task The_number_of_a_topic_reveals_nothing_under_the_name_of_another()
    {
        const string Queue = "kiln.import";
        await Admin.CreateQueueAsync(Queue);
        await Admin.CreateScheduleAsync("kiln.nightly", "0 2 29 2 *", Queue, "row");
        await Admin.RunScheduleAsync("kiln.nightly");
        var job = new JobRange { Topic = Queue, Partition = 0, Offset = 0 };
        var join = new GroupJoin { Topics = [Queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await Admin.JoinGroupAsync(Queue, "m", join)).JoinedAt, After = 0 };
        long lease = (await Admin.LeaseAsync(Queue, "m", poll with { Max = 1 }, TimeSpan.FromSeconds(60))).Lease;
        WiberClient other = Connect(await node.AddTokenAsync(
            "other-topics", ApiRole.Read, TokenRights.Parse($"allow:read:group:{Queue} allow:read:topic:mine")));
        Task<JobLinePage> FollowAsync(WiberClient client) => client.FollowPagesAsync(Queue, job, default).FirstAsync().AsTask();
        job = (await FollowAsync(Admin)).Job.ToRange();
        var printed = new PrintedLines { Job = job, Lease = lease, Attempt = 1, StartedAt = DateTimeOffset.UtcNow, First = 1, Lines = ["secret"] };
        await Admin.LeaseAsync(Queue, "m", poll with { After = lease, Printed = printed });
        JobLinePage allowed = await FollowAsync(Admin);
        Assert.Equal("secret", Assert.Single(allowed.Lines).Text);
        Assert.NotNull(allowed.Job.Run);

        job = job with { Topic = "mine" };
        JobLinePage page = await FollowAsync(other);

        Assert.Equal(("unknown", null), (page.Job.State, page.Job.Run));
        Assert.Empty(page.Lines);

        // A watch that waited would reveal when the job ends.
        JobPage watched = await other.WatchJobsAsync(Queue, [job], "w", TimeSpan.FromSeconds(5), includesOutput: false);
        Assert.Equal("unknown", Assert.Single(watched.Jobs).State);
    }

    private static async Task AssertLacksAsync(string missing, Task call)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => call);
        Assert.Contains($"lacks {missing}", error.Detail, StringComparison.Ordinal);
    }

    private async Task<WiberClient> AddTeamAsync(string name, ApiRole role) =>
        Connect(await node.AddTokenAsync($"{name}-{role}", role, TokenRights.Of(role, [$"{name}.*"], [$"{name}.*"])));

    private WiberClient Connect(string token)
    {
        _clients.Add(new WiberClient(
            [node.Http.BaseAddress!], new WiberClientOptions { Token = token, CallTimeout = TimeSpan.FromSeconds(60) }));
        return _clients[^1];
    }
}

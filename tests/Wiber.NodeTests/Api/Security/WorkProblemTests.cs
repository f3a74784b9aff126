using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Client.Security;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Cluster;
using Wiber.Protocol.Api;
using Wiber.Protocol.Api.Groups;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Security;

/// <summary>Dead jobs and expiring tokens are warnings until they are resolved, and each token sees only its part.</summary>
public sealed class WorkProblemTests(GuardedNode node) : IClassFixture<GuardedNode>
{
    [Fact]
    public async Task Dead_jobs_are_one_entry_whose_error_requires_the_right_to_read()
    {
        const string Queue = "night run";
        string token = node.TokenOf(ApiRole.Admin);
        using WiberClient admin = Connect(token);
        await admin.PublishAsync("exports", [.. Enumerable.Repeat(OutgoingMessage.Text("x"), 3)]);
        await admin.EnsureQueueAsync(Queue, "exports");
        GroupAssignment joined =
            await admin.JoinGroupAsync(Queue, "w", new GroupJoin { Topics = ["exports"], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 1 };
        request = request with { After = (await admin.LeaseAsync(Queue, "w", request with { Max = 3 })).Lease };
        foreach (int offset in (int[])[0, 2, 1])
        {
            string reason = JobError.Compose("exit code 1", null, $"starting\nshare 02:14:0{offset} is\a offline");
            await admin.LeaseAsync(Queue, "w", request with { Failed = [new() { Topic = "exports", Partition = 0, Offset = offset, Reason = reason }] });
        }

        ClusterFinding finding = (await FindAsync(token, Queue))!;
        Assert.Equal(FindingSeverity.Warning, finding.Severity);
        Assert.Equal(@"3 jobs are dead: exports@1 and 2 more; cause: 3 × exit code 1 | starting | share … is\x07 offline", finding.Message);
        Assert.Contains("`wiber jobs retry 'night run' --state dead`", finding.Action, StringComparison.Ordinal);
        Assert.Equal("3 jobs are dead", (await FindAsync(node.TokenOf(ApiRole.Monitor), Queue))!.Message);
        Assert.Null(await FindAsync(node.TeamToken, Queue));

        await admin.RetryJobsAsync(Queue, [new JobRange { Topic = "exports", Partition = 0, Offset = 1 }]);
        await admin.CancelJobsAsync(Queue, [new JobRange { Topic = "exports", Partition = 0, Offset = 0 }]);
        await node.RestartAsync(keepsData: true);
        Assert.StartsWith("1 job is dead: exports@2; latest error: exit code 1 | share 02:14:02", (await FindAsync(token, Queue))!.Message, StringComparison.Ordinal);

        await admin.DeleteTopicAsync("exports");
        Assert.Null(await FindAsync(token, Queue));
    }

    [Fact]
    public async Task A_dead_run_names_its_schedule_and_a_dead_job_even_among_many_schedules()
    {
        using WiberClient admin = Connect(node.TokenOf(ApiRole.Admin));
        await admin.CreateQueueAsync("tasks", new QueuePolicy { Attempts = 1 });
        await Task.WhenAll(Enumerable.Range(0, DeadRunScan.SchedulesPerCall).Select(i => $"idle{i}").Concat(["cleanup", "payroll"])
            .Select(name => admin.CreateScheduleAsync(name, "0 1 1 1 *", "tasks", OutgoingMessage.Text("x"), new() { Paused = true })));
        string cleanup = (await admin.RunScheduleAsync("cleanup")).Id!;
        string payroll = (await admin.RunScheduleAsync("payroll")).Id!;
        await admin.StartChildrenAsync("tasks", $"tasks/{payroll}", [OutgoingMessage.Text("x") with { Id = "row-7" }]);
        GroupAssignment joined =
            await admin.JoinGroupAsync("tasks", "w", new GroupJoin { Topics = ["tasks"], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 1 };
        request = request with { After = (await admin.LeaseAsync("tasks", "w", request with { Max = 3 })).Lease };
        foreach (int offset in (int[])[0, 2])
        {
            await admin.LeaseAsync(
                "tasks", "w", request with { Failed = [new() { Topic = "tasks", Partition = 0, Offset = offset, Reason = $"error {offset}" }] });
        }

        const string Causes = "; causes: 1 × error 2; 1 × error 0";
        Assert.Equal(
            [
                $"2 jobs are dead; the scheduled run {payroll} failed in job {payroll}/row-7; error: error 2{Causes}",
                $"2 jobs are dead; the scheduled run {cleanup} failed in job {cleanup}; error: error 0{Causes}",
            ],
            await ListDeadRunsAsync(node.TokenOf(ApiRole.Admin)));
        Assert.Equal(
            ["2 jobs are dead; a run of schedule payroll failed", "2 jobs are dead; a run of schedule cleanup failed"],
            await ListDeadRunsAsync(node.TokenOf(ApiRole.Monitor)));
        Assert.Empty(await ListDeadRunsAsync(node.TeamToken));
        Assert.StartsWith(
            $"2 jobs are dead: {payroll}/row-7 and 1 more;", (await FindAsync(node.TokenOf(ApiRole.Admin), "tasks"))!.Message, StringComparison.Ordinal);

        await admin.CancelJobsAsync("tasks", [new JobRange { Topic = "tasks", Partition = 0, Offset = 2 }]);
        Assert.Contains(cleanup, Assert.Single(await ListDeadRunsAsync(node.TokenOf(ApiRole.Admin))), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_that_expires_soon_is_reported_from_its_first_use_until_it_is_renewed()
    {
        string token = node.TokenOf(ApiRole.Admin);
        using WiberClient admin = Connect(token);
        TokenChange created =
            await admin.CreateTokenAsync(new NewToken { Name = "soon", Role = "read", ExpiresAt = DateTimeOffset.UtcNow.AddDays(6) });
        Assert.Null(await FindAsync(token, "soon"));

        Assert.NotNull(await FindAsync(created.Token!, "soon"));
        Assert.Equal("Token", (await FindAsync(token, "soon"))!.Check);
        Assert.Null(await FindAsync(node.TeamToken, "soon"));

        RotatedToken rotated = await admin.RotateTokenAsync("soon", new TokenRotation(null, DateTimeOffset.UtcNow.AddDays(8)), default);
        Assert.Null(await FindAsync(rotated.Token, "soon"));
    }

    private WiberClient Connect(string token) => new([node.Http.BaseAddress!], LongTimeouts.Client with { Token = token });

    /// <summary>Reads twice, because one status does not examine all schedules.</summary>
    private async Task<IEnumerable<string>> ListDeadRunsAsync(string token)
    {
        using var reader = new ProblemReader(null, [node.Http.BaseAddress!], LongTimeouts.Client with { Token = token }, new ConsoleAdvice());
        await reader.ReadAsync(default);
        return (await reader.ReadAsync(default)).FailedSchedules.Select(each => each.Finding.Message);
    }

    private async Task<ClusterFinding?> FindAsync(string token, string target)
    {
        using WiberClient client = Connect(token);
        NodeStatus status = await client.GetStatusAsync(node.Http.BaseAddress!);
        return new ClusterCheck(new ClusterStatus { Nodes = [] }, [status], new ConsoleAdvice()).Run().SingleOrDefault(each => each.Target == target);
    }
}

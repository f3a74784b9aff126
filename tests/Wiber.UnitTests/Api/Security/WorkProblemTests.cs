using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Diagnostics;
using Wiber.Client.Security;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Api.Security;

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
        GroupAssignment joined =
            await admin.JoinGroupAsync(Queue, "w", new GroupJoin { Topics = ["exports"], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = 1 };
        request = request with { After = (await admin.LeaseAsync(Queue, "w", request with { Max = 3 })).Lease };
        foreach (int offset in (int[])[0, 2, 1])
        {
            string reason = JobError.Compose("exit code 1", null, $"starting\nshare {offset} is\a offline");
            await admin.LeaseAsync(Queue, "w", request with { Failed = [new() { Topic = "exports", Partition = 0, Offset = offset, Reason = reason }] });
        }

        ClusterFinding finding = (await FindAsync(token, Queue))!;
        Assert.Equal(FindingSeverity.Warning, finding.Severity);
        Assert.Equal(@"3 jobs are dead; latest error: exit code 1 | share 1 is\x07 offline", finding.Message);
        Assert.Contains("`wiber jobs retry 'night run' --state dead`", finding.Action, StringComparison.Ordinal);
        Assert.Equal("3 jobs are dead", (await FindAsync(node.TokenOf(ApiRole.Monitor), Queue))!.Message);
        Assert.Null(await FindAsync(node.TeamToken, Queue));

        await admin.RetryJobsAsync(Queue, [new JobRange { Topic = "exports", Partition = 0, Offset = 1 }]);
        await admin.CancelJobsAsync(Queue, [new JobRange { Topic = "exports", Partition = 0, Offset = 0 }]);
        await node.RestartAsync(keepsData: true);
        Assert.StartsWith("1 job is dead; latest error: exit code 1 | share 2", (await FindAsync(token, Queue))!.Message, StringComparison.Ordinal);

        await admin.DeleteTopicAsync("exports");
        Assert.Null(await FindAsync(token, Queue));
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

    private async Task<ClusterFinding?> FindAsync(string token, string target)
    {
        using WiberClient client = Connect(token);
        NodeStatus status = await client.GetStatusAsync(node.Http.BaseAddress!);
        return new ClusterCheck(new ClusterStatus { Nodes = [] }, [status], new ConsoleAdvice()).Run().SingleOrDefault(each => each.Target == target);
    }
}

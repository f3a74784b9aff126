using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Client.Mirroring;
using static Wiber.KafkaTests.MirrorClusters;

namespace Wiber.KafkaTests;

/// <summary>Goal: the cutover check fails while a queue has jobs whose state its offsets cannot carry.</summary>
[Collection(nameof(MirrorClusters))]
public sealed class MirrorQueueTests(MirrorClusters clusters)
{
    private WiberClient A => clusters.A;

    [Theory]
    [InlineData("dead", "dead jobs")]
    [InlineData("retrying", "retrying jobs")]
    [InlineData("postponed", "postponed or delayed jobs")]
    [InlineData("done", "finished jobs")]
    [InlineData("cancelled", "finished jobs")]
    [InlineData("waiting", null)]
    public async Task A_job_that_the_target_would_forget_or_run_wrongly_prevents_the_cutover(string state, string? reason)
    {
        string queue = await clusters.CreateTopicAsync("first", "second");
        await A.CreateQueueAsync(queue, new QueuePolicy { PauseMs = 3_600_000 }, runExisting: true);
        await SetSecondJobAsync(queue, state);

        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), queue);
        await mirror.CopyGroupsAsync();
        CutoverReport report = await CheckAsync(queue);

        Assert.Equal(reason is null, report.Ready);
        if (reason is not null)
        {
            string found = Assert.Single(report.Reasons);
            Assert.Contains(reason, found, StringComparison.Ordinal);
            Assert.Contains("backup and restore", found, StringComparison.Ordinal);
            Assert.Contains(found, mirror.Warnings);
        }
    }

    [Fact]
    public async Task A_rate_limit_and_a_deadline_move_with_their_queue_while_its_offsets_advance()
    {
        string queue = await clusters.CreateTopicAsync("first", "second");
        await A.CreateQueueAsync(queue, new QueuePolicy { RateLimit = "30/m", StartWithinMs = 3_600_000, Attempts = 3 }, runExisting: true);
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), queue);
        Assert.Contains((await CheckAsync(queue)).Reasons, reason => reason.Contains("rate limit", StringComparison.Ordinal));

        Assert.Contains(queue, await mirror.CopyGroupsAsync());
        await A.CancelJobsAsync(queue, [new JobRange { Topic = queue, Partition = 0, Offset = 0 }]);
        Assert.Contains(queue, await mirror.CopyGroupsAsync());

        Assert.True(await clusters.B.GetGroupAsync(queue) is
            { Paused: true, Jobs: { Waiting: 1, Policy: { RateLimit: "30/m", StartWithinMs: 3_600_000, Attempts: 3 } } });
        CutoverReport report = await CheckAsync(queue);
        Assert.True(report.Ready);
        Assert.Contains(report.Warnings, warning => warning.Contains("paused on the target", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_limit_that_only_the_target_has_is_kept_and_its_outdated_offsets_block_the_cutover()
    {
        string queue = await clusters.CreateTopicAsync("first", "second");
        await A.CreateQueueAsync(queue, runExisting: true);
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), queue);
        await clusters.B.CreateQueueAsync(queue, new QueuePolicy { RateLimit = "30/m" }, runExisting: true);
        await A.CancelJobsAsync(queue, [new JobRange { Topic = queue, Partition = 0, Offset = 0 }]);

        Assert.DoesNotContain(queue, await mirror.CopyGroupsAsync());

        Assert.True(await clusters.B.GetGroupAsync(queue) is { Jobs.Policy.RateLimit: "30/m" });
        Assert.Contains((await CheckAsync(queue)).Reasons, reason => reason.Contains("would run again", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_changed_policy_stops_neither_the_offsets_nor_a_pause_on_the_target()
    {
        string queue = await clusters.CreateTopicAsync("first", "second");
        await A.CreateQueueAsync(queue, new QueuePolicy { RateLimit = "30/m" }, runExisting: true);
        ClusterMirror mirror = await CopyAsync(clusters.SideA(), clusters.SideB(), queue);
        await mirror.CopyGroupsAsync();
        await clusters.B.PauseGroupAsync(queue);
        await A.AlterQueueAsync(queue, new QueuePolicy { Attempts = 3 });
        await mirror.CopyGroupsAsync();
        Assert.True(await clusters.B.GetGroupAsync(queue) is { Paused: true, Jobs.Policy.Attempts: 3 });

        await A.AlterQueueAsync(queue, new QueuePolicy { Attempts = 4, RateLimit = "10/m" });
        await A.CancelJobsAsync(queue, [new JobRange { Topic = queue, Partition = 0, Offset = 0 }]);
        Assert.Contains((await CheckAsync(queue)).Reasons, reason => reason.Contains("would run again", StringComparison.Ordinal));
        Assert.Contains(queue, await mirror.CopyGroupsAsync());

        GroupDescription copy = await clusters.B.GetGroupAsync(queue);
        Assert.Equal((true, 1, "10/m"), (copy.Paused, copy.Partitions[0].Offset, copy.Jobs?.Policy?.RateLimit));
        Assert.Empty((await CheckAsync(queue)).Reasons);
    }

    private Task<CutoverReport> CheckAsync(string queue) => CutoverCheck.RunAsync(clusters.SideA(), clusters.SideB(), [queue]);

    private async Task SetSecondJobAsync(string queue, string state)
    {
        var join = new GroupJoin { Topics = [queue], Queue = true, SessionTimeoutMs = 300_000 };
        var poll = new LeaseRequest { JoinedAt = (await A.JoinGroupAsync(queue, "m", join)).JoinedAt, After = 0 };
        LeaseResponse lease = await A.LeaseAsync(queue, "m", poll with { Max = 2 }, TimeSpan.FromSeconds(60));
        var second = new JobRange { Topic = queue, Partition = 0, Offset = 1 };
        JobFailure[] failed = [new() { Topic = queue, Partition = 0, Offset = 1, Reason = "no" }];
        poll = poll with { After = lease.Lease };
        await A.LeaseAsync(queue, "m", state switch
        {
            "dead" => poll with { Failed = failed, Attempts = 1 },
            "retrying" => poll with { Failed = failed },
            "postponed" => poll with { Released = [second with { DelayMs = 3_600_000 }] },
            "done" => poll with { Acknowledged = [second] },
            _ => poll with { Released = [second] },
        });
        await A.LeaveGroupAsync(queue, "m", poll.JoinedAt);
        if (state == "cancelled")
        {
            await A.CancelJobsAsync(queue, [second]);
        }
    }
}

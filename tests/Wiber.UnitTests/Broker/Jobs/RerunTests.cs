using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>Each way to start a job, with each way to run it again.</summary>
public sealed class RerunTests
{
    public static IEnumerable<object[]> Pairs =>
        from start in (string[])["plain", "delayed", "child", "follow-up"]
        from rerun in (string[])["retry", "by hand", "replay", "restore"]
        select new object[] { start, rerun };

    /// <summary>The job first runs after a row of the run has died, and runs again while that row does.</summary>
    [Theory]
    [MemberData(nameof(Pairs))]
    public void A_job_that_runs_again_waits_only_if_it_follows_a_run(string start, string rerun)
    {
        using JobBench bench = RunUntilTheJob(start);
        switch (rerun)
        {
            case "retry":
                bench.Fail("job");
                bench.Retry("row");
                break;
            case "by hand":
                bench.Kill("job");
                bench.Retry("job");
                bench.Retry("row");
                break;
            case "replay":
                bench.Acknowledge("job");
                bench.Reset(offset: 1);
                break;
            default:
                bench.Retry("row");
                bench.Restore();
                break;
        }

        Assert.Equal(start == "follow-up" ? "row" : "row job", bench.LeaseAll());
        bench.Acknowledge("row");
        Assert.Equal(start == "follow-up" ? "job" : "", bench.LeaseAll());
        Assert.Equal(start == "follow-up" ? new RunCounts(0, Done: 2, Dead: 0, 0) : null, bench.FindAwaited("job"));
        Assert.Equal(rerun == "retry" ? 1 : 0, bench.Find("job").State!.Value.Attempts);

        bench.Acknowledge("job");
        bool isMember = start is "child" or "follow-up";
        StoredRun run = bench.FindRun("night");
        Assert.Equal((new RunCounts(0, Done: isMember ? 3 : 2, 0, 0), isMember && rerun == "by hand" ? 2 : 1), (run.Counts, run.Died));
    }

    [Fact]
    public void Children_that_were_counted_together_before_an_upgrade_keep_their_positions()
    {
        using var bench = new JobBench(ClusterVersion.JobRows);
        int StartChildren() => bench.Node.Start(
            0,
            [.. ((string[])["Line", "Invoice"]).Select(type => new TestMessage("7") { Headers = [new("wiber-job-type", type)] })],
            parent: new($"{ModelWorld.Queue}/night", 0, 0, false)).StoredCount;
        bench.Start("night");
        bench.LeaseAll();
        Assert.Equal(2, StartChildren());
        bench.Fail("night");

        bench.Node.Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));

        Assert.Equal((ClusterVersion.Newest, "night"), (bench.Node.Broker.ClusterVersion, bench.LeaseAll()));
        Assert.Equal(0, StartChildren());
    }

    [Theory]
    [InlineData("Create.Command", "Delete.Command", 1)]
    [InlineData("Create.Command", "Add.Command Create.Command", 0)]
    [InlineData("Create.Command", "", 0)]
    [InlineData("", "Create.Command", 0)]
    public void A_short_name_identifies_the_type_of_a_child_only_if_it_has_no_other(string first, string second, int stored)
    {
        using var bench = new JobBench();
        int StartChild(string names) => bench.Node.Start(
            0,
            [new TestMessage("7") { Headers = [new("wiber-job-type", "Command"), new("wiber-job-type-names", names)] }],
            parent: new($"{ModelWorld.Queue}/night", 0, 0, false)).StoredCount;
        bench.Start("night");
        bench.LeaseAll();
        Assert.Equal(1, StartChild(first));
        bench.Fail("night");

        Assert.Contains("night", bench.LeaseAll(), StringComparison.Ordinal);
        Assert.Equal(stored, StartChild(second));
    }

    [Fact]
    public void A_follow_up_keeps_its_counts_while_no_job_of_its_run_runs_again()
    {
        using JobBench bench = RunUntilTheJob("follow-up");
        bench.Start("late", parent: "night");
        bench.Fail("job");

        Assert.Equal("job late", bench.LeaseAll());
        Assert.Equal(new RunCounts(0, Done: 1, Dead: 1, 0), bench.FindAwaited("job"));
    }

    /// <summary>The reset leaves the row to a later entry. The summary is before its offset, and is either in line or only due.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_released_follow_up_waits_for_a_reset_that_its_run_has_not_counted_yet(bool isInLine)
    {
        using var bench = new JobBench(rowsPerEntry: 4);
        string[] others = [.. Enumerable.Range(0, 30).Select(i => $"other{i}")];
        bench.Start("noon");
        bench.Start("night");
        bench.Start("summary", parent: "night", waits: true);
        Array.ForEach(others, name => bench.Start(name, parent: "noon"));
        bench.Start("row", parent: "night");
        bench.LeaseAll();
        bench.Acknowledge(["noon", "night", "row", .. others]);
        if (isInLine)
        {
            bench.Maintain();
        }

        bench.Reset(offset: 3);
        Assert.True(bench.FindRun("night") is { Generation: 0, Counts.Done: 2 });

        Assert.DoesNotContain("summary", bench.LeaseAll(maintains: false), StringComparison.Ordinal);
        bench.Kill("row");
        Assert.Equal("summary", bench.LeaseAll());
        Assert.Equal(new RunCounts(0, Done: 1, Dead: 1, 0), bench.FindAwaited("summary"));
    }

    [Fact]
    public void A_run_keeps_how_many_jobs_died_after_they_are_cancelled()
    {
        using JobBench bench = RunUntilTheJob("child");
        bench.Cancel("row");

        Assert.True(bench.FindRun("night") is { Counts: { Dead: 0, Cancelled: 1 }, Died: 1 });
    }

    [Fact]
    public void A_follow_up_of_the_previous_cluster_version_waits_again_only_after_the_upgrade()
    {
        using JobBench bench = RunUntilTheJob("follow-up", ClusterVersion.JobRows);
        RetryBoth();
        Assert.Equal("row job", bench.LeaseAll());
        Assert.True(bench.FindRun("night") is { Generation: 0, FormerlyDead: 0 });

        bench.Kill("row");
        bench.Node.Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        RetryBoth();
        Assert.Equal("row", bench.LeaseAll());

        void RetryBoth()
        {
            bench.Kill("job");
            bench.Retry("row");
            bench.Retry("job");
        }
    }

    /// <summary>The writer keeps the lease in the last header, because nodes of 0.7.0 see it only there.</summary>
    [Theory]
    [InlineData(ClusterVersion.JobRows)]
    [InlineData(ClusterVersion.Newest)]
    public void An_attempt_that_has_ended_cannot_start_a_delayed_child(int version)
    {
        using JobBench bench = RunUntilTheJob("plain", version);
        var attempt = new RunLink($"{ModelWorld.Queue}/night", 0, 0, Waits: false) { Lease = (ulong)bench.Node.Log.Count };

        Assert.Equal(ApplyStatus.ParentAttemptEnded, bench.Node.Start(0, [new TestMessage("late")], delayMs: 1_000, attempt).Status);
    }

    private static JobBench RunUntilTheJob(string start, int version = ClusterVersion.Newest)
    {
        var bench = new JobBench(version);
        bench.Start("night");
        Assert.Equal("night", bench.LeaseAll());
        bench.Start("row", parent: "night");
        bench.Start("job", start == "delayed" ? 60_000 : null, start is "child" or "follow-up" ? "night" : null, start == "follow-up");
        bench.Acknowledge("night");
        bool waits = start is "delayed" or "follow-up";
        Assert.Equal(waits ? "row" : "row job", bench.LeaseAll());
        bench.Kill("row");
        bench.Node.Log.TimestampUs += 60_000_000;
        Assert.Equal(waits ? "job" : "", bench.LeaseAll());
        return bench;
    }
}

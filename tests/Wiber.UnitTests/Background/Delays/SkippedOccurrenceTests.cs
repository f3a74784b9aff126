using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Background.Delays;

/// <summary>A schedule skips and counts its occurrences while the previous run is unfinished.</summary>
public sealed class SkippedOccurrenceTests
{
    private readonly DeliveryBench _bench = new() { SkipsIfUnfinished = true };

    public SkippedOccurrenceTests()
    {
        _bench.Put("a", "@hourly");
        RunNextHour();
    }

    [Fact]
    public void A_run_waits_for_a_group_until_it_is_committed_or_removed()
    {
        Assert.Equal((1, 1), RunNextHour());
        _bench.Apply(new ResetOffsets("g", [new(default, 1)]));
        Assert.Equal([(2, 1), (2, 2)], [RunNextHour(), RunNextHour()]);
        _bench.Apply(new TrimPartitions([new(0, 0, 2)]));
        Assert.Equal((3, 2), RunNextHour());
    }

    [Fact]
    public void A_queue_takes_precedence_over_other_groups()
    {
        _bench.Apply(new ResetOffsets("watcher", [new(default, 0)]));
        _bench.Apply(new JoinGroup("q", "m", "", 1_000, [DeliveryBench.Topic]) { IsQueue = true });
        Assert.Equal((1, 1), RunNextHour());
        _bench.Apply(new SteerJobs("q") { Cancelled = [default] });
        Assert.Equal((2, 1), RunNextHour());
    }

    [Fact]
    public void An_occurrence_counts_once_across_failovers_and_declarations()
    {
        _bench.Now = _bench.Now.AddHours(1);
        Proposal inFlight = Assert.Single(_bench.Plan());
        _bench.ReplaceLeader();
        _bench.Run();
        _bench.Commit(inFlight);
        _bench.Put("a", "@hourly");
        _bench.Checkpoint();
        _bench.ReplaceLeader();

        Assert.Equal((1, 2), RunNextHour());
    }

    [Theory]
    [InlineData(3, 60_000)]
    [InlineData(2, 3_600_000)]
    public void Skips_are_reported_after_a_while_until_the_run_ends(int skips, long limitMs)
    {
        const long FirstSkipMs = 86_400_000;
        var watch = new SkipWatch(_bench.Broker);
        Assert.Equal((0, 0), (Scan(0), Scan(FirstSkipMs)));
        for (int i = 0; i < skips; i++)
        {
            RunNextHour();
        }

        Assert.Equal((0, skips), (Scan(FirstSkipMs + limitMs), Scan(FirstSkipMs + limitMs + 1)));
        _bench.Apply(new ResetOffsets("g", [new(default, 1)]));
        Assert.Equal(0, Scan(2 * FirstSkipMs));
        RunNextHour();
        Assert.Equal(0, Scan(3 * FirstSkipMs));

        int Scan(long nowMs)
        {
            Assert.Empty(watch.Run(nowMs));
            return (int)watch.Skipping.GetValueOrDefault("a");
        }
    }

    [Fact]
    public void A_run_without_a_worker_is_reported_within_minutes_after_a_graceful_stop()
    {
        const long GraceMs = ConsumerWatch.ScheduledGraceMs;
        _bench.Apply(new JoinGroup("q", "m", "", 1_000, [DeliveryBench.Topic]) { IsQueue = true });
        _bench.Apply(new LeaveGroup("q", "m", LogIndex.Zero, LeaveReason.Left));
        StoredSchedule[] schedules = _bench.Broker.Schedules.ToArray();
        var watch = new ConsumerWatch(_bench.Broker.Groups, () => schedules);

        Assert.Equal(["", "", "q"], [Scan(0), Scan(GraceMs - 1), Scan(GraceMs)]);
        schedules = [];
        Assert.Equal("", Scan(GraceMs + 1));

        string Scan(long nowMs)
        {
            Assert.Empty(watch.Run(nowMs));
            return string.Concat(watch.UnattendedQueues);
        }
    }

    private (int Runs, int Skipped) RunNextHour()
    {
        _bench.Now = _bench.Now.AddHours(1);
        _bench.Run();
        return (_bench.RunsOf("a").Length, (int)_bench.Broker.Schedules.Find("a")!.SkippedCount);
    }
}

using Wiber.Client.Api;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Background.Delays;

/// <summary>Schedules after a clock that was ahead is corrected.</summary>
public sealed class ScheduleRewindTests
{
    [Theory]
    [InlineData(MissedRuns.Once, "1 4 5 2 3 6")]
    [InlineData(MissedRuns.All, "1 2 3 4 5 6")]
    public void Skipped_occurrences_run_at_their_time_and_published_ones_do_not_repeat(MissedRuns missed, string hours)
    {
        var bench = new DeliveryBench();
        bench.Put("a", "@hourly", missed: missed);
        RunAt(bench, 1, 4, 5);
        bench.Put("a", "@hourly", missed: missed);
        bench.Checkpoint();
        bench.ReplaceLeader();

        RunAt(bench, 0, 1, 2, 3, 4, 5, 6);

        Assert.Equal(hours, string.Join(' ', bench.RunsOf("a").Select(time => time.Hour)));
    }

    [Fact]
    public void A_schedule_that_was_created_a_year_ahead_returns_to_the_present()
    {
        var bench = new DeliveryBench();
        RunAt(bench, 365 * 24);
        bench.Put("a", "@hourly");

        RunAt(bench, 365 * 24, 0, 1);

        Assert.Equal([bench.Now], bench.RunsOf("a"));
        Assert.Empty(bench.Blocked);
    }

    [Fact]
    public void A_schedule_that_has_run_ahead_is_reported_until_it_is_paused_and_resumed()
    {
        var bench = new DeliveryBench();
        bench.Put("a", "@hourly", missed: MissedRuns.All);
        RunAt(bench, 3, 0);

        StoredSchedule blocked = Assert.Single(bench.Blocked);
        bench.Apply(new PlanSchedule("a", blocked.Version, ScheduleState.Paused, blocked.NextUs));
        bench.Put("a", "@hourly", missed: MissedRuns.All);

        Assert.Empty(bench.Blocked);
        RunAt(bench, 1, 2);
        Assert.Equal([1, 2, 3, 1, 2], bench.RunsOf("a").Select(time => time.Hour));
    }

    [Fact]
    public void A_full_history_forgets_the_oldest_gaps_and_repeats_nothing()
    {
        var bench = new DeliveryBench();
        bench.Put("a", "@hourly");
        RunAt(bench, [.. Enumerable.Range(1, 300).Select(day => day * 24)]);
        StoredSchedule schedule = bench.Broker.Schedules.Find("a")!;
        Assert.Equal(schedule.Published, StoredSchedule.Decode(schedule.Encode())!.Published);

        RunAt(bench, [.. Enumerable.Range(260 * 24, 30 * 24)]);

        Assert.Distinct(bench.RunsOf("a"));
        Assert.Equal(bench.Now, bench.RunsOf("a")[^1]);
    }

    [Fact]
    public void A_full_history_keeps_the_gap_to_which_the_schedule_returns()
    {
        var bench = new DeliveryBench();
        bench.Put("a", "@hourly");
        RunAt(bench, [1, .. Enumerable.Range(1, RunHistory.ClosedMax).Select(day => day * 24)]);

        RunAt(bench, 1, 2, 3);

        Assert.Equal([2, 3], bench.RunsOf("a")[^2..].Select(time => time.Hour));
    }

    private static void RunAt(DeliveryBench bench, params int[] hours)
    {
        foreach (int hour in hours)
        {
            bench.Now = new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero).AddHours(hour);
            bench.Run();
        }
    }
}

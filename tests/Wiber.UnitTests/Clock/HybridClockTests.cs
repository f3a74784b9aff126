using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Clock;

/// <summary>The hybrid clock: follows physical time when it can, and runs forward whatever physical time does.</summary>
public sealed class HybridClockTests
{
    [Fact]
    public void Time_follows_the_physical_clock()
    {
        long nowUs = 1_800_000_000_000_000;
        var clock = new HybridClock(() => new ClockReading(nowUs, null), () => default);
        Assert.Equal(nowUs, HybridClock.ToMicroseconds(clock.NextTime().HybridTime));
        nowUs += 1_000_000;
        Assert.Equal(nowUs, HybridClock.ToMicroseconds(clock.NextTime().HybridTime));
    }

    [Fact]
    public void Time_runs_forward_while_the_physical_clock_runs_back()
    {
        long nowUs = 1_800_000_000_000_000;
        var clock = new HybridClock(() => new ClockReading(nowUs, null), () => default);
        ulong last = clock.NextTime().HybridTime;
        for (int i = 0; i < 1_000; i++)
        {
            nowUs -= 3_600_000_000;
            ulong next = clock.NextTime().HybridTime;
            Assert.True(next >= last + HybridClock.TicksPerRecord);
            last = next;
        }
    }

    [Fact]
    public void Time_that_is_ahead_runs_a_tenth_slower_under_any_load_until_the_physical_clock_has_caught_up()
    {
        const long StartUs = 1_800_000_000_000_000;
        long elapsedUs = 0;
        var clock = new HybridClock(() => new ClockReading(StartUs + elapsedUs, 0), () => new ElapsedTime(elapsedUs));
        clock.Observe((ulong)(StartUs + 1_000_000) << 12);
        for (int i = 0; i < 1_000; i++)
        {
            clock.NextTime();
        }

        elapsedUs = 1_000_000;
        Assert.Equal((StartUs + 1_900_000, StartUs + 1_900_000), (clock.Now.Us, clock.NextTime().TimestampUs));

        elapsedUs = 11_000_000;
        Assert.Equal(StartUs + elapsedUs, clock.NextTime().TimestampUs);
    }

    [Fact]
    public void Time_continues_from_the_log_while_the_wall_clock_is_unconfirmed()
    {
        const long LogUs = 1_800_000_000_000_000;
        var clock = new HybridClock(() => new ClockReading(LogUs + 7_200_000_000, null), () => default, () => false);
        clock.Observe((ulong)LogUs << 12);

        Assert.InRange(clock.NextTime().TimestampUs, LogUs, LogUs + 10);
    }

    [Fact]
    public void Time_is_after_everything_seen_from_others()
    {
        var ahead = new HybridClock(() => new ClockReading(1_900_000_000_000_000, null), () => default);
        var behind = new HybridClock(() => new ClockReading(1_800_000_000_000_000, null), () => default);
        ulong seen = ahead.NextTime().HybridTime;
        behind.Observe(seen);
        Assert.True(behind.NextTime().HybridTime >= seen + HybridClock.TicksPerRecord);
    }

    [Fact]
    public void An_entry_says_how_far_the_physical_clock_may_have_been_off()
    {
        long? boundUs = null;
        long nowUs = 1_800_000_000_000_000;
        var clock = new HybridClock(() => new ClockReading(nowUs += 1_000, boundUs), () => default);
        Assert.Null(clock.NextTime().BoundUs);
        foreach ((long Given, long Expected) each in new[] { (0L, 10L), (1, 10), (10, 10), (11, 20), (655_350, 655_350), (9_999_999, 655_350) })
        {
            boundUs = each.Given;
            Assert.Equal(each.Expected, clock.NextTime().BoundUs);
        }
    }

    [Fact]
    public void An_entry_whose_time_is_ahead_of_the_clock_says_so()
    {
        long nowUs = 1_800_000_000_000_000;
        var clock = new HybridClock(() => new ClockReading(nowUs, 10), () => default);
        long firstUs = clock.NextTime().TimestampUs;
        nowUs -= 5_000;

        EntryTime next = clock.NextTime();

        Assert.Equal(clock.LatestUs, next.TimestampUs);
        Assert.InRange(next.TimestampUs, firstUs + 1, firstUs + 10);
        Assert.InRange(next.BoundUs!.Value, 5_010, 5_030);
    }
}

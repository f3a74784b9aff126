using Wiber.Node.Clock;
using Wiber.Node.Jobs;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Jobs;

/// <summary>The time by which retention decides, after a sleep of 16 hours and a restart.</summary>
public sealed class ClockResetsTests
{
    private const long HourUs = 3_600_000_000;
    private const long RetentionMs = 12 * 3_600_000;

    private readonly SimulatedDisk _disk = new();

    public ClockResetsTests() => new ClockResets(_disk).Note(Hour(100), 16 * HourUs);

    [Fact]
    public void Downtime_counts_and_the_sleep_does_not()
    {
        Assert.Equal(Hour(101), new ClockResets(_disk).History!.Discount(Hour(117), RetentionMs));
        Assert.Equal(Hour(101), Restart(117, stepHours: 0).Discount(Hour(117), RetentionMs));
        Assert.Equal(Hour(102), Restart(118, stepHours: 0).Discount(Hour(118), RetentionMs));
    }

    [Fact]
    public void Messages_after_the_reset_expire_on_time() =>
        Assert.Equal(Hour(129), Restart(117, stepHours: 0).Discount(Hour(129), RetentionMs));

    [Fact]
    public void The_restart_of_one_node_skips_nothing() =>
        Assert.Equal(Hour(101), Restart(101, stepHours: 16).Discount(Hour(101), RetentionMs));

    [Fact]
    public void A_start_with_clocks_that_are_behind_does_not_erase_a_reset()
    {
        Restart(117, stepHours: 0);
        Restart(50, stepHours: 0);

        Assert.Equal(Hour(102), Restart(118, stepHours: 0).Discount(Hour(118), RetentionMs));
    }

    private static Timestamp Hour(int hour) => new(hour * HourUs);

    private ResetHistory Restart(int hour, int stepHours)
    {
        var resets = new ClockResets(_disk);
        resets.Note(Hour(hour), stepHours * HourUs);
        return resets.History!;
    }
}

using Wiber.Node.Storage;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Storage;

/// <summary>Five incidents within a day mark a disk as unreliable.</summary>
public sealed class RepairHistoryTests
{
    private const long DayMs = 24 * 60 * 60 * 1000;

    private readonly SimulatedDisk _disk = new();
    private long _nowMs = 100 * DayMs;

    [Theory]
    [InlineData(DayMs)]
    [InlineData(-2 * DayMs)]
    public void Incidents_count_across_restarts_for_a_day(long stepMs)
    {
        _disk.WriteAll(RepairHistory.Path, [0xff, 10, 0]);
        for (int incident = 0; incident < 5; incident++)
        {
            Assert.False(Open().IsUnreliable);
            _nowMs += 2_000;
            Record(Open(), intervalMs: 100);
        }

        RepairHistory history = Open();
        Assert.True(history.IsUnreliable);
        _nowMs += stepMs;
        Assert.False(history.IsUnreliable);
    }

    [Fact]
    public void Repairs_on_a_full_disk_are_saved_later_and_count_until_the_file_is_deleted()
    {
        RepairHistory history = Open();
        _disk.CapacityBytes = 0;
        Record(history, intervalMs: 2_000);
        Assert.True(history.IsUnreliable);

        _disk.CapacityBytes = 1_000;
        history.Refresh();
        Assert.True(Open().IsUnreliable);

        _disk.Delete(RepairHistory.Path);
        history.Refresh();
        Assert.False(history.IsUnreliable);
    }

    private RepairHistory Open() => new(_disk, () => _nowMs);

    private void Record(RepairHistory history, long intervalMs)
    {
        for (int repair = 0; repair < 5; repair++)
        {
            _nowMs += intervalMs;
            history.Record();
        }
    }
}

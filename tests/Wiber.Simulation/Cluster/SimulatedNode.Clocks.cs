using Wiber.Node.Clock;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// Only the clock drill synchronizes clocks. In other runs, every fault of a wall clock reaches the timestamps.
internal sealed partial class SimulatedNode
{
    public const int DriftPpmMax = 50;

    private SimulatedSynchronizer? _synchronizer;
    private HybridClock? _times;

    public SimulatedSynchronizer Synchronizer => _synchronizer!;

    public Timestamp Timestamp => _times!.Now;

    public Timestamp LatestTimestamp => new(_times!.LatestUs);

    private HybridClock OpenClocks()
    {
        _synchronizer = _world.Load.SynchronizesClocks ? new SimulatedSynchronizer(_world, this, Calls) : null;
        _synchronizer?.Wake();
        return _times = new HybridClock(
            () => _world.Mutant == Mutant.TimestampsIgnoreSleep
                ? new ClockReading(Synchronizer.Clock.ReadCalendar(followsSteps: false).Time.Us, 0)
                : _synchronizer?.Clock.Read() ?? new ClockReading(Clock.WallUs, null),
            () => _world.Mutant == Mutant.TimestampsStopWhileAhead ? default : ElapsedTime.Of(Clock),
            () => _synchronizer?.Clock.IsConfirmed != false);
    }

    private CalendarReading ReadCalendar()
    {
        CalendarReading reading = _synchronizer?.Clock.ReadCalendar() ?? new CalendarReading(new CalendarTime(Clock.TrueUs), IsAgreed: true);
        return _world.Mutant switch
        {
            Mutant.DelayedDeliveredEarly => reading with { Time = reading.Time + TimeSpan.FromSeconds(1) },
            Mutant.CalendarIgnoresSteps => Synchronizer.Clock.ReadCalendar(followsSteps: false),
            Mutant.CalendarFollowsOneClock => reading with { Time = new CalendarTime(Clock.WallUs) },
            _ => reading,
        };
    }

    private ClockReading ReadRetentionClock()
    {
        if (_world.Mutant == Mutant.RetentionFollowsSteps)
        {
            Synchronizer.Clock.PeersSettledUs = long.MaxValue;
        }

        return _synchronizer?.Clock.Read() ?? new ClockReading(Clock.WallUs, 0);
    }
}

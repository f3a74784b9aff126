using Wiber.Node.Clock;
using Wiber.Simulation.Events;

namespace Wiber.Simulation.Cluster;

/// <summary>A machine's clocks. They drift, faults make the wall clock jump or stand still, and a suspension stops the other.</summary>
internal sealed class SimulatedClock(EventQueue events, int driftPpm) : IClockSource
{
    private const long StartUs = 1_800_000_000_000_000;

    private long _offsetUs;
    private long _suspendedUs;
    private long _wakesAtUs;
    private long? _frozenAtUs;

    public long WallUs => _frozenAtUs ?? Running;

    public long MonotonicUs => AwakeUs + (AwakeUs * driftPpm / 1_000_000);

    /// <summary>The time without drift or faults, which stands in for synchronized cluster time.</summary>
    public long TrueUs => StartUs + events.NowUs;

    private long Running => StartUs + _offsetUs + events.NowUs + (events.NowUs / 1_000_000 * driftPpm);

    private long AwakeUs => Math.Max(events.NowUs, _wakesAtUs) - _suspendedUs;

    public void Suspend(long durationUs) => (_suspendedUs, _wakesAtUs) = (_suspendedUs + durationUs, events.NowUs + durationUs);

    public void Jump(long byUs)
    {
        _offsetUs += byUs;
        _frozenAtUs = null;
    }

    public void Freeze() => _frozenAtUs = WallUs;

    public void Thaw() => _frozenAtUs = null;
}

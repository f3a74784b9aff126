namespace Wiber.Node.Clock;

/// <summary>Fault injection: sets the wall clock that a node sees ahead or back. The machine's clocks do not change.</summary>
internal sealed class SkewedClock(IClockSource source) : IClockSource
{
    private volatile int _skewMs;

    /// <summary>Positive if the wall clock is ahead.</summary>
    public int SkewMs
    {
        get => _skewMs;
        set => _skewMs = value;
    }

    public long MonotonicUs => source.MonotonicUs;

    public long WallUs => source.WallUs + (_skewMs * TimeSpan.MicrosecondsPerMillisecond);
}

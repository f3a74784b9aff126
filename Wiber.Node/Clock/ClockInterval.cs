namespace Wiber.Node.Clock;

/// <summary>The differences between two clocks that are possible, in microseconds; both ends belong to it.</summary>
internal readonly record struct ClockInterval(long LowUs, long HighUs)
{
    public long MidpointUs => LowUs + ((HighUs - LowUs) / 2);

    /// <summary>How far the midpoint is from the farther end.</summary>
    public long HalfWidthUs => HighUs - MidpointUs;

    public static ClockInterval Around(long centerUs, long radiusUs) => new(centerUs - radiusUs, centerUs + radiusUs);

    public ClockInterval Shift(long byUs) => new(LowUs + byUs, HighUs + byUs);

    public ClockInterval Widen(long byUs) => new(LowUs - byUs, HighUs + byUs);

    /// <summary>What belongs to both; nothing if there is no such value.</summary>
    public ClockInterval? Intersect(ClockInterval other)
    {
        var both = new ClockInterval(Math.Max(LowUs, other.LowUs), Math.Min(HighUs, other.HighUs));
        return both.LowUs <= both.HighUs ? both : null;
    }

    /// <summary>How wide the gap between the two is; 0 if they have a value in common.</summary>
    public long GapTo(ClockInterval other) => Math.Max(0, Math.Max(other.LowUs - HighUs, LowUs - other.HighUs));

    /// <summary>How far a value is from the farther end.</summary>
    public long FarthestUs(long valueUs) => Math.Max(Math.Abs(HighUs - valueUs), Math.Abs(valueUs - LowUs));

    public long Clamp(long valueUs) => Math.Clamp(valueUs, LowUs, HighUs);
}

/// <summary>
/// Where cluster time lies against a node's monotonic clock: an interval that was true at a moment, and that grows with its age.
/// </summary>
/// <param name="Interval">Cluster time minus monotonic clock.</param>
/// <param name="AsOfUs">Monotonic time from which its age counts.</param>
internal readonly record struct ClusterTimeRange(ClockInterval Interval, long AsOfUs)
{
    public ClockInterval At(long monotonicUs, DriftLimit drift) =>
        Interval.Widen(drift.ClusterGrowthUs(Math.Max(0, monotonicUs - AsOfUs)));
}

/// <summary>
/// What is assumed of clocks: no monotonic clock runs faster or slower than true time by more than <paramref name="ppmMax"/>, and
/// a leader moves cluster time by no more than <see cref="SteerPpm"/> against its own. Every bound rests on this and on nothing
/// else.
/// </summary>
/// <param name="ppmMax">Millionths.</param>
internal sealed class DriftLimit(int ppmMax)
{
    /// <summary>How fast a leader moves cluster time towards what the wall clocks agree on, in millionths.</summary>
    public const int SteerPpm = 20;

    /// <summary>How far two monotonic clocks can go apart in a time that one of them measured.</summary>
    public long PeerGrowthUs(long ageUs) => Grow(ageUs, 2L * ppmMax);

    /// <summary>How far cluster time and a monotonic clock can go apart in a time that the latter measured.</summary>
    public long ClusterGrowthUs(long ageUs) => Grow(ageUs, (2L * ppmMax) + SteerPpm);

    /// <summary>The fastest that cluster time can run against a monotonic clock, in billionths.</summary>
    public long ClusterPpbMax => ((2L * ppmMax) + SteerPpm) * 1000;

    // Rates multiply: two clocks that are off by d in opposite directions differ by a little more than 2d. Dividing by what is
    // left of the million is more than that, and rounding up keeps the result true for short times.
    private static long Grow(long ageUs, long ppm)
    {
        Invariant.Require(ageUs >= 0);
        return (checked(ageUs * ppm) / (1_000_000 - ppm)) + 1;
    }
}

namespace Wiber.Node.Clock;

/// <summary>A node's clock and what it rests on, taken at one moment.</summary>
internal sealed record ClockStatus
{
    public required ClockState State { get; init; }

    public bool IsSynchronized => State != ClockState.Unsynchronized;

    /// <summary>What the synchronized clock says, microseconds since 1970.</summary>
    public required long TimeUs { get; init; }

    /// <summary>What the wall clock says, microseconds since 1970.</summary>
    public required long WallUs { get; init; }

    /// <summary>Synchronized minus wall clock, in microseconds; 0 before the first synchronization.</summary>
    public long OffsetUs => TimeUs - WallUs;

    /// <summary>
    /// How far the synchronized clock can be from cluster time; 0 on the leader, nothing before synchronization.
    /// </summary>
    public long? BoundUs { get; init; }

    /// <summary>How far it has still to be moved to its estimate. The bound has that in it.</summary>
    public long SlewRemainingUs { get; init; }

    /// <summary>The term of the leader whose clock is the cluster time that the bound is about; 0 if there was none.</summary>
    public ulong Reign { get; init; }

    /// <summary>The name of the node whose clock is followed; nothing if none is.</summary>
    public string? Source { get; init; }

    /// <summary>Round trip to that node of the best exchange of the window, in microseconds.</summary>
    public long? DelayUs { get; init; }

    /// <summary>
    /// Millionths by which cluster time runs faster than this node's monotonic clock; nothing until that is known.
    /// </summary>
    public double? DriftPpm { get; init; }

    /// <summary>What <see cref="OffsetUs"/> will be at the next round, in microseconds, if nothing happens until then.</summary>
    public long PredictedOffsetUs { get; init; }

    /// <summary>Synchronized time of the last successful round, microseconds since 1970; nothing if there was none.</summary>
    public long? LastSyncUs { get; init; }

    /// <summary>Rounds begun.</summary>
    public long SyncAttempts { get; init; }

    /// <summary>Rounds in which the leader's clock, on the leader the clocks of a majority, were measured.</summary>
    public long SuccessfulSyncs { get; init; }

    /// <summary>Part of the rounds that succeeded, 0 to 1; 0 before the first.</summary>
    public double SuccessRate => SyncAttempts == 0 ? 0 : (double)SuccessfulSyncs / SyncAttempts;

    /// <summary>Of the offsets of the last 100 successful rounds; nothing before the first.</summary>
    public SkewStatistics? Skew { get; init; }

    /// <summary>How many offsets <see cref="Skew"/> is made of.</summary>
    public int OffsetHistorySize => Skew?.Count ?? 0;

    /// <summary>
    /// Whether the wall clock is within <c>max_skew_ms</c> of cluster time and the clock is not outside what a majority agrees
    /// on; nothing before the first synchronization.
    /// </summary>
    public bool? IsInBound { get; init; }

    /// <summary>How far this node's own clock is outside what a majority agrees on, in microseconds; 0 if it is not.</summary>
    public long OutsideUs { get; init; }

    /// <summary>
    /// How far the times of new entries are ahead of the synchronized clock, in microseconds; 0 if they are not. They are for so
    /// long after a clock that was ahead was set right, because they never go back.
    /// </summary>
    public long TimestampsAheadUs { get; init; }

    /// <summary>The configured NTP servers and what they said last.</summary>
    public IReadOnlyList<NtpMeasurement> NtpServers { get; init; } = [];

    /// <summary>The other members, in the order of their names.</summary>
    public required IReadOnlyList<PeerClock> Peers { get; init; }
}

/// <summary>What a node's synchronized clock rests on.</summary>
internal enum ClockState
{
    /// <summary>Cluster time is not known yet: the wall clock stands in, without a bound.</summary>
    Unsynchronized,

    /// <summary>This node leads: its clock is cluster time.</summary>
    Leading,

    /// <summary>The leader's clock was measured in the latest round.</summary>
    Following,

    /// <summary>The leader's clock was not reached in the latest round, or it is not trusted: the clock runs on alone.</summary>
    Holdover,
}

/// <summary>The latest offsets of a node's wall clock from cluster time, in microseconds.</summary>
/// <param name="Count">How many there are.</param>
/// <param name="CurrentUs">The latest.</param>
/// <param name="MeanUs">Their mean.</param>
/// <param name="MedianUs">Their median.</param>
/// <param name="DeviationUs">Their standard deviation, of all of them and not of a sample.</param>
/// <param name="MinUs">The least.</param>
/// <param name="MaxUs">The greatest.</param>
internal sealed record SkewStatistics(
    int Count, long CurrentUs, double MeanUs, double MedianUs, double DeviationUs, long MinUs, long MaxUs)
{
    /// <summary>Of offsets in the order in which they were measured; nothing if there are none.</summary>
    public static SkewStatistics? Of(IReadOnlyCollection<long> offsetsUs)
    {
        if (offsetsUs.Count == 0)
        {
            return null;
        }

        long[] sorted = [.. offsetsUs.Order()];
        double mean = sorted.Average();
        return new SkewStatistics(
            sorted.Length,
            offsetsUs.Last(),
            mean,
            (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2.0,
            Math.Sqrt(sorted.Average(offsetUs => (offsetUs - mean) * (offsetUs - mean))),
            sorted[0],
            sorted[^1]);
    }
}

namespace Wiber.Client.Api;

/// <summary>
/// Represents a node's clock and synchronization state. Its receive and send times, together with the client's, form a
/// four-timestamp exchange. Times are in microseconds unless the name indicates otherwise; <see cref="Reign"/> is a Raft term.
/// </summary>
public sealed record NodeTime
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the synchronized time at which the request arrived, since the Unix epoch.</summary>
    public required long ReceiveTimeUs { get; init; }

    /// <summary>Gets the synchronized time just before the response was sent, since the Unix epoch.</summary>
    public required long SendTimeUs { get; init; }

    /// <summary>Gets the synchronization state. See <see cref="ClockSummary.State"/>.</summary>
    public required string State { get; init; }

    /// <summary>Gets the synchronized time.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>Gets the wall clock time.</summary>
    public DateTimeOffset WallTime { get; init; }

    /// <summary>Gets the offset from the wall clock. See <see cref="ClockSummary.OffsetUs"/>.</summary>
    public long OffsetUs { get; init; }

    /// <summary>Gets the error bound. See <see cref="ClockSummary.BoundUs"/>.</summary>
    public long? BoundUs { get; init; }

    /// <summary>Gets a value indicating whether the skew is acceptable. See <see cref="ClockSummary.InBound"/>.</summary>
    public bool? InBound { get; init; }

    /// <summary>Gets how far new timestamps are ahead. See <see cref="ClockSummary.TimestampsAheadUs"/>.</summary>
    public long TimestampsAheadUs { get; init; }

    /// <summary>Gets the ID of the node whose clock this node follows, or null.</summary>
    public string? Source { get; init; }

    /// <summary>Gets the term of the leader whose clock the error bound refers to, or 0 if there has been none.</summary>
    public long Reign { get; init; }

    /// <summary>Gets the correction that remains to be slewed. It is included in the error bound.</summary>
    public long SlewRemainingUs { get; init; }

    /// <summary>Gets how far the node's clock is outside the range that a majority agrees on.</summary>
    public long OutsideUs { get; init; }

    /// <summary>Gets the round-trip time to the followed node.</summary>
    public long? DelayUs { get; init; }

    /// <summary>
    /// Gets how much faster cluster time runs than this node's clock, in parts per million, or null until it is known.
    /// </summary>
    public double? DriftPpm { get; init; }

    /// <summary>Gets the predicted value of <see cref="OffsetUs"/> one synchronization interval from now.</summary>
    public long PredictedOffsetUs { get; init; }

    /// <summary>Gets the synchronized time of the last successful round.</summary>
    public DateTimeOffset? LastSync { get; init; }

    /// <summary>Gets the number of rounds started.</summary>
    public long SyncAttempts { get; init; }

    /// <summary>Gets the number of rounds that measured the leader's clock or, on the leader, the clocks of a majority.</summary>
    public long SuccessfulSyncs { get; init; }

    /// <summary>Gets the clocks of the other members.</summary>
    public required IReadOnlyList<PeerClock> Peers { get; init; }

    /// <summary>Gets the status of the NTP servers in cluster.toml.</summary>
    public IReadOnlyList<NtpServerStatus> NtpServers { get; init; } = [];

    /// <inheritdoc cref="ClockSummary.WallAheadUs"/>
    internal long WallAheadUs => -OffsetUs;
}

/// <summary>Represents a node's clock synchronization statistics.</summary>
public sealed record NodeTimeStatistics
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the synchronization state. See <see cref="ClockSummary.State"/>.</summary>
    public required string State { get; init; }

    /// <summary>Gets the offset from the wall clock. See <see cref="ClockSummary.OffsetUs"/>.</summary>
    public long OffsetUs { get; init; }

    /// <summary>Gets the error bound. See <see cref="ClockSummary.BoundUs"/>.</summary>
    public long? BoundUs { get; init; }

    /// <summary>Gets a value indicating whether the skew is acceptable. See <see cref="ClockSummary.InBound"/>.</summary>
    public bool? InBound { get; init; }

    /// <summary>Gets how far new timestamps are ahead. See <see cref="ClockSummary.TimestampsAheadUs"/>.</summary>
    public long TimestampsAheadUs { get; init; }

    /// <summary>
    /// Gets how much faster cluster time runs than this node's clock, in parts per million, or null until it is known.
    /// </summary>
    public double? DriftPpm { get; init; }

    /// <summary>Gets the synchronized time of the last successful round.</summary>
    public DateTimeOffset? LastSync { get; init; }

    /// <summary>Gets the number of rounds started.</summary>
    public long SyncAttempts { get; init; }

    /// <summary>Gets the number of successful rounds.</summary>
    public long SuccessfulSyncs { get; init; }

    /// <summary>Gets the fraction of rounds that succeeded, from 0 to 1.</summary>
    public double SuccessRate { get; init; }

    /// <summary>Gets statistics of the recent offsets, or null before the first successful round.</summary>
    public OffsetStatistics? Offsets { get; init; }
}

/// <summary>Represents the last response from an NTP server in a <see cref="NodeTime"/>.</summary>
public sealed record NtpServerStatus
{
    /// <summary>Gets the server address as written in cluster.toml.</summary>
    public required string Server { get; init; }

    /// <summary>Gets the NTP stratum, from 1 to 15, or null if the response was not used.</summary>
    public int? Stratum { get; init; }

    /// <summary>Gets the round-trip time in microseconds, or null if the response was not used.</summary>
    public long? DelayUs { get; init; }

    /// <summary>Gets the reason why the response was missing or not used, or null if it was used.</summary>
    public string? Problem { get; init; }
}

/// <summary>
/// Represents statistics of a node's last 100 offsets (synchronized clock minus wall clock after each successful round), in
/// microseconds.
/// </summary>
public sealed record OffsetStatistics
{
    /// <summary>Gets the number of offsets.</summary>
    public int Count { get; init; }

    /// <summary>Gets the latest offset.</summary>
    public long CurrentUs { get; init; }

    /// <summary>Gets the mean.</summary>
    public double MeanUs { get; init; }

    /// <summary>Gets the median.</summary>
    public double MedianUs { get; init; }

    /// <summary>Gets the standard deviation.</summary>
    public double DeviationUs { get; init; }

    /// <summary>Gets the minimum.</summary>
    public long MinUs { get; init; }

    /// <summary>Gets the maximum.</summary>
    public long MaxUs { get; init; }
}

/// <summary>Represents a node's measurement of a peer's clock in a <see cref="NodeTime"/>. Times are in microseconds.</summary>
public sealed record PeerClock
{
    /// <summary>Gets the ID of the peer.</summary>
    public required string Node { get; init; }

    /// <summary>Gets a value indicating whether the peer responded in the last round.</summary>
    public bool Reached { get; init; }

    /// <summary>
    /// Gets the peer's synchronized clock minus that of the responding node, or null if either is unsynchronized.
    /// </summary>
    public long? OffsetUs { get; init; }

    /// <summary>Gets the error bound of <see cref="OffsetUs"/>.</summary>
    public long? OffsetBoundUs { get; init; }

    /// <summary>Gets the peer's wall clock minus that of the responding node.</summary>
    public long? WallOffsetUs { get; init; }

    /// <summary>Gets the round-trip time of the best recent exchange.</summary>
    public long? DelayUs { get; init; }

    /// <summary>Gets the error bound that the peer reports for its synchronized clock.</summary>
    public long? BoundUs { get; init; }

    /// <summary>
    /// Gets how much faster the peer's monotonic clock runs, in parts per million, or null during the first minute.
    /// </summary>
    public double? DriftPpm { get; init; }

    /// <summary>Gets the time since the last measurement.</summary>
    public long? AgeUs { get; init; }

    /// <summary>
    /// Gets a value indicating whether the peer is an outlier: its clock disagrees with the others beyond all error bounds, and
    /// is ignored.
    /// </summary>
    public bool Liar { get; init; }

    /// <summary>Gets the size of that disagreement.</summary>
    public long OutsideUs { get; init; }
}

/// <summary>
/// Represents a measured offset between the local clock and cluster time. The bound is null while the node does not know its
/// own error bound.
/// </summary>
public sealed record ClockMeasurement : ClockOffset
{
    /// <summary>Gets the round-trip time of the best exchange.</summary>
    public required TimeSpan Delay { get; init; }

    /// <summary>Gets the ID of the node that responded.</summary>
    public required string Node { get; init; }
}

/// <summary>
/// Represents the offset between a clock and cluster time, either measured (see <see cref="ClockMeasurement"/>) or otherwise
/// known.
/// </summary>
public record ClockOffset
{
    /// <summary>Gets cluster time minus the clock's time.</summary>
    public required TimeSpan Offset { get; init; }

    /// <summary>Gets the error bound of the offset, or null if it is unknown.</summary>
    public TimeSpan? Bound { get; init; }
}

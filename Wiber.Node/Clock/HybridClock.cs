using Wiber.Client.Messages;
using Wiber.Node.Raft;

namespace Wiber.Node.Clock;

/// <summary>
/// A hybrid logical clock (Kulkarni and others, "Logical Physical Clocks", 2014) packed into 64 bits: microseconds since 1970 in
/// the upper 52, a logical count in the lower 12. It follows physical time, never runs backwards, and is ahead of everything this
/// node has seen, so a new leader's times are later than those of every entry before it.
/// <para>
/// Unlike the clock in the paper, it does not stop while it is ahead of physical time, because that would stop every backoff.
/// It runs slightly slower than elapsed time until physical time has caught up.
/// </para>
/// </summary>
/// <remarks>The replica's loop calls <see cref="NextTime"/> and <see cref="Observe"/>. Any thread can read the clock.</remarks>
public sealed class HybridClock
{
    /// <summary>Logical ticks that one record takes, enough for a tick to each of its messages.</summary>
    public const ulong TicksPerRecord = 16_384;

    /// <summary>A lead over physical time takes this many times its length to end. Clients know this number too.</summary>
    public const int CatchUpFactor = 10;

    private const int LogicalBits = 12;

    private readonly Func<ClockReading> _physical;
    private readonly Func<ElapsedTime> _elapsed;
    private readonly Func<bool>? _isConfirmed;
    private volatile bool _isWallTrusted;
    private ulong _last;

    /// <summary>The clock is at least this plus <see cref="PacedUs"/>.</summary>
    private long _originUs;

    internal HybridClock(Func<ClockReading> physical, Func<ElapsedTime> elapsed, Func<bool>? isConfirmed = null) =>
        (_physical, _elapsed, _isConfirmed) = (physical, elapsed, isConfirmed);

    /// <summary>The physical part of the latest time that was given or seen, microseconds since 1970.</summary>
    public long LatestUs => ToMicroseconds(Volatile.Read(ref _last));

    /// <summary>The timestamp that an entry of this node would get now.</summary>
    internal Timestamp Now => new(Math.Max(Math.Max(LatestUs, IsInDoubt ? 0 : _physical().TimeUs), Volatile.Read(ref _originUs) + PacedUs));

    /// <summary>
    /// Whether physical time is only this node's wall clock. The clock then continues from the log instead, because it could not
    /// take back a wrong jump.
    /// </summary>
    internal bool IsInDoubt => _isConfirmed?.Invoke() == false && !_isWallTrusted && LatestUs > 0;

    private long PacedUs => _elapsed().Us * (CatchUpFactor - 1) / CatchUpFactor;

    /// <summary>
    /// The time for a new record, in both of its forms, and how far it may be off: as far as the physical clock, and what it is
    /// ahead of that. The record's message at position i has this hybrid time plus i.
    /// </summary>
    public EntryTime NextTime()
    {
        ClockReading reading = IsInDoubt ? new ClockReading(0, null) : _physical();
        long pacedUs = PacedUs;

        // Logical ticks do not move the origin, or the clock would run fast under load.
        Volatile.Write(ref _originUs, Math.Max(_originUs, reading.TimeUs - pacedUs));
        _last = Math.Max(_last + TicksPerRecord, (ulong)(_originUs + pacedUs) << LogicalBits);
        long timestampUs = ToMicroseconds(_last);
        return new EntryTime(timestampUs, _last, ClockBound.Of(reading.BoundUs + timestampUs - reading.TimeUs));
    }

    /// <summary>Another clock's record was seen: later times of this clock are after all of its messages.</summary>
    public void Observe(ulong recordTime)
    {
        if (recordTime > _last)
        {
            _last = recordTime;
            Volatile.Write(ref _originUs, ToMicroseconds(recordTime) - PacedUs);
        }
    }

    /// <summary>The physical part, microseconds since 1970.</summary>
    public static long ToMicroseconds(ulong hybridTime) => (long)(hybridTime >> LogicalBits);

    /// <summary>Ends <see cref="IsInDoubt"/> without a confirmation.</summary>
    internal void TrustWall() => _isWallTrusted = true;
}

using Wiber.Node.Peers;

namespace Wiber.Node.Jobs;

/// <summary>Decides whether a node expects its exhausted disk to recover without help. Thread-safe.</summary>
/// <remarks>
/// The leader continues without an exhausted voter, and then accepts more than that voter can ever store. But the archiver copies
/// into free space that the leader may already have granted to producers, so the two can fill a disk together. That ends when the
/// originals are deleted, and until then the voter must keep limiting producers.
/// </remarks>
internal sealed class DiskRecovery
{
    /// <summary>An original is deleted after a state store write (1 s), an archiver round (0.5 s) and a retention round (1 s).</summary>
    public const long DurationMsMax = 3_000;

    /// <summary>A write that waits for space is retried once per second, so a node is still exhausted just after the deletion.</summary>
    public const long RetryMs = 1_200;

    /// <summary>Longer than the interval at which followers poll (1 s), so that a new leader knows of a recovery.</summary>
    public const long ReportAgeMsMax = 1_500;

    private readonly Lock _gate = new();
    private long _writeCount;
    private long _retriedAtMs = long.MinValue;
    private long? _endMs;

    /// <summary>Ends the recovery in a report that was not renewed: a voter that hangs cannot report the end itself.</summary>
    public static PeerDisk Expire(PeerDisk report, long ageMs) =>
        report.IsRecovering && ageMs > ReportAgeMsMax ? report with { IsRecovering = false } : report;

    /// <summary>Records a measurement, and returns the value for <see cref="PeerDisk.IsRecovering"/>.</summary>
    /// <param name="isExhausted">Whether the reserve is gone, or a write is waiting for space.</param>
    /// <param name="hasTemporaryCopies">Whether the archiver occupies space that it is about to free.</param>
    /// <param name="writeCount">The files that the archiver has started. A copy can start and end between two measurements.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public bool Update(bool isExhausted, bool hasTemporaryCopies, long writeCount, long nowMs)
    {
        lock (_gate)
        {
            _retriedAtMs = hasTemporaryCopies || writeCount > _writeCount ? nowMs + RetryMs : _retriedAtMs;
            _writeCount = Math.Max(_writeCount, writeCount);
            if (!isExhausted)
            {
                _endMs = null;
                return false;
            }

            // Once a recovery has ended, later copies do not resume it: producers would stop again.
            _endMs = nowMs < _retriedAtMs ? _endMs ?? nowMs + DurationMsMax : long.MinValue;
            return nowMs < _endMs;
        }
    }
}

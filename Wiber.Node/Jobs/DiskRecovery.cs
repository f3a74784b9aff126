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

    private readonly Lock _gate = new();
    private long _retriedAtMs = long.MinValue;
    private long? _endMs;

    /// <summary>Records a measurement, and returns the value for <see cref="Peers.PeerDisk.IsRecovering"/>.</summary>
    /// <param name="isExhausted">Whether the reserve is gone, or a write is waiting for space.</param>
    /// <param name="hasTemporaryCopies">Whether the archiver occupies space that it is about to free.</param>
    /// <param name="nowMs">A monotonic clock.</param>
    public bool Update(bool isExhausted, bool hasTemporaryCopies, long nowMs)
    {
        lock (_gate)
        {
            _retriedAtMs = hasTemporaryCopies ? nowMs + RetryMs : _retriedAtMs;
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

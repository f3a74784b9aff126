namespace Wiber.Node.Storage;

/// <summary>Tracks the fastest recent write to the log, which a stall or a few large writes cannot raise. Not thread-safe.</summary>
internal sealed class WriteLatency
{
    private const int Writes = 4;
    private const long LifetimeMs = 60_000;

    private readonly (long StartMs, long EndMs)[] _writes = new (long, long)[Writes];
    private long _count;

    public void Record(long startMs, long endMs) => _writes[_count++ % Writes] = (startMs, endMs);

    /// <summary>Returns null if there are too few recent writes.</summary>
    public long? FastestMs(long nowMs) => _count < Writes || nowMs - _writes[_count % Writes].EndMs > LifetimeMs
        ? null
        : _writes.Min(write => write.EndMs - write.StartMs);
}

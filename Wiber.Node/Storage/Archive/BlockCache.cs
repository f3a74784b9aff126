namespace Wiber.Node.Storage.Archive;

/// <summary>
/// Keeps recently decoded blocks, first in, first out. A read of many partitions uses only a part of one block of each, and the
/// next read continues in the same blocks. Thread-safe.
/// </summary>
internal sealed class BlockCache
{
    private const int BytesMax = 16 * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<BlockLocation, List<ArchivedEntry>> _blocks = [];
    private readonly Queue<BlockLocation> _order = new();
    private long _bytes;
    private long _recentBytes;

    /// <summary>Returns the entries of a block, and reads it if it is not cached.</summary>
    public IReadOnlyList<ArchivedEntry> Read(BlockLocation location)
    {
        lock (_gate)
        {
            if (_blocks.TryGetValue(location, out List<ArchivedEntry>? cached))
            {
                return cached;
            }
        }

        List<ArchivedEntry> entries = location.File.ReadEntries(location.Slot, bytes => GC.AllocateUninitializedArray<byte>(bytes));
        lock (_gate)
        {
            if (_blocks.TryAdd(location, entries))
            {
                _order.Enqueue(location);
                _bytes += location.Block.RawBytes;
                _recentBytes += location.Block.RawBytes;
            }

            EvictDownTo(BytesMax);
        }

        return entries;
    }

    /// <summary>Evicts the blocks that were decoded before the previous call.</summary>
    public void Expire()
    {
        lock (_gate)
        {
            EvictDownTo(_recentBytes);
            _recentBytes = 0;
        }
    }

    private void EvictDownTo(long bytes)
    {
        while (_bytes > bytes)
        {
            BlockLocation oldest = _order.Dequeue();
            _blocks.Remove(oldest);
            _bytes -= oldest.Block.RawBytes;
        }
    }
}

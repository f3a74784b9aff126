using System.Runtime.InteropServices;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// A list of blocks in chunks that stay off the large object heap. A single array would need three times its size while it
/// grows, and would never shrink.
/// </summary>
internal sealed class LiveBlockList
{
    private const int ChunkBlocks = 1024;

    private readonly List<List<LiveBlock>> _chunks = [];

    public int Count { get; private set; }

    public ref LiveBlock this[int position] =>
        ref CollectionsMarshal.AsSpan(_chunks[position / ChunkBlocks])[position % ChunkBlocks];

    public void Add(LiveBlock block)
    {
        if (Count % ChunkBlocks == 0)
        {
            _chunks.Add([]);
        }

        _chunks[^1].Add(block);
        Count++;
    }

    public void RemoveRange(int position, int count)
    {
        if (count == 0)
        {
            return;
        }

        for (; position + count < Count; position++)
        {
            this[position] = this[position + count];
        }

        Count = position;
        CollectionsMarshal.SetCount(_chunks, (Count + ChunkBlocks - 1) / ChunkBlocks);
        if (Count % ChunkBlocks != 0)
        {
            CollectionsMarshal.SetCount(_chunks[^1], Count % ChunkBlocks);
        }
    }
}

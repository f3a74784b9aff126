using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// The byte position and <see cref="EntryTag"/> of every entry in a segment. It needs no lock: one thread adds entries before it
/// publishes the <see cref="LogView"/> that contains them, and the entries of a segment are never replaced.
/// </summary>
/// <param name="first">The first entry of the segment.</param>
internal sealed class PositionTable(LogIndex first)
{
    private const int InitialCapacity = 64;

    /// <summary>The table grows by chunks, because doubling it would leave as much garbage on the large object heap as it holds.</summary>
    private const int ChunkEntries = 8 * 1024;

    private volatile Chunk[] _chunks = [];

    /// <summary>Records an entry. Entries are added in order.</summary>
    public void Add(LogIndex index, long position, uint tag)
    {
        (int number, int slot) = Locate(index);
        if (number == _chunks.Length)
        {
            _chunks = [.. _chunks, Chunk.Create(number == 0 ? InitialCapacity : ChunkEntries)];
        }
        else if (slot == _chunks[number].Tags.Length)
        {
            // Only the first chunk starts small.
            _chunks = [_chunks[0].Grow()];
        }

        Chunk chunk = _chunks[number];
        chunk.Positions[slot] = checked((int)position);
        chunk.Tags[slot] = tag;
    }

    public long PositionOf(LogIndex index)
    {
        (int number, int slot) = Locate(index);
        return _chunks[number].Positions[slot];
    }

    public uint TagOf(LogIndex index)
    {
        (int number, int slot) = Locate(index);
        return _chunks[number].Tags[slot];
    }

    /// <summary>The first selected entry between two entries, both included; null if there is none.</summary>
    public LogIndex? Find(LogIndex from, LogIndex to, TagRange tags)
    {
        while (from <= to)
        {
            (int number, int slot) = Locate(from);
            ReadOnlySpan<uint> candidates = _chunks[number].Tags.AsSpan(slot, Math.Min(ChunkEntries - slot, (int)(to - from) + 1));
            int found = tags.Contains(candidates[0]) ? 0 : candidates.IndexOfAnyInRange(tags.Low, tags.High);
            if (found >= 0)
            {
                return from + (ulong)found;
            }

            from += (ulong)candidates.Length;
        }

        return null;
    }

    private (int Chunk, int Slot) Locate(LogIndex index) => Math.DivRem(checked((int)(index - first)), ChunkEntries);

    private sealed record Chunk(int[] Positions, uint[] Tags)
    {
        /// <summary>Full chunks go to the pinned heap. Scattered among short-lived objects, each would keep a GC region in use.</summary>
        public static Chunk Create(int capacity) => new(
            GC.AllocateArray<int>(capacity, pinned: capacity == ChunkEntries),
            GC.AllocateArray<uint>(capacity, pinned: capacity == ChunkEntries));

        public Chunk Grow()
        {
            Chunk grown = Create(2 * Tags.Length);
            Positions.CopyTo(grown.Positions, 0);
            Tags.CopyTo(grown.Tags, 0);
            return grown;
        }
    }
}

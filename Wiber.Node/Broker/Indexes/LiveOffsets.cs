using System.Numerics;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// The readable offsets of a compacted partition, as a sparse bitmap: a block without a visible message is not kept. Ranges
/// exclude their end. Not thread-safe.
/// </summary>
internal sealed class LiveOffsets
{
    private readonly LiveBlockList _blocks = new();

    public int BlockCount => _blocks.Count;

    public long Count { get; private set; }

    public long Bytes { get; private set; }

    public long SupersededBytes { get; private set; }

    public LiveBlock this[int position] => _blocks[position];

    /// <summary>Appends a stored block.</summary>
    public void Restore(LiveBlock block)
    {
        Invariant.Require(block.Visible != 0 && (_blocks.Count == 0 || _blocks[^1].Number < block.Number));
        _blocks.Add(default);
        Replace(_blocks.Count - 1, block);
    }

    /// <summary>Appends a message; returns its block.</summary>
    public LiveBlock Add(KeyPlace message)
    {
        int position = OpenLast(message.Offset / LiveBlock.Offsets);
        return Replace(position, _blocks[position].Add(message));
    }

    /// <summary>Appends one or more messages of a block that have the same size; returns the block.</summary>
    public LiveBlock Add(long number, ulong bits, int bytesEach)
    {
        int position = OpenLast(number);
        LiveBlock block = _blocks[position];
        return Replace(position, block with
        {
            Visible = block.Visible | bits,
            Latest = block.Latest | bits,
            LatestBytes = block.LatestBytes + (bytesEach * BitOperations.PopCount(bits)),
        });
    }

    /// <summary>Marks a message as superseded; returns its block, or null if the message was removed before.</summary>
    public LiveBlock? Supersede(KeyPlace message)
    {
        int position = Seek(message.Offset);
        return (BlockAt(position, message.Offset).Latest & LiveBlock.BitOf(message.Offset)) == 0
            ? null
            : Replace(position, _blocks[position].Supersede(message));
    }

    /// <summary>Removes messages of a range, and returns their number.</summary>
    /// <param name="from">The first offset.</param>
    /// <param name="to">The end.</param>
    /// <param name="select">Returns the bits to remove from a block.</param>
    /// <param name="changed">Receives each block that changed.</param>
    public long Remove(long from, long to, Func<LiveBlock, ulong> select, Action<LiveBlock> changed)
    {
        long countBefore = Count;
        int position = Seek(from);
        int kept = position;
        for (; position < _blocks.Count && _blocks[position].FirstOffset < to; position++)
        {
            LiveBlock block = _blocks[position];
            if ((select(block) & block.Mask(from, to)) is not 0 and var removed)
            {
                block = Replace(position, block.Keep(~removed));
                changed(block);
            }

            if (block.Visible != 0)
            {
                _blocks[kept++] = block;
            }
        }

        _blocks.RemoveRange(kept, position - kept);
        return countBefore - Count;
    }

    public bool IsVisible(long offset) => (BlockAt(Seek(offset), offset).Visible & LiveBlock.BitOf(offset)) != 0;

    public bool IsLatest(long offset) => (BlockAt(Seek(offset), offset).Latest & LiveBlock.BitOf(offset)) != 0;

    /// <summary>Whether a message is the latest of its key, and not a tombstone.</summary>
    public bool IsCurrent(long offset)
    {
        LiveBlock block = BlockAt(Seek(offset), offset);
        return (block.Latest & ~block.Tombstones & LiveBlock.BitOf(offset)) != 0;
    }

    /// <summary>The first visible offset at or after one; null if there is none.</summary>
    public long? FindNext(long offset)
    {
        for (int position = Seek(offset); position < _blocks.Count; position++)
        {
            LiveBlock block = _blocks[position];
            if ((block.Visible & block.Mask(offset, long.MaxValue)) is not 0 and var bits)
            {
                return block.FirstOffset + BitOperations.TrailingZeroCount(bits);
            }
        }

        return null;
    }

    /// <summary>The totals of a range.</summary>
    public (long Count, long Bytes, long SupersededBytes) Measure(long from, long to)
    {
        (long count, long bytes, long supersededBytes) = (0, 0, 0);
        for (int position = Seek(from); position < _blocks.Count && _blocks[position].FirstOffset < to; position++)
        {
            LiveBlock block = _blocks[position];
            ulong mask = block.Mask(from, to);
            LiveBlock part = mask == ulong.MaxValue ? block : block.Keep(mask);
            (count, bytes, supersededBytes) = (count + part.Count, bytes + part.Bytes, supersededBytes + part.SupersededBytes);
        }

        return (count, bytes, supersededBytes);
    }

    /// <summary>The offsets of a range that are not visible, in ascending order.</summary>
    public long[] FindGaps(long from, long to)
    {
        long[] gaps = from < to && to - from - Measure(from, to).Count is > 0 and var count ? new long[count] : [];
        int position = Seek(from);
        int found = 0;
        for (long offset = from; found < gaps.Length; offset++)
        {
            position += position < _blocks.Count && _blocks[position].Number < offset / LiveBlock.Offsets ? 1 : 0;
            if ((BlockAt(position, offset).Visible & LiveBlock.BitOf(offset)) == 0)
            {
                gaps[found++] = offset;
            }
        }

        return gaps;
    }

    /// <summary>The offset from which exactly this many messages are visible; 0 if there are no more than that.</summary>
    public long FindLastMessages(long count)
    {
        long excess = Count - count;
        for (int position = 0; position < _blocks.Count && excess > 0; position++)
        {
            for (ulong bits = _blocks[position].Visible; bits != 0; bits &= bits - 1)
            {
                if (--excess == 0)
                {
                    return _blocks[position].FirstOffset + BitOperations.TrailingZeroCount(bits) + 1;
                }
            }
        }

        return 0;
    }

    /// <summary>The start of the last block from which the visible messages still have this size.</summary>
    public long FindLastBytes(long bytes)
    {
        long excess = Bytes - bytes;
        int position = 0;
        while (position < _blocks.Count - 1 && excess >= _blocks[position].Bytes)
        {
            excess -= _blocks[position++].Bytes;
        }

        return position == 0 ? 0 : _blocks[position].FirstOffset;
    }

    private int OpenLast(long number)
    {
        if (_blocks.Count == 0 || _blocks[^1].Number < number)
        {
            _blocks.Add(default(LiveBlock) with { Number = number });
        }

        return _blocks.Count - 1;
    }

    private LiveBlock Replace(int position, LiveBlock block)
    {
        LiveBlock old = _blocks[position];
        Count += block.Count - old.Count;
        Bytes += block.Bytes - old.Bytes;
        SupersededBytes += block.SupersededBytes - old.SupersededBytes;
        return _blocks[position] = block;
    }

    /// <summary>The block at a position if it contains the offset, otherwise an empty block.</summary>
    private LiveBlock BlockAt(int position, long offset) =>
        position < _blocks.Count && _blocks[position].Number == offset / LiveBlock.Offsets ? _blocks[position] : default;

    /// <summary>The position of the first block that ends after an offset.</summary>
    private int Seek(long offset)
    {
        if (_blocks.Count == 0)
        {
            return 0;
        }

        // Numbers ascend by at least one per position, so only the blocks that were dropped need a search.
        long number = offset / LiveBlock.Offsets;
        int low = (int)Math.Clamp(_blocks.Count - 1 - (_blocks[^1].Number - number), 0, _blocks.Count);
        int high = (int)Math.Clamp(number - _blocks[0].Number, 0, _blocks.Count);
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            (low, high) = _blocks[middle].Number < number ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}

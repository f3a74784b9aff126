namespace Wiber.Node.Broker.Indexes;

/// <summary>Consecutive offsets, without <paramref name="End"/>.</summary>
internal readonly record struct OffsetRange(long Start, long End);

/// <summary>The number of ranges that count against <see cref="Model.TransactionLimits.RangesOfAllMax"/>.</summary>
internal sealed class RangeTally
{
    public int Count { get; set; }
}

/// <summary>Ranges of a partition's offsets that do not overlap, in ascending order. Not thread-safe.</summary>
internal sealed class OffsetRanges
{
    // With each range, the number of offsets in all earlier ones, including those that were removed.
    private readonly List<(OffsetRange Range, long Before)> _items = [];

    /// <summary>The number of ranges.</summary>
    public int Count => _items.Count;

    public OffsetRange this[int position] => _items[position].Range;

    public IEnumerable<OffsetRange> All => _items.Select(item => item.Range);

    /// <summary>Adds a range after all others, and joins it with the last one if they are adjacent.</summary>
    public void Extend(OffsetRange range)
    {
        if (_items is [.., var last] && last.Range.End == range.Start)
        {
            _items[^1] = (last.Range with { End = range.End }, last.Before);
        }
        else
        {
            _items.Add((range, CountBefore(long.MaxValue)));
        }
    }

    /// <summary>Adds ascending ranges anywhere, without joining any.</summary>
    public void Merge(IEnumerable<OffsetRange> ranges)
    {
        if (ranges.ToArray() is not [var first, ..] added)
        {
            return;
        }

        int position = Seek(first.Start);
        long before = CountBefore(first.Start);
        OffsetRange[] tail = [.. _items[position..].Select(item => item.Range).Concat(added).OrderBy(range => range.Start)];
        _items.RemoveRange(position, _items.Count - position);
        foreach (OffsetRange range in tail)
        {
            _items.Add((range, before));
            before += range.End - range.Start;
        }
    }

    /// <summary>Removes and returns the ranges that end at or before an offset.</summary>
    public OffsetRange[] RemoveBefore(long offset)
    {
        OffsetRange[] removed = [.. All.Take(Seek(offset))];
        _items.RemoveRange(0, removed.Length);
        return removed;
    }

    public bool Contains(long offset) => SkipFrom(offset) > offset;

    /// <summary>The end of the range that contains an offset, or the offset if none does.</summary>
    public long SkipFrom(long offset) =>
        Seek(offset) is var position && position < Count && this[position].Start <= offset ? this[position].End : offset;

    public long CountBetween(long from, long to) => CountBefore(to) - CountBefore(from);

    /// <summary>The offsets from one up to, but not including, another.</summary>
    public IEnumerable<long> Between(long from, long to)
    {
        for (int position = Seek(from); position < Count && this[position].Start < to; position++)
        {
            for (long offset = Math.Max(from, this[position].Start); offset < Math.Min(to, this[position].End); offset++)
            {
                yield return offset;
            }
        }
    }

    private long CountBefore(long offset)
    {
        if (Count == 0)
        {
            return 0;
        }

        (OffsetRange range, long before) = _items[Math.Min(Seek(offset), Count - 1)];
        return before + (Math.Clamp(offset, range.Start, range.End) - range.Start);
    }

    /// <summary>The position of the first range that ends after an offset.</summary>
    private int Seek(long offset)
    {
        (int low, int high) = (0, Count);
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            (low, high) = this[middle].End <= offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}

using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Indexes;

/// <summary>
/// A sparse index of a partition: an item for every so many entries or bytes, in the order of the log. Not thread-safe.
/// </summary>
internal sealed class OffsetIndex
{
    private readonly List<OffsetIndexItem> _items = [];

    public bool IsEmpty => _items.Count == 0;

    public OffsetIndexItem? First => IsEmpty ? null : _items[0];

    public OffsetIndexItem Last => _items[^1];

    public int Count => _items.Count;

    /// <summary>The sum of the items' hashes. Retention relies on the index, so every digest covers all items as they were loaded.</summary>
    public long Checksum { get; private set; }

    public OffsetIndexItem this[int position] => _items[position];

    public void Add(OffsetIndexItem item)
    {
        Invariant.Require(IsEmpty || (_items[^1].Index < item.Index && _items[^1].BaseOffset <= item.BaseOffset));
        if (_items.Count == _items.Capacity)
        {
            // Doubling would waste a quarter of the index on average.
            _items.Capacity += 2 + (_items.Count / 4);
        }

        _items.Add(item);
        Checksum += item.Hash().Value;
    }

    /// <summary>Removes the items up to an entry; gives the last one of them.</summary>
    public OffsetIndexItem? RemoveThrough(LogIndex last)
    {
        int count = CountThrough(last);
        if (count == 0)
        {
            return null;
        }

        OffsetIndexItem removed = _items[count - 1];
        RemoveFromChecksum(0, count);
        _items.RemoveRange(0, count);
        return removed;
    }

    /// <summary>Joins each run of empty spans into one by removing the items inside it, and returns the joined spans.</summary>
    /// <param name="isEmpty">Whether there is no message from one item up to the next.</param>
    public List<(LogIndex First, LogIndex End, bool HadItems)> JoinSpans(Func<OffsetIndexItem, OffsetIndexItem, bool> isEmpty)
    {
        var spans = new List<(LogIndex, LogIndex, bool)>();
        int kept = 0;
        for (int first = 0; first < _items.Count;)
        {
            int end = first;
            while (end + 1 < _items.Count && isEmpty(_items[end], _items[end + 1]))
            {
                end++;
            }

            if (end > first)
            {
                spans.Add((_items[first].Index, _items[end].Index, end > first + 1));
                RemoveFromChecksum(first + 1, end);
            }

            _items[kept++] = _items[first];
            first = Math.Max(end, first + 1);
        }

        _items.RemoveRange(kept, _items.Count - kept);
        return spans;
    }

    /// <summary>Puts an item in front of all others.</summary>
    public void AddFirst(OffsetIndexItem item)
    {
        Invariant.Require(IsEmpty || (item.Index < _items[0].Index && item.BaseOffset <= _items[0].BaseOffset));
        _items.Insert(0, item);
        Checksum += item.Hash().Value;
    }

    /// <summary>The latest timestamp in the first span that has one; null if that span is not complete.</summary>
    public long? FindOldestUs()
    {
        int position = Math.Max(1, CountLeading(long.MinValue, static (item, none) => item.TimestampUsBefore == none));
        return position < _items.Count ? _items[position].TimestampUsBefore : null;
    }

    /// <summary>The first item behind an entry.</summary>
    public OffsetIndexItem? FindBehind(LogIndex index)
    {
        int count = CountThrough(index);
        return count == _items.Count ? null : _items[count];
    }

    /// <summary>The last item at or before an entry.</summary>
    public OffsetIndexItem? FindAtOrBefore(LogIndex index)
    {
        int count = CountThrough(index);
        return count == 0 ? null : _items[count - 1];
    }

    /// <summary>
    /// The last item from which the message at <paramref name="offset"/> is still ahead. There must be an item.
    /// </summary>
    public OffsetIndexItem FindOffset(long offset) => FindLast(offset, static (item, wanted) => item.BaseOffset <= wanted);

    /// <summary>The first item whose message has this offset or a later one.</summary>
    public OffsetIndexItem? FindAtOrBehind(long offset)
    {
        int count = CountLeading(offset, static (item, wanted) => item.BaseOffset < wanted);
        return count == _items.Count ? null : _items[count];
    }

    /// <summary>
    /// The last item from which the first message of <paramref name="timestampUs"/> or later is still ahead. There must be an
    /// item.
    /// </summary>
    public OffsetIndexItem FindTime(long timestampUs) =>
        FindLast(timestampUs, static (item, wanted) => item.TimestampUsBefore < wanted);

    /// <summary>
    /// The last item with no more than so many bytes of the partition's records before it; the first item if there is none. There
    /// must be an item.
    /// </summary>
    public OffsetIndexItem FindRecordBytes(long bytes) =>
        FindLast(bytes, static (item, wanted) => item.RecordBytesBefore <= wanted);

    private void RemoveFromChecksum(int from, int to)
    {
        for (int position = from; position < to; position++)
        {
            Checksum -= _items[position].Hash().Value;
        }
    }

    private int CountThrough(LogIndex last) => CountLeading(last, static (item, through) => item.Index <= through);

    /// <summary>The last item of the leading run that fits; the first if none does.</summary>
    private OffsetIndexItem FindLast(long wanted, Func<OffsetIndexItem, long, bool> fits) =>
        _items[Math.Max(CountLeading(wanted, fits) - 1, 0)];

    /// <summary>How many items the leading run of those that fit has; behind it none fits.</summary>
    private int CountLeading<T>(T wanted, Func<OffsetIndexItem, T, bool> fits)
    {
        int low = 0;
        int high = _items.Count;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            if (fits(_items[middle], wanted))
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}

/// <summary>A point from which a partition can be read.</summary>
/// <param name="BaseOffset">The offset that the next message stored at or after <paramref name="Index"/> has.</param>
/// <param name="Index">A log entry of the partition.</param>
/// <param name="TimestampUsBefore">
/// The latest time of all the partition's messages before this item. It grows from item to item even when a new leader's clock is
/// behind, so it can be searched.
/// </param>
/// <param name="RecordBytesBefore">Bytes of the records of all the partition's entries before this item.</param>
internal readonly record struct OffsetIndexItem(
    long BaseOffset, LogIndex Index, long TimestampUsBefore, long RecordBytesBefore)
{
    public DigestHash Hash() => DigestHash.Of(BaseOffset, (long)Index.Value, TimestampUsBefore, RecordBytesBefore);
}

/// <summary>A point of the offset index in front of a message.</summary>
/// <param name="Item">The point.</param>
/// <param name="Offset">The message; or the end of the partition, if none is left.</param>
internal readonly record struct NearestItem(OffsetIndexItem Item, long Offset);

/// <summary>The batches of a partition in which a producer's timestamp was far ahead of the leader's.</summary>
/// <param name="Us">The largest difference; 0 if there are no such batches.</param>
/// <param name="From">The first offset of the first such batch.</param>
/// <param name="To">The offset after the last such batch.</param>
internal readonly record struct TimestampLead(long Us, long From, long To);

using Wiber.Node.Broker.Indexes;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

/// <summary>A partition's entries from one known offset up to, but not including, another. Log entries do not contain their offsets.</summary>
internal readonly record struct OffsetSpan(OffsetAnchor Start, OffsetAnchor End)
{
    /// <summary>The span between the two items of the offset index around an entry.</summary>
    public static OffsetSpan Around(PartitionState partition, LogIndex index)
    {
        OffsetIndexItem item = partition.FindAtOrBefore(index).GetValueOrDefault();
        PartitionBounds bounds = partition.Bounds;
        return new OffsetSpan(
            new OffsetAnchor(item.Index, item.BaseOffset),
            partition.FindBehind(index) is { } next
                ? new OffsetAnchor(next.Index, next.BaseOffset)
                : new OffsetAnchor(bounds.LastIndex.Next, bounds.HighWatermark));
    }

    /// <summary>
    /// Counts forward up to the first unreadable entry, and backward down to the last one. It omits entries whose offsets would be a guess.
    /// </summary>
    /// <param name="entries">The readable entries of the span, in log order.</param>
    /// <param name="isIntact">Returns whether all entries from one up to, but not including, another are readable.</param>
    public IEnumerable<(int Position, long BaseOffset)> Locate((LogIndex Index, int StoredCount)[] entries, Func<LogIndex, LogIndex, bool> isIntact)
    {
        long missing = End.Offset - Start.Offset - entries.Sum(entry => (long)entry.StoredCount);
        long offset = Start.Offset;

        // A surplus means that the entries are not the ones that the state has applied.
        for (int position = 0; missing >= 0 && position < entries.Length; offset += entries[position++].StoredCount)
        {
            if (missing == 0 || (Start.IsExact && isIntact(Start.Index, entries[position].Index)))
            {
                yield return (position, offset);
            }
            else if (isIntact(entries[position].Index, End.Index))
            {
                yield return (position, offset + missing);
            }
        }
    }
}

/// <summary>The offset of the first message that is stored at or after an entry, or a lower bound of it.</summary>
internal readonly record struct OffsetAnchor(LogIndex Index, long Offset, bool IsExact = true);

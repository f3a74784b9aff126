using Wiber.Node.Broker.Indexes;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Topics;

// What archiving and the limits of the whole log ask of a partition.
internal sealed partial class PartitionState
{
    /// <summary>The partition's key in the archive.</summary>
    public ArchivedPartition ArchiveKey => new(Topic, Partition);

    /// <summary>
    /// The last entry before the next item of the offset index at or after <paramref name="from"/>, and the offset that follows
    /// it. Without such an item, the end of the partition.
    /// </summary>
    public (LogIndex Last, long EndOffset) FindSpanEnd(LogIndex from)
    {
        lock (_gate)
        {
            return FindEmptySpanEnd(from) is { } endOffset ? (from.Previous, endOffset)
                : _index.FindBehind(from.Previous) is { } item ? (item.Index.Previous, item.BaseOffset)
                : (_row.LastIndex, _row.EndOffset);
        }
    }

    /// <summary>
    /// The size of the retained records after one entry, up to and including another. It is rounded up to items of the offset index.
    /// </summary>
    public long CountBytes(LogIndex after, LogIndex through)
    {
        lock (_gate)
        {
            if (FindItemFor(after) is not { } first || first.Index > through)
            {
                return 0;
            }

            OffsetIndexItem? end = _index.FindBehind(through);
            long endBytes = end?.RecordBytesBefore ?? _row.RecordBytes;
            return (_live?.Measure(first.BaseOffset, end?.BaseOffset ?? _row.EndOffset).Bytes ?? 0)
                + Math.Max(0, endBytes - (FindPlainItem(first)?.RecordBytesBefore ?? endBytes));
        }
    }

    /// <summary>
    /// The size of the readable messages after an entry, on the assumption that removed ones had the average size.
    /// </summary>
    public long EstimateLiveBytes(LogIndex after)
    {
        lock (_gate)
        {
            if (FindItemFor(after) is not { } first || first.BaseOffset >= _row.EndOffset)
            {
                return 0;
            }

            long plainBytes = FindPlainItem(first) is not { } plain ? 0 : (long)(
                (Int128)(_row.RecordBytes - plain.RecordBytesBefore)
                * CountPlain(Math.Max(plain.BaseOffset, _row.FirstOffset), _row.EndOffset)
                / (_row.EndOffset - plain.BaseOffset));
            return (_live?.Measure(first.BaseOffset, _row.EndOffset).Bytes ?? 0) + plainBytes;
        }
    }

    /// <summary>The first offset to keep if the entries up to one may go. It is rounded down to an item of the offset index.</summary>
    public long FindFirstOffsetAfter(LogIndex lastRemoved)
    {
        lock (_gate)
        {
            return FindItemFor(lastRemoved)?.BaseOffset ?? _row.EndOffset;
        }
    }

    /// <summary>The first offset to keep if messages up to a time may go.</summary>
    public long FindFirstUnexpired(Timestamp expired)
    {
        lock (_gate)
        {
            return _row.FirstOffset == _row.EndOffset || _row.TimestampUsMax <= expired.Us
                ? _row.EndOffset
                : _index.FindTime(expired.Us + 1).BaseOffset;
        }
    }

    /// <summary>
    /// The number of offsets in a range, without its end, that retention, compaction, a delete or an abort has not removed.
    /// </summary>
    public long CountRetained(long from, long to)
    {
        lock (_gate)
        {
            from = Math.Max(from, _row.FirstOffset);
            return from < to ? (_live?.Measure(from, to).Count ?? 0) + CountPlain(from, to) : 0;
        }
    }

    /// <summary>Returns false only if every offset of a range, without its end, is retained.</summary>
    public bool MayHaveGaps(long from, long to) => IsCompacted || CountRetained(from, to) < to - from;

    /// <summary>The item from which the retained messages after an entry can be read; null if there are none.</summary>
    private OffsetIndexItem? FindItemFor(LogIndex after)
    {
        if (_row.FirstOffset == _row.EndOffset || _row.LastIndex <= after)
        {
            return null;
        }

        OffsetIndexItem first = _index.FindOffset(_row.FirstOffset);
        return _index.FindAtOrBefore(after.Next) is { } item && item.Index > first.Index ? item : first;
    }
}

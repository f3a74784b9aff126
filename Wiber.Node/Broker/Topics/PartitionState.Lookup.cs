using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

// What readers, retention and the applying thread ask of a partition.
internal sealed partial class PartitionState
{
    /// <summary>Only a key that is in several partitions needs it.</summary>
    public EntryRanges EntryRanges => field ??= new();

    /// <summary>Which offset the partition may begin at by its topic's retention; the first offset if all may stay.</summary>
    /// <param name="config">The topic's.</param>
    /// <param name="findExpired">Gives the latest time of entries that are so many milliseconds old.</param>
    public long FindRetained(TopicConfig config, Func<long, Timestamp> findExpired)
    {
        lock (_gate)
        {
            long first = _row.FirstOffset;
            if (first == _row.EndOffset)
            {
                return first;
            }

            if (config.RetentionMessages > 0)
            {
                first = Math.Max(first, FindLastMessages(config.RetentionMessages));
            }

            if (config.RetentionBytes > 0)
            {
                first = Math.Max(
                    first,
                    _live is not null && config.RetentionBytes - CountPlainBytes() is > 0 and var liveBytes
                        ? _live.FindLastBytes(liveBytes)
                        : _index.FindRecordBytes(_row.RecordBytes - config.RetentionBytes).BaseOffset);
            }

            return config.RetentionMs > 0 ? Math.Max(first, FindFirstUnexpired(findExpired(config.RetentionMs))) : first;
        }
    }

    /// <summary>
    /// The messages of an entry that are not stored, or nothing if all are. Not known of an entry that was removed.
    /// </summary>
    public SkippedPositions? FindSkipped(LogIndex entry)
    {
        lock (_gate)
        {
            return _skipped.Find(entry);
        }
    }

    /// <summary>
    /// The messages of an entry that are not stored, if there are any; false if the entry was removed or is of an earlier topic.
    /// </summary>
    public bool TryFindSkipped(LogIndex entry, out SkippedPositions? skipped)
    {
        lock (_gate)
        {
            skipped = _skipped.Find(entry);
            return entry > _trimmedTo;
        }
    }

    /// <summary>What of an entry can be read; false if the entry was removed or is of an earlier topic.</summary>
    /// <param name="entry">An entry that names the partition.</param>
    /// <param name="count">Its messages.</param>
    /// <param name="baseOffset">The offset of the first of them that is stored.</param>
    /// <param name="found">What can be read.</param>
    public bool TryFindEntry(LogIndex entry, int count, long baseOffset, out PartitionEntry found)
    {
        lock (_gate)
        {
            if (FindEmptySpanEnd(entry) is { } endOffset)
            {
                found = new PartitionEntry(SkippedPositions.All, endOffset, 0, _row.FirstOffset, []);
                return entry > _trimmedTo;
            }

            SkippedPositions? skipped = _skipped.Find(entry);
            int storedCount = skipped?.StoredCount(count) ?? count;
            long[] holes = FindRemoved(baseOffset, baseOffset + storedCount);
            found = new PartitionEntry(skipped, baseOffset, storedCount, _row.FirstOffset, holes);
            return entry > _trimmedTo;
        }
    }

    /// <summary>Whether the message of an offset was deleted or aborted.</summary>
    public bool IsHole(long offset)
    {
        lock (_gate)
        {
            return offset >= PlainFrom
                ? _holes.Contains(offset) || _aborted?.Contains(offset) is true
                : offset >= _row.FirstOffset && offset < _row.EndOffset && !_live!.IsVisible(offset);
        }
    }

    /// <summary>The first point of the index behind an entry.</summary>
    public OffsetIndexItem? FindBehind(LogIndex entry)
    {
        lock (_gate)
        {
            return _index.FindBehind(entry);
        }
    }

    /// <summary>The last point of the index at or before an entry.</summary>
    public OffsetIndexItem? FindAtOrBefore(LogIndex entry)
    {
        lock (_gate)
        {
            return _index.FindAtOrBefore(entry);
        }
    }

    /// <summary>The first point of the index whose message has this offset or a later one.</summary>
    public OffsetIndexItem? FindAtOrBehind(long offset)
    {
        lock (_gate)
        {
            return _index.FindAtOrBehind(offset);
        }
    }

    /// <summary>
    /// The nearest known point in front of an offset, or of the next message if there is none at the offset any more.
    /// </summary>
    public NearestItem? FindNearest(long offset)
    {
        lock (_gate)
        {
            long next = SkipRemoved(offset);
            return _index.IsEmpty ? null : new NearestItem(_index.FindOffset(next), next);
        }
    }

    /// <summary>Where to begin reading at an offset, or at the first message behind it that is there.</summary>
    public PartitionStart StartAtOffset(long offset)
    {
        lock (_gate)
        {
            return StartAt(offset, FindBounds());
        }
    }

    /// <summary>Where to begin looking for the first message of a time or later.</summary>
    /// <param name="timestampUs">Microseconds since 1970.</param>
    public PartitionStart StartAtTime(long timestampUs)
    {
        lock (_gate)
        {
            PartitionBounds bounds = FindBounds();
            if (bounds.FirstOffset == bounds.EndOffset)
            {
                return new PartitionStart(bounds, bounds.EndOffset, default);
            }

            OffsetIndexItem first = _index.FindOffset(bounds.FirstOffset);
            OffsetIndexItem item = _index.FindTime(timestampUs);
            return new PartitionStart(bounds, bounds.FirstOffset, item.Index < first.Index ? first : item);
        }
    }

    /// <inheritdoc cref="ReadHints.Add"/>
    public void NoteReadEnd(LogIndex index, long baseOffset)
    {
        lock (_gate)
        {
            (_hints ??= new ReadHints()).Add(index, baseOffset);
        }
    }

    private PartitionStart StartAt(long offset, PartitionBounds bounds)
    {
        long from = Math.Max(offset, bounds.FirstOffset);
        from = from < bounds.EndOffset ? SkipRemoved(from) : from;
        OffsetIndexItem item = from < bounds.EndOffset ? _index.FindOffset(from) : default;
        return new PartitionStart(bounds, from, _hints?.Improve(item, from) ?? item);
    }
}

/// <summary>Where to begin reading a partition.</summary>
/// <param name="Bounds">What can be read.</param>
/// <param name="Offset">The first message that is wanted and there; at or behind the end if there is none.</param>
/// <param name="Item">
/// A point of the offset index in front of it; of no meaning if there is none.
/// </param>
internal readonly record struct PartitionStart(PartitionBounds Bounds, long Offset, OffsetIndexItem Item);

/// <summary>What of a log entry can be read.</summary>
/// <param name="Skipped">Its messages that are not stored, if there are any.</param>
/// <param name="BaseOffset">The offset of the first one that is stored.</param>
/// <param name="StoredCount">How many are stored.</param>
/// <param name="FirstOffset">Where the partition begins; messages before that were removed.</param>
/// <param name="Holes">The offsets of those that were deleted, in order.</param>
internal readonly record struct PartitionEntry(
    SkippedPositions? Skipped, long BaseOffset, int StoredCount, long FirstOffset, long[] Holes)
{
    /// <summary>The offset behind its messages.</summary>
    public long EndOffset => BaseOffset + StoredCount;

    /// <summary>Whether any message is left.</summary>
    public bool HasMessages => FirstReadable < EndOffset;

    /// <summary>Whether every message that is stored can be read.</summary>
    public bool IsWhole => Holes.Length == 0 && FirstOffset <= BaseOffset;

    /// <summary>The first offset that can be read; the end if none can.</summary>
    public long FirstReadable
    {
        get
        {
            long offset = Math.Max(BaseOffset, FirstOffset);
            while (offset < EndOffset && !IsReadable(offset))
            {
                offset++;
            }

            return offset;
        }
    }

    public bool IsReadable(long offset) => offset >= FirstOffset && (Holes.Length == 0 || Array.BinarySearch(Holes, offset) < 0);
}

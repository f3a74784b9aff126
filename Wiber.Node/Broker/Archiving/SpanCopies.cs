using Wiber.Client.Messages;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Broker.Archiving;

/// <summary>
/// Combines the copies that several files have of one span of a partition. The state store proves that the result is complete, and the
/// terms prove that an entry from a segment was committed.
/// </summary>
internal sealed class SpanCopies(PartitionState partition, OffsetSpan span, TermHistory committed)
{
    private readonly SortedDictionary<LogIndex, long> _offsets = [];
    private readonly SortedDictionary<LogIndex, LogEntry> _entries = [];
    private readonly List<TermRange> _intact = [];
    private bool _isDisputed;

    public void Add(FoundMessages found)
    {
        foreach (ArchivedEntry copy in found.Archived.Where(IsUsable))
        {
            _isDisputed |= !_offsets.TryAdd(copy.Entry.Index, copy.BaseOffset) && _offsets[copy.Entry.Index] != copy.BaseOffset;
            Add(copy.Entry);
            _intact.Add(new TermRange(copy.Entry.Term, copy.Entry.Index, copy.Entry.Index));
        }

        foreach (LogEntry entry in found.Logged.Where(entry => entry.Index <= committed.FindLast(entry.Term)))
        {
            Add(entry);
        }

        _intact.AddRange(found.Intact.Select(range => range with { Last = LogIndex.Min(range.Last, committed.FindLast(range.Term)) }));
    }

    /// <summary>Returns the live entries after one entry, up to and including another; null if one may be missing, or its copies differ.</summary>
    public List<ArchivedEntry>? Assemble(LogIndex after, LogIndex through)
    {
        List<ArchivedEntry> entries = [];
        OffsetAnchor next = span.Start;
        bool HasGapBefore(OffsetAnchor end) => end.Offset < next.Offset
            || (end.Index > after.Next && next.Index <= through && partition.CountRetained(next.Offset, end.Offset) > 0);

        foreach ((LogEntry entry, long baseOffset) in Locate())
        {
            if (HasGapBefore(new OffsetAnchor(entry.Index, baseOffset)) || FindMessages(entry, baseOffset, out MessageBatchReader batch) is not { } messages)
            {
                return null;
            }

            if (messages.HasMessages && entry.Index > after && entry.Index <= through)
            {
                entries.Add(MessageCopier.ToArchived(entry, batch, messages));
            }

            next = new OffsetAnchor(entry.Index.Next, messages.EndOffset);
        }

        return _isDisputed || HasGapBefore(span.End) ? null : entries;
    }

    /// <summary>Erasing a message changes an entry's checksum, but not that of its predecessor.</summary>
    private void Add(LogEntry entry) =>
        _isDisputed |= !_entries.TryAdd(entry.Index, entry) && _entries[entry.Index].Header.Chain != entry.Header.Chain;

    /// <summary>A node that is ahead may have erased messages that are still live here.</summary>
    private bool IsUsable(ArchivedEntry copy) => !committed.Contradicts(copy.Entry.Index, copy.Entry.Term)
        && FindMessages(copy.Entry, copy.BaseOffset, out _) is { } messages
        && messages.StoredCount == copy.StoredCount
        && !copy.RemovedOffsets.Any(messages.IsReadable);

    private PartitionEntry? FindMessages(LogEntry entry, long baseOffset, out MessageBatchReader batch) =>
        MessageBatchReader.TryOpen(entry.Body.Span, out batch, out _)
        && partition.TryFindEntry(entry.Index, batch.Count, baseOffset, out PartitionEntry messages)
            ? messages
            : null;

    /// <summary>Each archived entry is one more known offset to count from.</summary>
    private IEnumerable<(LogEntry Entry, long BaseOffset)> Locate()
    {
        OffsetAnchor[] anchors = [span.Start, .. _offsets.Select(each => new OffsetAnchor(each.Key, each.Value)), span.End];
        return
            from part in anchors.Zip(anchors.Skip(1), (start, end) => new OffsetSpan(start, end))
            let entries = _entries.Values.Where(entry => entry.Index >= part.Start.Index && entry.Index < part.End.Index).ToArray()
            from located in part.Locate([.. entries.Select(entry => (entry.Index, FindMessages(entry, 0, out _)?.StoredCount ?? 0))], IsIntact)
            select (entries[located.Position], located.BaseOffset);
    }

    private bool IsIntact(LogIndex from, LogIndex end) => from >= end || _intact
        .OrderBy(range => range.First)
        .Aggregate(from, (next, range) => range.First <= next ? LogIndex.Max(next, range.Last.Next) : next) >= end;
}

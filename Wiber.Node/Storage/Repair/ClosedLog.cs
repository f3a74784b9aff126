using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>Reads all segments of a log that is not open, and reports what it has and what it once had. It writes nothing.</summary>
internal sealed class ClosedLog
{
    private readonly IDisk _disk;
    private readonly uint _group;
    private readonly List<(SegmentFile File, SegmentHeader? Header)> _segments;
    private readonly LogLink? _mark;
    private readonly List<LogEnd> _termStarts = [];

    /// <param name="disk">The data folder.</param>
    /// <param name="group">The Raft group.</param>
    /// <param name="term">The node's term, which no entry exceeds.</param>
    /// <param name="diskNumber">Selects the <see cref="CommitMark"/>; null accepts any.</param>
    public ClosedLog(IDisk disk, uint group, Term term, ulong? diskNumber)
    {
        LogLink? mark = CommitMark.ReadLink(disk, diskNumber);
        (_disk, _group, _mark) = (disk, group, mark);
        _segments = [.. SegmentFile.List(disk, StorageLayout.LogFolder).Select(file => (file, file.ReadHeader(disk)))];
        _segments.RemoveRange(0, Math.Max(0, _segments.FindLastIndex(each => each.Header is { BeginsLog: true })));
        Synced = LogEnd.Of(mark ?? default);
        bool isEndKnown = false;
        _segments.ForEach(each => isEndKnown = Scan(each.File, each.Header));

        // A torn mark, like one of release 0.4.0, has only the index.
        Synced = mark is null ? LogEnd.Max(Synced, EndAt(CommitMark.Read(disk, diskNumber))) : Synced;
        Possible = isEndKnown && Newest >= Synced ? Newest
            : CommitMark.IsFinal(disk, diskNumber) && Newest.Index <= mark?.Index ? LogEnd.Max(Newest, Synced)
            : LogEnd.OfTerm(term);
        Synced = _segments.Count == 0 && mark is null ? Possible : Synced;
    }

    /// <summary>The entry before the oldest segment; 0 if there is none.</summary>
    public LogIndex PreviousIndex => _segments is [var oldest, ..] ? oldest.File.First.Previous : LogIndex.Zero;

    /// <summary>The same with its term and checksum; null if they are lost.</summary>
    public LogLink? Previous => _segments is [var oldest, ..]
        ? oldest.Header?.Previous ?? (PreviousIndex == LogIndex.Zero ? LogLink.Start : null)
        : null;

    /// <summary>The membership entry that the members file must have.</summary>
    public LogIndex FirstMembership => _segments.FirstOrDefault().Header?.MembershipIndex ?? LogIndex.Zero;

    /// <summary>The newest intact membership entry.</summary>
    public PlacedMembership? Membership { get; private set; }

    /// <summary>The last entry before the first gap. <see cref="FindGap"/> sets it.</summary>
    public LogEnd Intact { get; private set; }

    /// <summary>The last entry with an intact header.</summary>
    public LogEnd Newest { get; private set; }

    /// <summary>The log was synced at least up to here.</summary>
    public LogEnd Synced { get; private set; }

    /// <summary>The log cannot have been longer than this.</summary>
    public LogEnd Possible { get; }

    /// <inheritdoc cref="TolerantFile.HasFailed"/>
    public bool IsUnreadable { get; private set; }

    /// <summary>Returns the first gap of a log that has a <see cref="Previous"/>, or null.</summary>
    /// <param name="committed">The log is known to have reached this entry.</param>
    /// <exception cref="StorageException">The segments are not of one log.</exception>
    public LogGap? FindGap(LogIndex committed)
    {
        (LogLink last, ulong write) = (Previous!.Value, 0);
        for (int i = 0; i < _segments.Count; i++)
        {
            (SegmentFile segment, SegmentHeader? header) = _segments[i];
            using TolerantFile file = segment.Open(_disk);
            header ??= new SegmentHeader(_group, last, segment.FindWrite(file, _group, 0, write));
            var search = new GapSearch($"{_disk.Root}/{segment.Path}", file, header.Value);
            LogGap? gap = i + 1 < _segments.Count && _segments[i + 1].Header is var next
                ? search.Find(new GapEnd(segment.Last, next?.Previous.Checksum, next?.FirstWrite ?? 0))
                : search.FindInLast(FindRequired(LogIndex.Max(committed, Synced.Index)));
            (last, write, Intact) = (search.Walk.Last, search.Walk.Write, LogEnd.Of(search.Walk.Last));
            if (gap is not null)
            {
                return gap;
            }
        }

        return null;
    }

    /// <summary>An entry with its term, or with an earlier one if no intact header proves that.</summary>
    public LogEnd EndAt(LogIndex index) => _termStarts.FindLast(start => start.Index <= index) with { Index = index };

    private GapEnd FindRequired(LogIndex index) => new(index, _mark?.Index == index ? _mark.Value.Checksum : null);

    private void Advance(LogEnd next)
    {
        if (next.Term != Newest.Term)
        {
            _termStarts.Add(next);
        }

        Newest = next;
    }

    /// <summary>Returns whether the segment ends with the last record of a write, and has nothing after that.</summary>
    private bool Scan(SegmentFile segment, SegmentHeader? header)
    {
        using TolerantFile file = segment.Open(_disk);
        Advance(new LogEnd(header?.Previous.Term ?? Newest.Term, segment.First.Previous));
        Synced = LogEnd.Max(Synced, Newest);
        ulong write = header?.FirstWrite ?? 0;
        ScannedRecord? last = null;
        foreach (ScannedRecord record in segment.Scan(file, _group))
        {
            // A write starts only after the previous one was synced.
            if (record.Mark is { } mark && !mark.IsOf(write))
            {
                write += mark.WritesAfter(write);
                Synced = LogEnd.Max(Synced, Newest with { Index = record.Header.Index.Previous });
            }

            if (record.Header.Kind == EntryKind.Membership && record.Read() is { } entry)
            {
                Membership = new PlacedMembership(entry.Index, Raft.Membership.Of(entry));
            }

            last = record;
            Advance(LogEnd.Of(record.Link));
        }

        long end = last?.End ?? SegmentHeader.Bytes;
        bool isEndKnown = (last is null ? header is not null : last.Mark is { IsLastOfWrite: true })
            && end <= file.Length
            && new FileWindow(file).HasOnlyZerosFrom(end);
        IsUnreadable |= file.HasFailed;
        return isEndKnown && !file.HasFailed;
    }
}

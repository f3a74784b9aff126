using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>Changes a log that is not open. After a crash at any point, the next inspection finds the remaining work.</summary>
internal sealed class LogSurgery(IDisk disk, uint group)
{
    public void Patch(LogGap gap, IReadOnlyList<LogEntry> entries)
    {
        // A gap without a checksum gets the entries of a trusted log, which a later leader may have written.
        if (gap.End.Checksum is null && entries is [.., var last])
        {
            RaiseTerm(last.Term);
        }

        using IDiskFile file = disk.Open(StorageLayout.SegmentPath(gap.First));
        if (gap.End.Position is null && (gap.IsUnreadable || !gap.IsOpen))
        {
            Truncate(file, gap);
        }

        gap.Fill(file, entries);
    }

    /// <summary>Sets a gap and all later entries aside.</summary>
    public void Cut(LogGap gap)
    {
        List<SegmentFile> segments = SegmentFile.List(disk, StorageLayout.LogFolder);
        Segment tail = Copy(segments.First(each => each.First == gap.First), gap.Position, new SegmentHeader(group, gap.After, FirstWrite: 0));
        tail.Dispose();
        ReplacedFolder.Move(disk, tail.Path + StorageLayout.TemporarySuffix, Path.GetFileName(tail.Path));
        CommitMark.Clear(disk);
        SetAside(segments.Where(each => each.First > gap.First).Reverse());
        using IDiskFile file = disk.Open(StorageLayout.SegmentPath(gap.First));
        Truncate(file, gap);
        gap.Fill(file, []);
    }

    /// <summary>Starts the log after a committed entry, and keeps the later records.</summary>
    public void Rebase(LogReset start)
    {
        RaiseTerm(start.Link.Term);
        MembersFile.Replace(disk, start.Membership);
        disk.CreateFolder(StorageLayout.LogFolder);
        disk.SyncFolder("");
        var header = new SegmentHeader(group, start.Link, FirstWrite: 0, BeginsLog: true, start.Membership.Index);
        List<SegmentFile> segments = SegmentFile.List(disk, StorageLayout.LogFolder);
        SegmentFile? source = segments.FindLast(each => each.First.Previous <= start.Link.Index);
        if (source is null || !TryContinue(source, header, isOldest: source == segments[0]))
        {
            using Segment empty = Segment.Prepare(disk, header, SegmentHeader.Bytes);
            empty.Install(disk);
        }

        SetAside(segments.Where(each => each.First <= start.Link.Index));
    }

    private static void Truncate(IDiskFile file, LogGap gap) => file.Shrink(gap.IsHeaderCorrupt ? 0 : gap.Position);

    /// <summary>A vote that is older than the log counts as lost.</summary>
    private void RaiseTerm(Term term)
    {
        using var vote = VoteFile.Open(disk, isNew: false);
        vote.Save(vote.State.Term < term ? new HardState(term, null) : vote.State);
    }

    /// <summary>Copies the records after the new start. Returns whether the log then has a segment that starts there.</summary>
    private bool TryContinue(SegmentFile source, SegmentHeader header, bool isOldest)
    {
        LogLink start = header.Previous;
        SegmentHeader? own = source.ReadHeader(disk);
        if (isOldest && own?.Previous == start)
        {
            return true;
        }

        (LogLink link, long position) = source.First.Previous == start.Index
            ? (own?.Previous ?? start, SegmentHeader.Bytes)
            : FindRecordEnd(source, start.Index);

        // If the start is inside a gap, the copy begins after the gap, and the next repair fills the rest. If the log has another
        // entry at the start, its later records were never committed.
        if (link == start || (link.Index > start.Index && link.Index < source.Last))
        {
            using Segment copy = Copy(source, position, link == start ? header : new SegmentHeader(group, link, FirstWrite: 0));
            copy.Install(disk);
        }

        return link == start;
    }

    /// <summary>The first intact header at or after an entry; the default value if there is none.</summary>
    private (LogLink Link, long End) FindRecordEnd(SegmentFile source, LogIndex index)
    {
        using TolerantFile file = source.Open(disk);
        return source.Scan(file, group).FirstOrDefault(each => each.Header.Index >= index) is { } record ? (record.Link, record.End) : default;
    }

    private Segment Copy(SegmentFile source, long position, SegmentHeader header)
    {
        using TolerantFile file = source.Open(disk);
        long end = Math.Clamp(source.Scan(file, group).LastOrDefault()?.End ?? 0, position, Math.Max(position, file.Length));
        header = header with { FirstWrite = source.FindWrite(file, group, position, earlier: 0) };
        Segment copy = Segment.Prepare(disk, header, SegmentHeader.Bytes + end - position);
        try
        {
            var window = new FileWindow(file);
            for (long at = position; at < end && window.At(at, 1) is { IsEmpty: false } bytes; at += bytes.Length)
            {
                copy.File.Write([bytes[..(int)Math.Min(bytes.Length, end - at)]], SegmentHeader.Bytes + at - position);
            }

            copy.File.Sync();
            return copy;
        }
        catch
        {
            copy.Dispose();
            throw;
        }
    }

    private void SetAside(IEnumerable<SegmentFile> segments)
    {
        foreach (SegmentFile segment in segments)
        {
            ReplacedFolder.Move(disk, segment.Path);
        }
    }
}

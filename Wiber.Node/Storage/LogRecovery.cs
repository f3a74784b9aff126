using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Storage;

/// <summary>
/// Reads as much of a log at start as has to be known, and decides about everything that is not as it should be: what a crash can
/// leave behind is put in order, anything else is damage and refused. The rules, and why they are right, are in
/// docs/internals/storage-format.md.
/// </summary>
internal sealed class LogRecovery(IDisk disk, LogStoreOptions options, StoreFiles files, ulong diskNumber)
{
    private const ulong FirstWrite = 1;

    private readonly List<TermStart> _terms = [];
    private readonly List<PlacedMembership> _memberships = [];

    /// <summary>The log that is there, all of it on the disk. Segments that were not read yet are checked when they are.</summary>
    public LogView View { get; private set; } = null!;

    /// <summary>The last entry.</summary>
    public LogLink Last { get; private set; }

    /// <summary>The latest hybrid time of any entry.</summary>
    public ulong LatestHybridTime { get; private set; }

    /// <summary>The number for the next write.</summary>
    public ulong NextWrite { get; private set; }

    public IReadOnlyList<TermStart> Terms => _terms;

    /// <summary>The memberships that entries hold, in order.</summary>
    public IReadOnlyList<PlacedMembership> Memberships => _memberships;

    /// <summary>How many bytes of an unfinished write were cut off.</summary>
    public long TornBytes { get; private set; }

    /// <exception cref="StorageException">Damage; the message says where and what.</exception>
    public void Run(bool isNew)
    {
        List<LogIndex> firsts = ListSegments();
        if (firsts.Count == 0)
        {
            if (!isNew)
            {
                throw StorageException.Corrupt(
                    $"{disk.Root}/{StorageLayout.LogFolder}: corrupt: the log folder contains no segment files");
            }

            var header = new SegmentHeader(options.Group, LogLink.Start, FirstWrite);
            using Segment first = Segment.Prepare(disk, header, options.NextSegmentBytes());
            first.Install(disk);
            firsts.Add(first.First);
        }

        var segments = new List<Segment>(firsts.Count);
        try
        {
            int replaced = OpenAll(firsts, segments);
            Walk(segments);
            RemoveReplaced(firsts[..replaced]);
        }
        catch
        {
            segments.ForEach(segment => segment.Dispose());
            throw;
        }
    }

    /// <summary>
    /// Opens the segments of the log, which may begin anew in the middle: a crash came before what lay in front was removed.
    /// </summary>
    /// <returns>How many segments lie in front of the log.</returns>
    private int OpenAll(List<LogIndex> firsts, List<Segment> segments)
    {
        for (int i = firsts.Count - 1; i >= 0; i--)
        {
            var segment = Segment.Open(disk, firsts[i], options);
            segments.Insert(0, segment);
            if (segment.Header.BeginsLog)
            {
                return i;
            }
        }

        return 0;
    }

    private void RemoveReplaced(List<LogIndex> firsts)
    {
        if (firsts.Count > 0)
        {
            // A snapshot replaces segments only after their messages were fetched, but an interrupted repair has yet to fetch them.
            Action<string> remove = UncertainEnd.IsRecorded(disk) ? path => ReplacedFolder.Move(disk, path) : disk.Delete;
            firsts.ForEach(first => remove(StorageLayout.SegmentPath(first)));
            disk.SyncFolder(StorageLayout.LogFolder);
        }
    }

    private List<LogIndex> ListSegments()
    {
        var firsts = new List<LogIndex>();
        foreach (string name in disk.List(StorageLayout.LogFolder))
        {
            if (StorageLayout.TryReadSegmentName(name, out LogIndex first))
            {
                firsts.Add(first);
            }
            else if (name.EndsWith(StorageLayout.TemporarySuffix, StringComparison.Ordinal))
            {
                disk.Delete($"{StorageLayout.LogFolder}/{name}");
            }
        }

        // The names that are there may have been given just before a crash.
        disk.SyncFolder(StorageLayout.LogFolder);
        firsts.Sort();
        return firsts;
    }

    /// <summary>
    /// Reads the last segments, and of the others those that may hold something that has to be known: where a term begins, who is a
    /// member, the latest time. The rest is checked when it is read from.
    /// </summary>
    private void Walk(List<Segment> segments)
    {
        var found = new SegmentFindings[segments.Count];
        found[^1] = WalkLast(segments[^1], out SegmentWalk last);
        LatestHybridTime = found[^1].LatestHybridTime;
        for (int i = segments.Count - 2; i >= 0; i--)
        {
            // Of all sealed segments only the newest may not have been cut to its part of the log before a crash.
            bool isRead = i == segments.Count - 2 || LatestHybridTime == 0 || MayHoldNews(segments[i], segments[i + 1]);
            found[i] = isRead ? WalkSealed(segments[i], segments[i + 1]) : PutOff(segments[i], segments[i + 1]);
            LatestHybridTime = Math.Max(LatestHybridTime, found[i].LatestHybridTime);
        }

        foreach (SegmentFindings each in found)
        {
            bool isFirst = _terms.Count == 0 && each.Span.Last >= each.Span.First;
            if (isFirst && each.Terms.FirstOrDefault().FirstIndex != each.Span.First)
            {
                _terms.Add(new TermStart(each.Span.Segment.Header.Previous.Term, each.Span.First));
            }

            _terms.AddRange(each.Terms);
            _memberships.AddRange(each.Memberships);
        }

        View = new LogView([.. found[..^1].Select(each => each.Span)], found[^1].Span);
        MakeLastWriteDurable(segments[^1], last);
        if (TornBytes > 0 || last.EndsInsideWrite)
        {
            CutLastWrite(segments[^1], last);
        }
    }

    private void CutLastWrite(Segment segment, SegmentWalk walk)
    {
        // The commit mark and the later records were checked before, so only the state store can still prove a sync.
        var window = new FileWindow(segment.File);
        if (!TornWrite.HasUnwrittenSector(window, walk.Position) || options.ReadApplied() > Last.Index)
        {
            RecordUncertainEnd(segment, walk, window);
        }

        segment.Seal(walk.Position);
    }

    /// <summary>The write may have been acknowledged and then corrupted.</summary>
    private void RecordUncertainEnd(Segment segment, SegmentWalk walk, FileWindow window)
    {
        long usedEnd = walk.Position + TornBytes;
        ScannedRecord[] rest = [.. new RecordScan(window, options.Group) { End = usedEnd }.From(walk.Position, Last.Index.Next)];
        PlacedMembership? members = _memberships.Count > 0 ? _memberships[^1] : files.Members.At(View.PreviousIndex);
        if (options.RepairsFromPeers && members?.Membership.Members.Count > 1 && rest.Any(record => record.IsIntact))
        {
            throw Damage(segment, walk, "; the last write is torn or corrupt, and has intact records");
        }

        if (options.RepairsFromPeers || members is not null)
        {
            UncertainEnd.Record(
                disk,
                rest is [.., { Mark.IsLastOfWrite: true } final] && final.End >= usedEnd
                    ? LogEnd.Of(final.Link)
                    : LogEnd.OfTerm(files.Vote.State.Term));
        }
    }

    /// <summary>
    /// Terms never fall, so if the entries in front of a segment and at its end are of the same one, so are all between; and each
    /// header names the membership that was in force at its beginning.
    /// </summary>
    private static bool MayHoldNews(Segment segment, Segment next) =>
        segment.Header.Previous.Term != next.Header.Previous.Term
        || segment.Header.MembershipIndex == LogIndex.Zero
        || segment.Header.MembershipIndex != next.Header.MembershipIndex;

    private static SegmentFindings PutOff(Segment segment, Segment next)
    {
        (SegmentHeader header, string name) = (next.Header, next.FullName);
        segment.CheckLater(() =>
        {
            long end = WalkSealed(segment, header, name).Span.End;
            if (end != segment.Capacity)
            {
                throw StorageException.Corrupt(
                    $"{segment.FullName}: corrupt: the log segment has the wrong length: "
                    + $"its last entry (index {header.Previous.Index}) ends at byte {end}, "
                    + $"but the file is {segment.Capacity} bytes long");
            }
        });
        return new SegmentFindings { Span = new SegmentSpan(segment, header.Previous.Index, segment.Capacity) };
    }

    private static SegmentFindings WalkSealed(Segment segment, Segment next)
    {
        SegmentFindings found = WalkSealed(segment, next.Header, next.FullName);
        segment.Seal(found.Span.End);
        return found;
    }

    /// <summary>
    /// A segment was synced before the next one got its name, so nothing in it can be torn. It ends where the next one begins,
    /// even if records follow: those were truncated.
    /// </summary>
    private static SegmentFindings WalkSealed(Segment segment, SegmentHeader next, string nextName)
    {
        var found = new SegmentFindings();
        var walk = new SegmentWalk(segment.Header, new FileWindow(segment.File), segment.Positions);
        LogLink end = next.Previous;
        while (walk.Last.Index < end.Index)
        {
            if (!found.Step(walk))
            {
                throw Damage(segment, walk, $"; the log continues in {nextName} after entry {end.Index}");
            }
        }

        if (walk.Last != end || next.FirstWrite < walk.Write)
        {
            throw StorageException.Corrupt(
                $"{nextName}: corrupt: a log segment is missing or out of order between {segment.FullName} and this file "
                + $"(the earlier file ends with {walk.Last}, before disk write number {walk.Write}; "
                + $"this file starts after {end}, with disk write number {next.FirstWrite})");
        }

        found.Span = new SegmentSpan(segment, walk.Last.Index, walk.Position);
        return found;
    }

    private SegmentFindings WalkLast(Segment segment, out SegmentWalk walk)
    {
        long usedEnd = segment.File.FindUsedEnd();
        var found = new SegmentFindings();
        var window = new FileWindow(segment.File);
        walk = new SegmentWalk(segment.Header, window, segment.Positions);
        WalkOwn(segment, walk, found);
        if (walk.IsForeign)
        {
            throw Damage(segment, walk, "");
        }

        // A file system that says less than what was just read is not to be believed.
        usedEnd = usedEnd < walk.Position ? segment.File.Length : usedEnd;
        TailScan tail = TailScan.Run(
            window, walk.Position, usedEnd, segment.Header.Group, walk.Last.Index.Next, walk.Write);
        if (tail.LaterRecordPosition is { } later)
        {
            throw Damage(segment, walk, $"; this is not a torn write, because a record of a later write follows at byte {later}");
        }

        LogIndex synced = CommitMark.Read(disk, diskNumber);
        if (walk.Last.Index < synced)
        {
            throw Damage(segment, walk, $"; this is not a torn write, because entry {synced} was synced");
        }

        TornBytes = tail.UsedBytes;
        Last = walk.Last;
        NextWrite = walk.EndsInsideWrite ? walk.Write + 1 : walk.Write;
        found.Span = new SegmentSpan(segment, walk.Last.Index, walk.Position);
        return found;
    }

    /// <summary>No other segment vouches for the only one, so the commit mark must.</summary>
    private void WalkOwn(Segment segment, SegmentWalk walk, SegmentFindings found)
    {
        LogLink? mark = CommitMark.ReadLink(disk, diskNumber);
        LogLink? other = null;
        while (found.Step(walk))
        {
            other = walk.Last.Index == mark?.Index && walk.Last != mark ? walk.Last : other;
        }

        // An older copy of the mark can name an entry that a later leader has replaced.
        bool isStranger = segment.Header.Previous == LogLink.Start && found.Memberships.Count > 0
            && !found.Memberships.Any(each => each.Membership.Members.Any(member => member.Id.Disk == diskNumber));
        if (other is { } link && (isStranger || link.Term == mark?.Term))
        {
            throw new ForeignFolderException(
                $"{segment.FullName} is intact, but is not this node's: it has another entry {link.Index} than the node has written. "
                + "The node leaves the file unchanged; move it away, then start the node");
        }
    }

    /// <summary>
    /// What was read may be only in the system's cache, if the last process died between write and sync; and after a failed sync
    /// the cache may hold it as clean, so that another sync would do nothing. Writing the same bytes again makes the sync that
    /// follows mean what it says.
    /// </summary>
    private static void MakeLastWriteDurable(Segment segment, SegmentWalk walk)
    {
        long start = walk.LastWritePosition;
        if (walk.Position > start)
        {
            byte[] bytes = GC.AllocateUninitializedArray<byte>((int)(walk.Position - start));
            int read = segment.File.Read(bytes, start);
            Invariant.Require(read == bytes.Length);
            segment.File.Write([bytes], start);
        }

        segment.File.Sync();
    }

    private static StorageException Damage(Segment segment, SegmentWalk walk, string evidence) => StorageException.Corrupt(
        $"{segment.FullName}: corrupt at byte {walk.Position}: entry {walk.Last.Index.Next} was expected, but {walk.Fault}{evidence}");
}

/// <summary>What a node finds on its disk when it starts.</summary>
/// <param name="Disk">The number of this data folder, see <see cref="NodeId.Disk"/>.</param>
/// <param name="State">Term, vote, log, members and a snapshot under way.</param>
/// <param name="LatestHybridTime">The latest hybrid time of any entry: the node's clock must be ahead of it, even if the wall
/// clock went back meanwhile.</param>
public sealed record RecoveredLog(ulong Disk, PersistentState State, ulong LatestHybridTime);

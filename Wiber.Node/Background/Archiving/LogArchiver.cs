using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>Decides when the live messages of sealed segments move to the archive.</summary>
internal sealed class LogArchiver(ArchiverParts parts, RangeRewriter rewriter)
{
    /// <summary>A segment is archived without waiting if at most one part in this many is live.</summary>
    private const int NearlyDeadDivisor = 8;

    private readonly ArchiveBackoff _backoff = new(parts.Options.BackoffMs);

    // Both run several times a second, and a plan scans the partitions four times or more.
    private readonly ScanPacer _planPacer = new(ScanPacer.ObjectsPerSecond / 2);
    private readonly ScanPacer _urgencyPacer = new(ScanPacer.ObjectsPerSecond / 4);

    // When each unarchived end of the sealed log was first seen, oldest first.
    private readonly Queue<(LogIndex Last, long SeenMs)> _sealed = new();
    private LogIndex _lastSeen;
    private LogIndex _settled;

    /// <summary>The size of the sealed segments that are not archived.</summary>
    public long BacklogBytes => FindPending().Sum(segment => segment.Bytes);

    /// <summary>Whether more than half of that is dead, so that waiting would waste space.</summary>
    public bool IsMostlyDead
    {
        get
        {
            if (!_urgencyPacer.TrySkip())
            {
                _urgencyPacer.NoteScan(parts.Broker.PartitionCount);
                field = FindPending() is [_, ..] pending && Measure(pending) is var usage && usage.DeadBytes > usage.LiveBytes;
            }

            return field;
        }
    }

    /// <summary>Archives the oldest segments if they are due; returns whether it did.</summary>
    /// <param name="nowMs">A monotonic clock.</param>
    /// <param name="forcedBefore">Segments that begin before this entry are archived even if they could still wait.</param>
    public bool Run(long nowMs, LogIndex forcedBefore)
    {
        SegmentExtent[] pending = FindPending();
        if (pending.Length == 0)
        {
            return false;
        }

        NoteAges(pending[^1].Last, nowMs);
        LogIndex after = parts.Archive.View.Through;
        if (pending[0].First >= forcedBefore && _planPacer.TrySkip())
        {
            return false;
        }

        SpaceUsage usage = Measure(pending);
        SpacePurpose purpose = ArchiverParts.PurposeOf(usage);
        LogIndex through = FindEnd(pending, after, forcedBefore, purpose, isMostlyDead: usage.DeadBytes > usage.LiveBytes);
        _planPacer.NoteScan(through == after ? parts.Broker.PartitionCount : 0);
        if (through == after || !_backoff.IsDue(nowMs) || !_backoff.Note(rewriter.TryRewrite(after, through, purpose), nowMs))
        {
            return false;
        }

        parts.Logger.LogInformation("ARCHIVE -> archived the live messages of entries {First} to {Last}", after.Next, through);
        return true;
    }

    private SpaceUsage Measure(SegmentExtent[] pending) =>
        new(pending.Sum(segment => segment.Bytes), parts.Broker.CountLiveBytes(parts.Archive.View.Through, pending[^1].Last));

    private SegmentExtent[] FindPending()
    {
        LogIndex through = parts.Archive.View.Through;
        LogIndex applied = parts.Broker.AppliedIndex;
        return [.. parts.Log.Segments.SkipLast(1).Where(segment => segment.Last > through && segment.Last <= applied)];
    }

    private void NoteAges(LogIndex last, long nowMs)
    {
        if (last > _lastSeen)
        {
            _lastSeen = last;
            _sealed.Enqueue((last, nowMs));
        }

        while (_sealed.TryPeek(out (LogIndex Last, long SeenMs) oldest) && nowMs - oldest.SeenMs >= parts.Options.SettleMs)
        {
            _settled = _sealed.Dequeue().Last;
        }
    }

    private LogIndex FindEnd(SegmentExtent[] pending, LogIndex after, LogIndex forcedBefore, SpacePurpose purpose, bool isMostlyDead)
    {
        LogIndex dead = parts.Broker.FindDead();
        long stepBytes = Math.Min(parts.Options.StepBytes, parts.FileBytesMax);

        // While a backup or a follower holds archived segments in the log, archiving more would only store more data twice.
        long heldBytes = parts.Log.Segments.Where(segment => segment.Last <= after).Sum(segment => segment.Bytes);
        LogIndex settled = heldBytes > Math.Max(2 * stepBytes, parts.Checkpoint.Bytes) ? LogIndex.Zero : _settled;

        // Earlier copies occupy the archiver's space until their segments are deleted.
        long copiedBytes = heldBytes == 0 ? 0 : Math.Min(heldBytes, parts.Broker.CountLiveBytes(parts.Log.PreviousIndex, after));
        long writableBytes = Math.Max(0, parts.Space.Available(purpose) - copiedBytes);

        LogIndex end = after;
        long liveBytes = 0;
        foreach (SegmentExtent segment in pending)
        {
            long live = segment.Last <= dead ? 0 : Math.Min(segment.Bytes, parts.Broker.CountLiveBytes(end, segment.Last));
            bool isDue = live <= segment.Bytes / NearlyDeadDivisor
                || segment.Last <= settled
                || segment.First < forcedBefore
                || (isMostlyDead && liveBytes == 0);
            if (!isDue || liveBytes + live > (liveBytes == 0 ? writableBytes : Math.Min(writableBytes, stepBytes)))
            {
                break;
            }

            end = segment.Last;
            liveBytes += live;
        }

        return end;
    }
}

using Wiber.Client.Backups;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// Keeps a node's disk use proportional to its live messages. One thread calls <see cref="Run"/>; the other members are
/// thread-safe. The design is in docs/internals/archive.md.
/// </summary>
internal sealed class Archiver
{
    private readonly ArchiverParts _parts;
    private readonly RangeRewriter _rewriter;
    private readonly ArchiveRepair _repair;
    private readonly GapRepair _gaps;
    private readonly LogArchiver _log;
    private readonly LogRelease _release;
    private readonly ArchiveCleaner _cleaner;
    private readonly RetryLog _deletions;
    private (LogIndex At, ulong LastFileId) _reclaim;
    private ulong _wanted;

    public Archiver(ArchiverParts parts)
    {
        _rewriter = new RangeRewriter(parts);
        _parts = parts;
        _deletions = new RetryLog("deleting archive files", parts.Logger);
        _repair = new ArchiveRepair(parts, _rewriter);
        _gaps = new GapRepair(parts, _rewriter);
        _log = new LogArchiver(parts, _rewriter);
        _release = new LogRelease(parts);
        _cleaner = new ArchiveCleaner(parts, _rewriter);
        parts.Archive.RequireAudit();
    }

    /// <inheritdoc cref="LogRelease.Removable"/>
    public LogIndex Removable => LogIndex.Max(_release.Removable, LogIndex.Min(_parts.Archive.View.Through, Outlook.SupersededIndex));

    /// <inheritdoc cref="IBackgroundTask.KeepsFailing"/>
    public bool KeepsFailing => _release.KeepsFailing || _deletions.KeepsFailing;

    /// <inheritdoc cref="LogArchiver.BacklogBytes"/>
    public long BacklogBytes => _log.BacklogBytes;

    /// <summary>Whether a <see cref="Reclaim"/> is in progress.</summary>
    public bool IsReclaiming => _parts.Broker.ReclaimRequestedAt > _parts.Archive.View.Marks.ReclaimedAt;

    /// <inheritdoc cref="ArchiveRepair.CorruptOffsets"/>
    public IEnumerable<LostOffsets> CorruptOffsets => _repair.CorruptOffsets.Concat(_gaps.MissingOffsets);

    public SpaceOutlook Outlook { private get; set; } = new(SpaceShortage.None);

    /// <summary>The size of the largest segment or archive file.</summary>
    public long LargestFileBytes =>
        _parts.Log.Segments.Select(segment => segment.Bytes).Concat(_parts.Archive.View.Files.Select(file => file.Listed.Bytes)).Max();

    /// <summary>The waiting work; null if pauses would keep the disk low or leave the node without data.</summary>
    public ArchiveBacklog? Backlog => _parts.IsSpaceLow || !Status.IsComplete
        ? null
        : new ArchiveBacklog(BacklogBytes, IsReclaiming || _cleaner.IsMostlyDead || _log.IsMostlyDead);

    public ArchiveStatus Status
    {
        get
        {
            LogIndex wanted = FindWanted();
            return new ArchiveStatus(_parts.Archive.View, wanted, _cleaner.Usage)
            {
                WrittenBytes = _parts.Archive.WrittenBytes,
                PinnedBytes = _parts.Archive.PinnedBytes,
                FetchedBytes = _rewriter.FetchedBytes,
            };
        }
    }

    /// <summary>
    /// Whether the archive covers the log up to an entry. If not, the node starts to fetch the rest. A follower discards its log
    /// for a snapshot only after that, so until then it is an ordinary lagging follower, which cannot lead and is no healthy copy.
    /// </summary>
    public bool TryCover(LogIndex through)
    {
        Volatile.Write(ref _wanted, through.Value);
        return _parts.Archive.View.Through >= through;
    }

    /// <summary>Does at most one step of each kind of work; returns whether there may be more to do immediately.</summary>
    /// <param name="nowMs">A monotonic clock.</param>
    public bool Run(long nowMs)
    {
        bool hasWorked = _repair.DropStale(Outlook, nowMs) | _repair.CatchUp(FindWanted(), nowMs) | _repair.Repair(nowMs);
        bool ignoresPins = _parts.Archive.PinnedBytes > 0 && _parts.Space.Level >= SpaceLevel.Reserve;
        _deletions.Record(_parts.Archive.DeleteReplaced(ignoresPins), nowMs);
        if (!_parts.Broker.HasArchive)
        {
            return hasWorked;
        }

        // Dead space is measured by counting messages. In a fetched block, an omitted message whose deletion this node has not
        // applied yet would hide a dead one.
        bool isMeasurable = _parts.Broker.AppliedIndex >= _parts.Archive.View.Marks.OmittedAt;
        bool isReclaiming = StartReclaim();
        bool isSpaceLow = _parts.IsSpaceLow;
        hasWorked |= isMeasurable && _gaps.Run(nowMs);
        hasWorked |= _cleaner.Run(nowMs, isReclaiming ? _reclaim.LastFileId : 0);
        if (_parts.Archive.View.Through >= _parts.Log.PreviousIndex)
        {
            hasWorked |= _log.Run(nowMs, forcedBefore: isSpaceLow ? _parts.Broker.AppliedIndex.Next : _reclaim.At);
            _release.Run(nowMs, isForced: isSpaceLow || isReclaiming);
        }

        if (isReclaiming && isMeasurable && !hasWorked && IsReclaimed())
        {
            CompleteReclaim();
        }

        if (!hasWorked)
        {
            _repair.Scrub(nowMs);
        }

        return hasWorked;
    }

    /// <summary>The entry up to which the archive must reach: the start of this node's log, or of the leader's.</summary>
    private LogIndex FindWanted()
    {
        // A node that received the entries from another leader after all archives them itself.
        var wanted = new LogIndex(Volatile.Read(ref _wanted));
        return LogIndex.Max(
            wanted > _parts.Broker.AppliedIndex ? wanted : LogIndex.Zero,
            _parts.Broker.HasArchive ? _parts.Log.PreviousIndex : LogIndex.Zero);
    }

    /// <summary>Files that are written from now on omit everything that was dead at the request, so the work is finite.</summary>
    private bool StartReclaim()
    {
        LogIndex requestedAt = _parts.Broker.ReclaimRequestedAt;
        if (requestedAt > _reclaim.At)
        {
            _reclaim = (requestedAt, _parts.Archive.View.Files.Select(file => file.Listed.Id).DefaultIfEmpty().Max());
        }

        return _reclaim.At > _parts.Archive.View.Marks.ReclaimedAt;
    }

    /// <summary>Records the reclaim in the manifest, so that a restart does not repeat it.</summary>
    private void CompleteReclaim()
    {
        try
        {
            _parts.Archive.Update([], new ArchiveMarks(_reclaim.At, ReclaimedAt: _reclaim.At));
            _parts.Logger.LogInformation("ARCHIVE -> reclaimed all space that was dead at entry {Index}", _reclaim.At);
        }
        catch (DiskFullException)
        {
            // The next round retries.
        }
    }

    private bool IsReclaimed() =>
        _parts.Log.PreviousIndex >= _reclaim.At.Previous
        && _parts.Archive.PinnedBytes == 0
        && _cleaner.Usage.Files.All(each => each.File.Listed.Id > _reclaim.LastFileId || (each.Space.DeadBytes == 0 && !each.File.IsLost));
}

/// <summary>The state of a node's archive.</summary>
/// <param name="View">The files.</param>
/// <param name="Wanted">The entry up to which the archive must reach.</param>
/// <param name="Usage">The last measurement of live and dead bytes.</param>
internal sealed record ArchiveStatus(ArchiveView View, LogIndex Wanted, ArchiveUsage Usage)
{
    /// <summary>The last <see cref="Reclaim"/> that this node has completed; 0 if there was none.</summary>
    public LogIndex ReclaimedAt => View.Marks.ReclaimedAt;

    /// <inheritdoc cref="ArchiveStore.WrittenBytes"/>
    public long WrittenBytes { get; init; }

    /// <inheritdoc cref="ArchiveStore.PinnedBytes"/>
    public long PinnedBytes { get; init; }

    /// <inheritdoc cref="RangeRewriter.FetchedBytes"/>
    public long FetchedBytes { get; init; }

    /// <summary>Whether a whole range of the log is missing, and not just single blocks.</summary>
    public bool LacksRange => View.Through < Wanted || View.Files.Any(file => file.IsLost);

    /// <summary>Whether nothing is missing or known to be corrupt.</summary>
    public bool IsComplete => View.Through >= Wanted && View.IsIntact;
}

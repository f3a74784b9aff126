using Wiber.Client.Backups;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Background.Archiving;

/// <summary>Finds corrupt blocks, and fetches from other nodes what this node's archive lacks.</summary>
internal sealed class ArchiveRepair(ArchiverParts parts, RangeRewriter rewriter)
{
    /// <summary>Unless the cluster's messages have shrunk, files are fetched again at an average of at most 4 MB/s.</summary>
    private const int RefetchBytesPerMs = 4_000;

    private const long ScrubPauseMsMin = 10_000;

    private readonly ArchiveBackoff _catchUpBackoff = new(parts.Options.BackoffMs);
    private readonly ArchiveBackoff _repairBackoff = new(parts.Options.BackoffMs);
    private readonly ArchiveBackoff _staleBackoff = new(parts.Options.BackoffMs);
    private readonly Queue<ArchiveFile> _unverified = new();
    private readonly ReadRetries _fileReads = new();
    private readonly ReadRetries _checkpointReads = new();
    private long _rereadAtMs = long.MinValue;
    private long _checkpointRereadAtMs;
    private bool _isIncidentRecorded;
    private LogIndex _refetchedThrough;
    private SpaceOutlook _outlook = new(SpaceShortage.None);
    private long _refetchAtMs = long.MinValue;
    private long? _liveBytesAtRefetch;
    private int _nextSlot;
    private long _scrubAtMs = long.MinValue;
    private int _failures;

    /// <summary>The corrupt blocks that had live messages when the repair of their file last failed.</summary>
    private volatile BlockLocation[] _unrepaired = [];

    /// <summary>The live messages in corrupt blocks that this node has failed to repair. For any thread.</summary>
    public IEnumerable<LostOffsets> CorruptOffsets => _unrepaired.Select(FindLive).OfType<LostOffsets>();

    /// <summary>
    /// A node whose log waits for space cannot reach the entry that deleted its messages, so it replaces its files with other nodes'
    /// copies. Returns whether it tried one.
    /// </summary>
    public bool DropStale(SpaceOutlook outlook, long nowMs)
    {
        if (_outlook.Shortage == SpaceShortage.DiskTooSmall && outlook.Shortage != SpaceShortage.DiskTooSmall)
        {
            _refetchedThrough = LogIndex.Zero;
            _catchUpBackoff.Note(isSuccess: true, nowMs);
        }

        _outlook = outlook;
        if (outlook.Shortage != SpaceShortage.StaleMessages)
        {
            _staleBackoff.Note(isSuccess: true, nowMs);
        }
        else if (_staleBackoff.IsDue(nowMs))
        {
            if (RefetchNext(nowMs) || TryRefetchSegment())
            {
                return true;
            }

            RewindRefetch(nowMs);
            _staleBackoff.Note(isSuccess: false, nowMs);
        }

        return false;
    }

    /// <summary>Extends the archive by one file towards an entry that this node's log does not cover; returns whether it did.</summary>
    public bool CatchUp(LogIndex wanted, long nowMs)
    {
        LogIndex after = parts.Archive.View.Through;
        if (after >= wanted || !_catchUpBackoff.IsDue(nowMs))
        {
            return false;
        }

        if (parts.Space.Available(SpacePurpose.Replicate) < 2 * parts.Options.FileBytesMax && RefetchNext(nowMs))
        {
            return true;
        }

        LogIndex through = parts.Broker.FindDead() >= wanted ? wanted : FindFileEnd(after, wanted);
        if (!rewriter.TryRewrite(after, through, SpacePurpose.Replicate, isMissing: true) && !TryRefetchSegment())
        {
            RewindRefetch(nowMs);
            return _catchUpBackoff.Note(isSuccess: false, nowMs);
        }

        NoteFetched(after);
        parts.Logger.LogInformation("ARCHIVE -> caught up to entry {Through} of {Wanted}", parts.Archive.View.Through, wanted);
        return _catchUpBackoff.Note(isSuccess: true, nowMs);
    }

    /// <summary>Replaces one corrupt or lost file; returns whether it did.</summary>
    public bool Repair(long nowMs)
    {
        if (_unrepaired.Any(block => FindLive(block) is null))
        {
            // The obstacle was deleted or has expired, and backups should not wait for the backoff.
            _unrepaired = [.. _unrepaired.Where(block => FindLive(block) is not null)];
            _repairBackoff.Note(isSuccess: true, nowMs);
        }

        ReadAgain(nowMs);
        ArchiveFile[] corrupt =
            [.. parts.Archive.View.Files.Where(file => file.IsUnreadable ? _fileReads.AreExhausted : file.Corruption is not null)];
        _isIncidentRecorded &= corrupt.Length > 0;
        if (corrupt.Length == 0 || !_repairBackoff.IsDue(nowMs))
        {
            return false;
        }

        // A file that no node can supply must not block the others.
        ArchiveFile file = corrupt[_failures % corrupt.Length];
        parts.Logger.LogWarning("ARCHIVE -> {Corruption}; repairing it", file.Corruption);

        // A node that has not applied a file's entries can copy none of it, and does not know its partitions.
        bool isMissing = file.IsLost || parts.Broker.AppliedIndex < file.Listed.Through;
        SpacePurpose purpose = file.IsLost ? SpacePurpose.Replicate : SpacePurpose.Reclaim;
        bool isRepaired = _repairBackoff.Note(rewriter.TryRewrite(file.Listed.After, file.Listed.Through, purpose, isMissing), nowMs);
        _failures = isRepaired ? 0 : _failures + 1;
        if (isRepaired)
        {
            parts.Logger.LogInformation("ARCHIVE -> repaired {File}", file.FullName);

            // Fetching many lost files can take minutes.
            if (!_isIncidentRecorded)
            {
                parts.OnRepaired();
                _isIncidentRecorded = true;
            }
        }
        else
        {
            IEnumerable<BlockLocation> blocks = Enumerable.Range(0, file.Blocks.Length).Select(slot => new BlockLocation(file, slot))
                .Where(block => FindLive(block) is not null && !IsIntact(file, block.Slot, reopened: null));
            _unrepaired = [.. _unrepaired.Where(block => block.File != file), .. blocks];
        }

        return isRepaired;
    }

    /// <summary>Verifies the next few blocks, so that corruption is repaired while the other copies are still intact.</summary>
    public void Scrub(long nowMs)
    {
        ArchiveView view = parts.Archive.View;
        if (_unverified.Count == 0 && nowMs >= _scrubAtMs)
        {
            long intervalMs = ScrubPauseMsMin + ((view.Bytes + parts.Checkpoint.Bytes) * 1_000 / ScrubJob.BytesPerSecond);
            _scrubAtMs = nowMs + Math.Min(parts.Options.ScrubIntervalMs, intervalMs);
            view.Files.ToList().ForEach(_unverified.Enqueue);

            // Last, so that a locked checkpoint fails only this round.
            ScrubCheckpoint(nowMs);
        }
        else if (_checkpointReads is { IsFailing: true, AreExhausted: false } && nowMs >= _checkpointRereadAtMs)
        {
            ScrubCheckpoint(nowMs);
        }

        for (long bytes = 0; _unverified.TryPeek(out ArchiveFile? file);)
        {
            bool isCurrent = view.Files.ElementAtOrDefault(view.CountBefore(file.Listed.Through)) == file;
            using IDiskFile? reopened = isCurrent ? parts.Archive.TryReopen(file) : null;
            if (isCurrent && _nextSlot == 0)
            {
                file.VerifyIndex(reopened);
            }

            while (isCurrent && _nextSlot < file.Blocks.Length && IsIntact(file, _nextSlot, reopened))
            {
                parts.Broker.Audit(new BlockLocation(file, _nextSlot));
                bytes += file.Blocks[_nextSlot++].StoredBytes;
                if (bytes >= parts.Options.ScrubBytes)
                {
                    return;
                }
            }

            _unverified.Dequeue();
            _nextSlot = 0;
        }
    }

    private void ReadAgain(long nowMs)
    {
        if (nowMs < _rereadAtMs)
        {
            return;
        }

        _rereadAtMs = nowMs + ReadRetries.IntervalMs;
        ArchiveFile[] failed = [.. parts.Archive.View.Files.Where(file => file.IsUnreadable && !parts.Archive.TryReadAgain(file))];
        if (failed.Length > 0 && !_fileReads.IsFailing)
        {
            parts.Logger.LogWarning("ARCHIVE -> {Error}; retrying", failed[0].Corruption);
        }

        _fileReads.Record(isRead: failed.Length == 0);
    }

    private void ScrubCheckpoint(long nowMs)
    {
        _checkpointRereadAtMs = nowMs + ReadRetries.IntervalMs;
        try
        {
            if (parts.Checkpoint.DeleteIfCorrupt())
            {
                parts.Logger.LogWarning("ARCHIVE -> the checkpoint of the state store is corrupt or missing; writing a new one");
                parts.OnRepaired();
            }

            _checkpointReads.Record(isRead: true);
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            bool wasExhausted = _checkpointReads.AreExhausted;
            _checkpointReads.Record(isRead: false);
            if (_checkpointReads.AreExhausted)
            {
                parts.Logger.LogWarning("ARCHIVE -> {Error}; writing a new checkpoint", exception.Message);
                parts.Checkpoint.Invalidate();

                // A long outage counts once.
                if (!wasExhausted)
                {
                    parts.OnRepaired();
                }
            }
        }
    }

    /// <summary>
    /// A node that was away does not know what retention has removed since, and may lack the space for both its old messages and the
    /// new ones. It frees the dead ones by replacing its files, oldest first. Returns whether there was a file left to try.
    /// </summary>
    private bool RefetchNext(long nowMs)
    {
        _liveBytesAtRefetch = _refetchedThrough == LogIndex.Zero ? _outlook.LiveBytes : _liveBytesAtRefetch ?? _outlook.LiveBytes;
        ArchiveView view = parts.Archive.View;
        if (view.Files.ElementAtOrDefault(view.CountBefore(_refetchedThrough.Next)) is not { } file)
        {
            _refetchedThrough = view.Through;
            return false;
        }

        long writtenBefore = parts.Archive.WrittenBytes;
        rewriter.TryRefetch(file.Listed.After, file.Listed.Through);
        _refetchAtMs = Math.Max(_refetchAtMs, nowMs) + ((parts.Archive.WrittenBytes - writtenBefore) / RefetchBytesPerMs);
        _refetchedThrough = file.Listed.Through;
        return true;
    }

    /// <summary>The other nodes may have deleted more by the next pass, but each pass makes them read the whole archive.</summary>
    private void RewindRefetch(long nowMs)
    {
        if (_outlook.Shortage != SpaceShortage.DiskTooSmall && (nowMs >= _refetchAtMs || _outlook.LiveBytes < _liveBytesAtRefetch))
        {
            (_refetchedThrough, _refetchAtMs) = (LogIndex.Zero, nowMs);
        }
    }

    /// <summary>The current pass need not replace a file that was just fetched.</summary>
    private void NoteFetched(LogIndex after) =>
        _refetchedThrough = _refetchedThrough >= after ? parts.Archive.View.Through : _refetchedThrough;

    /// <summary>Archives the next segment from another node, because a local copy would include the stale messages.</summary>
    private bool TryRefetchSegment()
    {
        LogIndex after = parts.Archive.View.Through;
        LogIndex through = parts.Log.Segments.SkipLast(1).Select(segment => segment.Last).FirstOrDefault(last => last > after);
        LogIndex last = LogIndex.Max(parts.Broker.HasArchive ? parts.Broker.AppliedIndex : LogIndex.Zero, _outlook.SupersededIndex);
        bool isFetched = after >= parts.Log.PreviousIndex && through > after && through <= last && rewriter.TryRefetch(after, through);
        NoteFetched(after);
        return isFetched;
    }

    private LostOffsets? FindLive(BlockLocation location) =>
        parts.Archive.View.Files.Contains(location.File) ? parts.Broker.FindLive(location.Block) : null;

    private static bool IsIntact(ArchiveFile file, int slot, IDiskFile? reopened)
    {
        try
        {
            file.Verify(slot, reopened);
            return true;
        }
        catch (ArchiveCorruptException)
        {
            // The file has recorded it for Repair.
            return false;
        }
    }

    /// <summary>Asks for no partition, only for where the other node's file ends. Each file is a point from which to resume.</summary>
    private LogIndex FindFileEnd(LogIndex after, LogIndex wanted)
    {
        var request = new CopyRequest(after, wanted) { From = new CopyPosition(ArchivedPartition.Last.Next, LogIndex.Zero) };
        return parts.Fetch(request)?.FileEnd is { } end && end > after && end < wanted ? end : wanted;
    }
}

/// <summary>What a node that is short of space needs to know in order to catch up.</summary>
/// <param name="Shortage">Why it lacks the space.</param>
/// <param name="LiveBytes">See <see cref="DiskQuorum.LiveBytes"/>.</param>
/// <param name="SupersededIndex">See <see cref="RaftCore.SupersededIndex"/>.</param>
internal sealed record SpaceOutlook(SpaceShortage Shortage, long? LiveBytes = null, LogIndex SupersededIndex = default);

/// <summary>Why a node lacks the space to catch up.</summary>
internal enum SpaceShortage
{
    /// <summary>No shortage is known.</summary>
    None,

    /// <summary>The cluster's messages would fit, but the node stores messages that the others have removed.</summary>
    StaleMessages,

    /// <summary>The cluster's messages do not fit, so fetching the archive again would only load the other nodes.</summary>
    DiskTooSmall,
}

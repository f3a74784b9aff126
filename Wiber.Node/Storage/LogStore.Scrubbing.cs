using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Storage;

// Verifies the files by name, as the next start would find them. Only a suspicion takes the writer's lock. For one thread.
internal sealed partial class LogStore
{
    private LogIndex _scrubbed;

    /// <summary>Rewrites <c>vote</c> or <c>members</c> if it differs from the saved state; returns whether it did.</summary>
    public bool RepairSlots(string path)
    {
        DoubleSlotFile slots = path == StorageLayout.Vote ? _files.Vote.Slots : _files.Members.Slots;
        if (slots.IsIntact(_disk, path))
        {
            return false;
        }

        lock (_writer)
        {
            ThrowIfFailed();
            if (slots.IsIntact(_disk, path))
            {
                return false;
            }

            Rewrite(() => slots.Repair(_disk, path));
            return true;
        }
    }

    /// <summary>Rewrites <c>committed</c> if it lags. That is not a sign of a faulty disk, because the file is not synced.</summary>
    public void RefreshCommitMark()
    {
        if (_commitMark.Reaches(LastIndex))
        {
            return;
        }

        lock (_writer)
        {
            ThrowIfFailed();
            Rewrite(() => _commitMark.Restore(_log.Last, _memberships.Current.Membership));
        }
    }

    /// <summary>Checks that all segments exist, and verifies about this many bytes. Returns the paths that it has restored.</summary>
    /// <remarks>A corrupt record is left to <see cref="FindGap"/>.</remarks>
    public List<string> Scrub(int bytes)
    {
        LogView view = _log.View;
        HashSet<string> found = [.. _disk.List(StorageLayout.LogFolder).Select(name => $"{StorageLayout.LogFolder}/{name}")];
        List<string> restored = [.. view.Segments.Where(each => !found.Contains(each.Path) && TryRestore(each)).Select(each => each.Path)];
        _scrubbed = _scrubbed < view.LastIndex ? _scrubbed : LogIndex.Zero;
        foreach (SegmentSpan span in view.Spans.Where(span => span.Last > _scrubbed).TakeWhile(_ => bytes > 0))
        {
            // Until its first check, a segment has no position table.
            if (!span.Segment.IsChecked)
            {
                continue;
            }

            var range = SegmentRange.After(span, _scrubbed, bytes);
            if (!IsIntactAtPath(span.Segment, [range]) && TryRestore(span.Segment))
            {
                restored.Add(span.Segment.Path);
            }

            (_scrubbed, bytes) = (range.Last, bytes - range.Bytes);
        }

        return restored;
    }

    private void Rewrite(Action write)
    {
        try
        {
            write();
        }
        catch (StorageException exception) when (exception is not (DiskFullException or FileAccessException))
        {
            _failure = exception;
            throw;
        }
    }

    private bool IsIntactAtPath(Segment segment, IEnumerable<SegmentRange> ranges)
    {
        try
        {
            using IDiskFile file = _disk.Open(segment.Path);
            return file.Length <= segment.Capacity && ranges.All(range => range.FindCorruption(file) is null);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            return false;
        }
    }

    /// <summary>The open file outlives its deletion, and may be the only copy. Returns false if the writer caused the suspicion.</summary>
    private bool TryRestore(Segment segment)
    {
        lock (_writer)
        {
            ThrowIfFailed();
            SegmentSpan span = _log.View.Spans.FirstOrDefault(each => each.Segment == segment);
            if (span.Segment is null || _suspects.ContainsKey(segment))
            {
                return false;
            }

            segment.Check();
            if (IsIntactAtPath(segment, SegmentRange.All(span)))
            {
                return false;
            }

            var open = new TolerantFile(segment.File);
            if (SegmentRange.All(span).Any(range => range.FindCorruption(open) is not null) || open.HasFailed)
            {
                Suspect(segment);
                return false;
            }

            using IDisposable reservation = _options.Space.Reserve(SpacePurpose.Replicate, segment.Capacity);
            ForeignFiles.Keep(_disk, segment);
            Rewrite(() => segment.Restore(_disk));
            return true;
        }
    }
}

using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

// A compacted partition records which offsets are left, and not which were removed. The design is in docs/internals/archive.md.
internal sealed partial class PartitionState
{
    /// <summary>Without a newly sealed segment, a compaction must free at least this much.</summary>
    private const long SupersededBytesMin = 1024 * 1024;

    /// <summary>Each conflict leaves a row until a compaction prunes the index, and conflicts alone add nothing else to compact.</summary>
    private const int ConflictsPerCompaction = 4096;

    private volatile LiveOffsets? _live;

    // Only a hint for planning, so it is not stored.
    private long _conflicts;

    /// <summary>Whether compaction is or was enabled.</summary>
    public bool IsCompacted => _live is not null;

    /// <summary>Records the latest message of a key, and the one that it supersedes.</summary>
    public void AddLatest(KeyPlace message, KeyPlace? previous, BrokerChanges changes)
    {
        lock (_gate)
        {
            if (previous is { } old && SupersedeLive(old) is { } block)
            {
                changes.Compaction.Note(Topic, Partition, block);
            }

            changes.Compaction.Note(Topic, Partition, _live!.Add(message));
        }
    }

    public void NoteConflict()
    {
        lock (_gate)
        {
            _conflicts++;
        }
    }

    public bool IsLatest(long offset)
    {
        lock (_gate)
        {
            return _live!.IsLatest(offset);
        }
    }

    /// <summary>
    /// Whether the id of a message still counts. It outlives a superseded message for as long as a tombstone would, so that a
    /// late retry does not overwrite the newer value. An id of a transaction counts from its commit.
    /// </summary>
    public bool RemembersId(long offset)
    {
        lock (_gate)
        {
            return offset >= _row.FirstOffset
                && !IsUncommitted(offset)
                && (_row.Compaction is not { } progress || offset >= progress.ExpiredBefore || _live!.IsVisible(offset));
        }
    }

    /// <summary>The bytes that a compaction would leave now. The topic's owner chooses the lag, but not when compaction runs.</summary>
    public long MeasureCompacted(CompactionConfig config, Func<Timestamp> now, ref long visited)
    {
        long lagging = config.LagMs == 0 ? long.MaxValue : FindFirstUnexpired(new Timestamp(now().Us - (config.LagMs * 1_000)));
        lock (_gate)
        {
            long bytes = KeptBytes - (_live?.SupersededBytes ?? 0);
            if (_live is { SupersededBytes: > 0 } live && lagging < _row.EndOffset)
            {
                visited += (_row.EndOffset - lagging) / LiveBlock.Offsets;
                bytes += live.Measure(lagging, _row.EndOffset).SupersededBytes;
            }

            return bytes;
        }
    }

    /// <summary>The first offset that is too young to be compacted, or undecided.</summary>
    public long FindCompactable(CompactionConfig config, Func<long, Timestamp> findExpired) =>
        config.LagMs == 0 ? StableOffset : Math.Min(StableOffset, FindFirstUnexpired(findExpired(config.LagMs)));

    /// <summary>
    /// Returns null unless more messages were sealed or have reached the maximum lag, most bytes are superseded, tombstones
    /// have expired, or many conditions have failed.
    /// </summary>
    public CompactionStep? PlanCompaction(
        CompactionConfig config, long? lagMsMax, Func<long, Timestamp> findExpired, LogIndex sealedThrough)
    {
        lock (_gate)
        {
            if (_row.Compaction is not { } progress)
            {
                return null;
            }

            long overdue = lagMsMax is { } lagMs ? FindFirstUnexpired(findExpired(lagMs)) : 0;
            long before = Math.Min(
                Math.Max(Math.Max(progress.CompactedBefore, overdue), FindFirstOffsetAfter(sealedThrough)),
                FindCompactable(config, findExpired));
            long expireBefore =
                new Timestamp(progress.ExpiringSinceUs) <= findExpired(config.TombstoneRetentionMs) ? progress.ExpiringBefore : 0;
            long worthBytes = Math.Max(SupersededBytesMin, _live!.Bytes / 2);
            bool isDue = before > progress.CompactedBefore
                || expireBefore > progress.ExpiredBefore
                || _conflicts >= ConflictsPerCompaction
                || (_live.SupersededBytes >= worthBytes && _live.Measure(0, before).SupersededBytes >= worthBytes);
            return isDue ? new CompactionStep(Topic, Partition, before, expireBefore) : null;
        }
    }

    /// <summary>Applies a <see cref="CompactionStep"/> at a time, and returns the number of removed messages.</summary>
    public long Compact(long compactBefore, long expireBefore, long nowUs, BrokerChanges changes)
    {
        changes.Note(this);
        lock (_gate)
        {
            CompactionProgress progress = _row.Compaction!.Value;
            compactBefore = Math.Min(compactBefore, Stable);
            expireBefore = Math.Min(expireBefore, progress.ExpiringBefore);
            long removed = RemoveLive(0, compactBefore, static block => block.Superseded, changes);
            progress = progress with { CompactedBefore = Math.Max(progress.CompactedBefore, compactBefore) };
            if (expireBefore > progress.ExpiredBefore)
            {
                // Also what a later tombstone superseded: a tombstone never goes before an older value of its key.
                removed += RemoveLive(0, expireBefore, static block => block.Tombstones | block.Superseded, changes);
                progress = progress with { ExpiredBefore = expireBefore };
                changes.NoteTrim(this);
                RemoveAbortedBefore(expireBefore, changes.Transactions);
            }

            // The last message stays even if it is a tombstone, or Kafka consumers would never reach the end offset.
            long expiring = Math.Min(progress.CompactedBefore, _row.EndOffset - 1);
            if (progress.ExpiringBefore == progress.ExpiredBefore && expiring > progress.ExpiredBefore)
            {
                progress = progress with { ExpiringBefore = expiring, ExpiringSinceUs = nowUs };
            }

            _row = _row with { Compaction = progress };
            PruneIndex(changes);
            _conflicts = 0;
            return removed;
        }
    }

    internal void Restore(LiveBlock block) => _live!.Restore(block);

    private long RemoveLive(long from, long to, Func<LiveBlock, ulong> select, BrokerChanges changes) =>
        _live!.Remove(from, to, select, changes.Compaction.BeginRemoval(Topic, Partition));

    /// <summary>Joins adjacent empty spans of the offset index, and drops what is recorded about their entries.</summary>
    private void PruneIndex(BrokerChanges changes)
    {
        List<(LogIndex First, LogIndex End, bool HadItems)> spans = _index.JoinSpans(IsEmptySpan);
        HashSet<LogIndex> hadSkipped = _skipped.RemoveSpans(spans.Select(span => (span.First, span.End)));
        foreach ((LogIndex first, LogIndex end, bool _) in spans.Where(span => span.HadItems || hadSkipped.Contains(span.First)))
        {
            changes.Compaction.Add(new EmptySpanRow(Topic, Partition, first, end));
        }
    }

    private bool IsEmptySpan(OffsetIndexItem start, OffsetIndexItem end) =>
        end.BaseOffset <= PlainFrom && (_live!.FindNext(start.BaseOffset) ?? long.MaxValue) >= end.BaseOffset;

    /// <summary>
    /// If an entry is in a span without a visible message, the offset after that span. The span's offsets cannot be counted after
    /// <see cref="PruneIndex"/>, so a scan treats its entries as if they had stored nothing, at that offset.
    /// </summary>
    private long? FindEmptySpanEnd(LogIndex entry) =>
        _live is not null && _index.FindAtOrBefore(entry) is { } start && _index.FindBehind(entry) is { } end
            && IsEmptySpan(start, end)
            ? end.BaseOffset
            : null;

    /// <summary>The first offset at or after one that was not removed; at or past the end if there is none.</summary>
    private long SkipRemoved(long offset) =>
        offset >= PlainFrom ? SkipHoles(offset)
        : _live!.FindNext(offset) is { } next ? Math.Max(offset, Math.Min(next, _row.EndOffset))
        : PlainFrom < _row.EndOffset ? SkipHoles(PlainFrom)
        : Math.Max(offset, _row.EndOffset);

    private long FindLastMessages(long count) =>
        _live is not null && CountPlain(_row.FirstOffset, Stable) is var plain && plain < count
            ? _live.FindLastMessages(count - plain + _live.Measure(Stable, _row.EndOffset).Count)
            : _undecided is null && _aborted is null ? _holes.CountBack(_row.EndOffset, count) : CountBackFromStable(count);
}

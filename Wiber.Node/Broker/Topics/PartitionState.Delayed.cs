using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

// Any number of delayed messages can be delivered while an earlier one waits, and a hole for each would be unbounded state. With
// an archive, their partition is therefore compacted without keys: it records only the offsets that still wait.
internal sealed partial class PartitionState
{
    /// <summary>The offset index of delayed messages is pruned once per this many offsets; replicated.</summary>
    private const int OffsetsPerPrune = 4_096;

    /// <summary>Whether the key index is complete, so that a message supersedes the previous one with its key.</summary>
    public bool HasKeyIndex => IsCompacted && !HoldsDelayed && _row.Unindexed is null;

    private bool HoldsDelayed => TopicName == PlannedDelivery.WaitingTopic;

    /// <summary>The first offset at or after one that was not deleted, or the end.</summary>
    public long SkipDeleted(long offset)
    {
        lock (_gate)
        {
            return SkipRemoved(offset);
        }
    }

    /// <summary>
    /// In a partition of delayed messages, replaces the holes with live offsets once the cluster has compaction. Stored holes are
    /// ignored from then on.
    /// </summary>
    public void CompactIfDelayed(IPartitionContext state)
    {
        if (!HoldsDelayed || IsCompacted || !state.Has(ClusterFeature.Compaction))
        {
            return;
        }

        state.Changes.Note(this);
        lock (_gate)
        {
            long averageBytes = KeptBytes / Math.Max(1, _row.EndOffset - _row.FirstOffset);
            _row = _row with { Compaction = default(CompactionProgress) };
            _live = new LiveOffsets();
            for (long offset = _holes.SkipFrom(_row.FirstOffset); offset < _row.EndOffset; offset = _holes.SkipFrom(offset + 1))
            {
                AddWaiting(offset, averageBytes, state.Changes);
            }

            state.Topics.HoleCount -= _holes.RemoveBefore(_row.EndOffset);
        }
    }

    /// <summary>
    /// Records the live offsets of an entry of delayed messages. The caller holds the lock, and moves the end next.
    /// </summary>
    private void AddIfDelayed(LogEntry entry, int storedCount, IPartitionContext state)
    {
        CompactIfDelayed(state);
        if (!IsCompacted || !HoldsDelayed)
        {
            return;
        }

        long end = _row.EndOffset + storedCount;
        if (_row.EndOffset / OffsetsPerPrune != end / OffsetsPerPrune)
        {
            PruneIndex(state.Changes);
        }

        for (long offset = _row.EndOffset; offset < end; offset++)
        {
            AddWaiting(offset, entry.Record.Length / storedCount, state.Changes);
        }
    }

    /// <summary>A size of 0 would mark a tombstone.</summary>
    private void AddWaiting(long offset, long bytes, BrokerChanges changes) =>
        AddLatest(new KeyPlace(Partition, offset, (int)Math.Max(bytes, 1)), previous: null, changes);
}

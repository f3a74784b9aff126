using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Removes old messages from the partitions. For the applying thread.</summary>
internal sealed class TrimApplier(AppliedState state)
{
    public ApplyOutcome Apply(LogEntry entry, TrimLog trim)
    {
        // A trim that was planned before the version was raised relies on index items that are no longer created.
        if (state.Has(ClusterFeature.Archive) || trim.LastRemoved <= state.Trim.LastRemoved || trim.LastRemoved >= entry.Index)
        {
            return ApplyOutcome.Advanced(entry);
        }

        Dictionary<(int Topic, int Partition), PartitionCut> cuts =
            trim.Cuts.ToDictionary(cut => (cut.Topic, cut.Partition));
        long removedCount = 0;
        foreach (PartitionState partition in state.Topics.ToArray().SelectMany(topic => topic.Partitions))
        {
            bool isCut = cuts.TryGetValue((partition.Topic, partition.Partition), out PartitionCut cut);
            removedCount += Count(partition.Trim(trim.LastRemoved, isCut ? cut : null, state.Changes));
        }

        state.Trim = new LogTrim(trim.LastRemoved, entry.Index);
        return ApplyOutcome.Trimmed(entry, removedCount);
    }

    public ApplyOutcome Apply(LogEntry entry, TrimPartitions trim)
    {
        long removedCount = 0;
        ulong groupDigest = 0;
        ILookup<int, PartitionBeginning> beginnings = trim.Beginnings.ToLookup(each => each.Topic);
        TopicState[] topics =
        [
            .. beginnings.Select(each => state.Topics.Find(each.Key)).OfType<TopicState>()
                .Where(topic => topic.Config.DeletesFinished ? !trim.IsForLimits : !trim.KeepsUnfinished),
        ];
        Dictionary<int, long[]>? finished = trim.KeepsUnfinished ? state.Groups.FindFinished(topics) : null;
        Dictionary<int, long[]>? scanned = trim.KeepsUnfinished ? state.Groups.FindScanned(topics) : null;
        foreach (TopicState topic in topics)
        {
            (PartitionState Partition, long FirstOffset)[] cuts =
            [
                .. from each in beginnings[topic.Number]
                   where each.Partition < topic.Partitions.Count
                   let partition = topic.Partitions[each.Partition]
                   let first = Math.Min(each.FirstOffset, finished?[topic.Number][each.Partition] ?? partition.StableOffset)
                   let kept = trim.IsForLimits ? state.Jobs.FindKeptRecords(partition)?.First : null
                   where Math.Min(first, kept ?? first) > partition.Bounds.FirstOffset
                   select (partition, Math.Min(first, kept ?? first)),
            ];
            if (finished is null && state.Has(ClusterFeature.GroupRetention))
            {
                groupDigest = unchecked(groupDigest + state.Groups.Expire(topic, cuts, entry, state.Changes.Groups));
            }

            removedCount += cuts.Sum(cut => Count(cut.Partition.TrimTo(cut.FirstOffset, state.Changes)));
            foreach (PartitionBeginning each in beginnings[topic.Number].Where(each => each.Partition < topic.Partitions.Count))
            {
                PartitionState partition = topic.Partitions[each.Partition];
                Thin(partition, Math.Min(each.FirstOffset, scanned?[topic.Number][each.Partition] ?? partition.StableOffset), trim);
            }
        }

        return ApplyOutcome.OfCommand(entry, ApplyStatus.Trimmed, "", removedCount: removedCount, groupDigest: groupDigest);
    }

    /// <summary>Continues a trim past the messages and records that jobs keep.</summary>
    private void Thin(PartitionState partition, long to, TrimPartitions trim)
    {
        if (trim.KeepsUnfinished && partition.CanAdvanceFront(to))
        {
            partition.AdvanceFront(state.Jobs.ListKeptJobs(partition, to), state);
        }
        else if (trim.IsForLimits && state.Jobs.FindKeptRecords(partition) is var (_, front) && front < to && partition.HasKeyIndex)
        {
            partition.Thin(state.JobEngine.AdvanceRecordFront(partition, front, to), state.Changes);
        }
    }

    private long Count(RemovedMessages removed)
    {
        state.Topics.HoleCount -= removed.HoleCount;
        return removed.Count;
    }
}

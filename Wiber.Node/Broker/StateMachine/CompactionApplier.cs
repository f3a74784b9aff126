using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>Applies the commands of compacted topics. For the applying thread.</summary>
internal sealed class CompactionApplier(AppliedState state)
{
    public ApplyOutcome Apply(LogEntry entry, CompactPartitions command)
    {
        long removedCount = 0;
        foreach (CompactionStep step in command.Steps)
        {
            if (state.Topics.Find(step.Topic)?.FindPartition(step.Partition) is { HasKeyIndex: true } partition)
            {
                removedCount += partition.Compact(step.CompactBefore, step.ExpireBefore, entry.Header.TimestampUs, state.Changes);
            }
        }

        EndRemovedJobs(command.Steps.Select(step => step.Topic), entry);
        return ApplyOutcome.Trimmed(entry, removedCount);
    }

    public ApplyOutcome Apply(LogEntry entry, IndexKeys command)
    {
        if (state.Topics.Find(command.Topic) is { Config.Compaction: not null } topic
            && topic.FindPartition(command.Partition) is { } partition
            && partition.IsNextChunk(command))
        {
            partition.IndexChunk(command, state);
        }

        return ApplyOutcome.Advanced(entry);
    }

    /// <summary>Removes the superseded messages that <see cref="CompactionPlanner.PlanReclaim"/> does not cover.</summary>
    public void CompactAll(LogEntry entry)
    {
        long nowUs = entry.Header.TimestampUs;
        foreach ((PartitionState partition, CompactionConfig config) in CompactionPlanner.FindCompacted(state.Topics)
            .Where(each => each.Config.LagMs == 0 || !state.Has(ClusterFeature.TimeGaps)))
        {
            partition.Compact(partition.FindCompactable(config, ageMs => new Timestamp(nowUs - (ageMs * 1000))), 0, nowUs, state.Changes);
        }

        EndRemovedJobs(CompactionPlanner.FindCompacted(state.Topics).Select(each => each.Partition.Topic), entry);
    }

    private void EndRemovedJobs(IEnumerable<int> topics, LogEntry entry)
    {
        foreach (int topic in topics.Distinct().Order())
        {
            state.JobEngine.OnRemoved(topic, deleted: null, entry, state.Changes.Groups);
        }
    }
}

using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;

namespace Wiber.Node.Background.Retention;

/// <summary>On the leader, trims the topics that have <see cref="Broker.Model.TopicConfig.DeletesFinished"/>.</summary>
internal sealed class FinishedRetentionJob(RetentionParts parts) : IBackgroundTask
{
    /// <summary>A removed message's id is forgotten, so a trim waits for the retries of producers, even after a failover.</summary>
    private const int GraceMs = 5_000;

    private PartitionBeginning[] _planned = [];
    private long _dueMs;

    public string Name => "finished_retention";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            _planned = [];
        }
        else if (nowMs >= _dueMs)
        {
            // Only what is still due goes, because a retention limit may have been raised meanwhile.
            PartitionBeginning[] due = parts.Broker.PlanFinished(parts.Ages.FindExpired, parts.IsDiskFull() ? 0 : parts.FinishedAgeMs);
            PartitionBeginning[] waited =
            [
                .. from now in due
                   join then in _planned on (now.Topic, now.Partition) equals (then.Topic, then.Partition)
                   where parts.IsTopicConfirmed(now.Topic)
                   select now.FirstOffset < then.FirstOffset ? now : then,
            ];
            (_planned, _dueMs) = (due, nowMs + GraceMs);
            foreach (PartitionBeginning[] chunk in waited.Chunk(BrokerLimits.PartitionsPerTrim))
            {
                yield return ProposalBatch.Of(new TrimPartitions(chunk) { KeepsUnfinished = true });
            }
        }
    }
}

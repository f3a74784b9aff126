using Wiber.Node.Broker;

namespace Wiber.Node.Background.Retention;

/// <summary>Enforces the retention of each topic. The leader decides, so partitions begin at the same offset on every node.</summary>
internal sealed class TopicRetentionJob(RetentionParts parts) : IBackgroundTask
{
    public string Name => "topic_retention";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        for (int left = BrokerLimits.PartitionsMax;
            left > 0 && parts.IsLeader && parts.KeepConfirmed(parts.Broker.PlanRetention(parts.Ages.FindExpired)) is { } trim;
            left -= BrokerLimits.PartitionsPerTrim)
        {
            var batch = ProposalBatch.Of(trim);
            yield return batch;
            if (!batch.IsApplied || trim.Beginnings.Count < BrokerLimits.PartitionsPerTrim)
            {
                yield break;
            }
        }
    }
}

using Wiber.Node.Broker;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Retention;

/// <summary>On the leader, enforces the limits that apply to all topics together.</summary>
internal sealed class LogRetentionJob(RetentionParts parts) : IBackgroundTask
{
    public string Name => "log_retention";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            yield break;
        }

        RetentionLimits limits = parts.Limits();
        LogIndex sealedThrough = parts.SealedThrough;
        for (int left = BrokerLimits.PartitionsMax;
            left > 0 && parts.KeepConfirmed(parts.Broker.PlanLogRetention(limits, parts.Ages.FindExpired, sealedThrough)) is { } trim;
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

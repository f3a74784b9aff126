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
            return [];
        }

        RetentionLimits limits = parts.Limits();
        LogIndex sealedThrough = parts.SealedThrough;
        return parts.Trim(() => parts.Broker.PlanLogRetention(limits, parts.Ages.FindExpired, sealedThrough));
    }
}

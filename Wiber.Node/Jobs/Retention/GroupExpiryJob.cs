using Wiber.Node.Broker.Groups.Classic;

namespace Wiber.Node.Jobs.Retention;

/// <summary>On the leader, deletes the consumer groups that Kafka clients have abandoned.</summary>
internal sealed class GroupExpiryJob(RetentionParts parts) : IJob
{
    public string Name => "group_expiry";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            yield break;
        }

        foreach (ExpireGroup unused in parts.Broker.Groups.ListUnused(
            parts.Ages.FindExpired(ClassicLimits.UnusedMsMax), parts.Ages.FindExpired(ClassicLimits.WithoutOffsetsMsMax)))
        {
            var batch = ProposalBatch.Of(unused);
            yield return batch;
            if (batch.IsApplied)
            {
                parts.Logger.LogInformation(
                    "GROUP -> deleted the Kafka consumer group {Group}: it was empty and has expired", unused.Group);
            }
        }
    }
}

using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Background.Retention;

/// <summary>On the leader, deletes the consumer groups that Kafka clients have abandoned.</summary>
internal sealed class GroupExpiryJob(RetentionParts parts) : IBackgroundTask
{
    private const int GroupsPerBatch = 100;

    public string Name => "group_expiry";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            yield break;
        }

        IReadOnlyList<ExpireGroup> expired = parts.Broker.Groups.ListUnused(
            parts.Ages.FindExpired(ClassicLimits.UnusedMsMax).Us, parts.Ages.FindExpired(ClassicLimits.WithoutOffsetsMsMax).Us);
        foreach (ExpireGroup[] chunk in expired.Chunk(GroupsPerBatch))
        {
            var batch = ProposalBatch.Of(chunk);
            yield return batch;
            if (!batch.IsApplied)
            {
                yield break;
            }

            foreach (ExpireGroup unused in chunk.Where(each => !parts.Broker.Groups.HasGroup(each.Group)))
            {
                parts.Logger.LogInformation(
                    "GROUP -> deleted the Kafka consumer group {Group}: it was empty and has expired", unused.Group);
            }
        }
    }
}

using Wiber.Node.Broker.Commands;

namespace Wiber.Node.Background.Retention;

/// <summary>On the leader, removes superseded messages and expired tombstones from compacted topics.</summary>
internal sealed class CompactionJob(RetentionParts parts) : IBackgroundTask
{
    public string Name => "compaction";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            yield break;
        }

        foreach (CompactPartitions compaction in parts.Broker.PlanCompaction(parts.Ages.FindExpired, parts.SealedThrough))
        {
            if (compaction.Steps.Where(step => parts.IsTopicConfirmed(step.Topic)).ToArray() is [_, ..] confirmed)
            {
                yield return ProposalBatch.Of(new CompactPartitions(confirmed));
            }
        }
    }
}

namespace Wiber.Node.Background.Retention;

/// <summary>Enforces the retention of each topic. The leader decides, so partitions begin at the same offset on every node.</summary>
internal sealed class TopicRetentionJob(RetentionParts parts) : IBackgroundTask
{
    public string Name => "topic_retention";

    public IEnumerable<ProposalBatch> Run(long nowMs) => parts.Trim(() => parts.Broker.PlanRetention(parts.Ages.FindExpired));
}

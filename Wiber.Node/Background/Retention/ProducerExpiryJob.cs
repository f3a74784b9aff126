namespace Wiber.Node.Background.Retention;

/// <summary>On the leader, removes idle Kafka producers and transactional ids.</summary>
internal sealed class ProducerExpiryJob(RetentionParts parts) : IBackgroundTask
{
    private const int ScanIntervalMs = 10_000;

    private long _dueMs;

    public string Name => "producer_expiry";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader || nowMs < _dueMs)
        {
            return [];
        }

        _dueMs = nowMs + ScanIntervalMs;
        return parts.Broker.PlanProducerExpiry(parts.Ages.FindExpired) is { } command ? [ProposalBatch.Of(command)] : [];
    }
}

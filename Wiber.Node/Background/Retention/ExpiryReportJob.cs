using Wiber.Node.Broker.Groups;

namespace Wiber.Node.Background.Retention;

/// <summary>Logs the groups that have lost messages to retention.</summary>
internal sealed class ExpiryReportJob(OvertakenGroups overtaken, ILogger logger) : IBackgroundTask
{
    public string Name => "expiry_report";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        foreach ((string group, string topic, long count) in overtaken.TakeUnreported(nowMs))
        {
            logger.LogWarning(
                "GROUP -> {Count} messages of topic {Topic} expired before group {Group} finished them; add consumers, "
                    + "raise the topic's retention, or set its deleteFinished",
                count, topic, group);
        }

        return [];
    }
}

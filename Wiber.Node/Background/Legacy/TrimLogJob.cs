using Wiber.Client.Api;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Retention.Legacy;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Legacy;

/// <summary>On the leader of a cluster without an archive, enforces the log limits by removing a prefix of the log.</summary>
internal sealed class TrimLogJob(RetentionParts parts) : IBackgroundTask
{
    private readonly SegmentTimes _times = new(parts.Log);

    public string Name => "log_trim";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader || parts.Broker.HasArchive || !parts.IsStateConfirmed())
        {
            yield break;
        }

        RetentionLimits limits = parts.Limits();
        RetainedSegment[] segments = _times.Of(parts.Log.Segments, withTimes: limits.AgeMsMax > 0);
        if (RetentionPolicy.FindTrim(segments, limits, parts.Ages.FindExpired, parts.Broker.FindDead()) is { } due
            && parts.Broker.PlanTrim(LogIndex.Min(due, FindRemovable())) is { } trim)
        {
            var batch = ProposalBatch.Of(trim);
            yield return batch;
            if (batch.IsApplied)
            {
                parts.Logger.LogInformation("TRIM -> retention removed log entries up to index {Index}", trim.LastRemoved);
            }
        }
    }

    /// <summary>
    /// A delayed message is acknowledged but not yet delivered, so it stays regardless of the limits.
    /// <see cref="DelayRenewal"/> ensures that it holds the log for at most a day.
    /// </summary>
    private LogIndex FindRemovable() => LogIndex.Min(
        parts.Broker.AppliedIndex,
        parts.Broker.FindFirstEntry(PlannedDelivery.WaitingTopic)?.Previous ?? parts.Broker.AppliedIndex);
}

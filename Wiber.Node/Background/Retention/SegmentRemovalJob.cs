using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Retention;

/// <summary>Deletes the segments that this node has archived.</summary>
internal sealed class SegmentRemovalJob(RetentionParts parts) : IBackgroundTask
{
    private readonly LogHold _hold = new();

    public string Name => "segment_removal";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        // The storage thread deletes asynchronously, so this is the failure of an earlier request.
        return RequestRemoval(nowMs) && parts.Log.RemovalFailure is { } failure
            ? throw new FileAccessException(failure.Message, failure)
            : [];
    }

    private bool RequestRemoval(long nowMs)
    {
        lock (parts.Backups.Gate)
        {
            IReadOnlyList<SegmentExtent> segments = parts.Log.Segments;
            LogIndex upTo = HoldBack(parts.Archived(), segments, nowMs);
            bool isDue = segments.Count > 1 && segments[0].Last <= upTo;
            if (isDue)
            {
                parts.RequestRemovePrefix(upTo);
            }

            return isDue;
        }
    }

    private LogIndex HoldBack(LogIndex removable, IReadOnlyList<SegmentExtent> segments, long nowMs)
    {
        FollowerStatus[] followers =
            [.. parts.Status().Followers.Select(each => each with { IsActive = each.IsActive && parts.MayHoldLog(each.Id) })];
        var needs = new LogNeeds(segments, followers, parts.Backups.IsTaken, parts.Limits().BytesMax, WaitsForInactive: !parts.IsReclaiming());
        return parts.IsAtReserve() ? removable : _hold.Limit(removable, needs, nowMs);
    }
}

using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Retention;

/// <summary>
/// On the leader, reclaims space when a disk becomes full, and again whenever messages were removed while it stays full. No entry
/// fills the active segments while producers are rejected, so their dead messages would otherwise stay indefinitely.
/// </summary>
internal sealed class ReclaimJob(RetentionParts parts) : IBackgroundTask
{
    private const long ReclaimIntervalMsMin = 3_000;

    private long _liveBytes = long.MaxValue;
    private long _allowedAtMs = long.MinValue;

    public string Name => "reclaim";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        if (!parts.IsLeader)
        {
            yield break;
        }

        if (!parts.IsDiskFull())
        {
            _liveBytes = long.MaxValue;
        }
        else if (nowMs >= _allowedAtMs)
        {
            long before = _liveBytes;
            _liveBytes = parts.Broker.CountLiveBytes(LogIndex.Zero, parts.Broker.AppliedIndex);
            if (_liveBytes < before)
            {
                _allowedAtMs = nowMs + ReclaimIntervalMsMin;
                yield return ProposalBatch.Of(new Reclaim());
            }
        }
    }
}

using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// Offers leadership to each current follower in turn, because an unhealthy follower ignores the offer. A leader rejects proposals
/// during an offer, so it backs off exponentially if no follower accepts.
/// </summary>
internal sealed class Handover(RaftCore core, ReplicaOptions options)
{
    private const int DoublingsMax = 4;

    private readonly HashSet<NodeId> _asked = [];
    private int _doublings;
    private long _resumeTick;

    /// <param name="nowTick">The current tick.</param>
    /// <param name="reason">Why this node should not lead; null if it may.</param>
    public void Tick(long nowTick, string? reason)
    {
        if (core.Role != Role.Leader || reason is null)
        {
            _asked.Clear();
            (_doublings, _resumeTick) = (0, 0);
        }
        else if (!core.IsTransferring && nowTick >= _resumeTick)
        {
            Offer(nowTick, reason);
        }
    }

    private void Offer(long nowTick, string reason)
    {
        foreach (FollowerStatus follower in core.Followers.OrderByDescending(each => each.Match))
        {
            if (follower is { IsActive: true, SnapshotBytesSent: null }
                && follower.Match >= core.CommitIndex
                && !_asked.Contains(follower.Id)
                && core.TransferLeadership(follower.Id))
            {
                _asked.Add(follower.Id);
                options.OnHandover(follower.Id, reason);
                return;
            }
        }

        if (_asked.Count > 0)
        {
            _asked.Clear();
            _resumeTick = nowTick + ((long)options.HandoverTicks << _doublings);
            _doublings = Math.Min(_doublings + 1, DoublingsMax);
        }
    }
}

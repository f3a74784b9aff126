using System.Collections.Concurrent;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.DiskSpace;

/// <summary>The latest disk reports of the other voters. One thread at a time.</summary>
internal sealed class DiskReports(DiskWatchParts parts)
{
    /// <summary>A report that could not be renewed for this long is dropped.</summary>
    public const long LifetimeMs = 10_000;

    private readonly ConcurrentQueue<(Peer Peer, PeerDisk? Disk)> _responses = new();
    private readonly Dictionary<NodeId, Peer> _peers = [];

    /// <summary>Takes in the responses, and drops expired reports.</summary>
    public void Receive(long nowMs)
    {
        while (_responses.TryDequeue(out (Peer Peer, PeerDisk? Disk) response))
        {
            Peer peer = response.Peer;
            (peer.IsPolling, peer.WasPolled) = (false, true);
            peer.Report = response.Disk is { } disk ? (disk, peer.PolledMs) : peer.Report;
        }

        foreach ((NodeId id, Peer peer) in _peers)
        {
            peer.Report = nowMs - peer.Report?.PolledMs > LifetimeMs ? null : peer.Report;
            if (peer is { Report: null, IsPolling: false } && !parts.IsConnected(id))
            {
                _peers.Remove(id);
            }
        }
    }

    /// <summary>Returns null for a voter that is unreachable or was never polled. One without a report counts as able to write.</summary>
    public VoterDisk? Find(NodeId id) =>
        _peers.GetValueOrDefault(id) is { WasPolled: true } peer && parts.IsConnected(id) ? new VoterDisk(id, peer.Report?.Disk) : null;

    /// <summary>Each voter has at most one request in flight, so a silent one delays no other.</summary>
    public void Poll(Membership membership, long nowMs, long intervalMs)
    {
        foreach (Member member in membership.Members)
        {
            Peer? known = _peers.GetValueOrDefault(member.Id);
            bool isDue = known is null || (!known.IsPolling && nowMs - known.PolledMs >= intervalMs);
            if (isDue && member.Role == MemberRole.Voter && member.Id != parts.Self && parts.IsConnected(member.Id))
            {
                Peer peer = _peers[member.Id] = known ?? new Peer();
                (peer.IsPolling, peer.PolledMs) = (true, nowMs);
                parts.Poll(member, disk => _responses.Enqueue((peer, disk)));
            }
        }
    }

    private sealed class Peer
    {
        public bool IsPolling { get; set; }

        public bool WasPolled { get; set; }

        public long PolledMs { get; set; }

        public (PeerDisk Disk, long PolledMs)? Report { get; set; }
    }
}

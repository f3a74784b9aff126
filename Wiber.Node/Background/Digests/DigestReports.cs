using System.Collections.Concurrent;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Digests;

/// <summary>The latest digest reports of the other voters. One thread at a time, except for <see cref="Find"/>.</summary>
internal sealed class DigestReports(DigestParts parts)
{
    private readonly ConcurrentQueue<(NodeId Voter, PeerDigests? Report)> _responses = new();
    private readonly ConcurrentDictionary<NodeId, PeerDigests> _latest = new();
    private readonly HashSet<NodeId> _polling = [];

    /// <summary>Returns null if the last request failed.</summary>
    public PeerDigests? Find(NodeId voter) => _latest.GetValueOrDefault(voter);

    public bool Abstains(NodeId voter) => Find(voter) is { IsDiverged: true } or { Version: not StateDigest.Version };

    /// <summary>Each voter has at most one request in flight, so a silent one delays no other.</summary>
    public void Poll(Membership members, PeerDigestsRequest request)
    {
        foreach (Member member in members.Members)
        {
            if (member.Role == MemberRole.Voter && member.Id != parts.Self && parts.IsConnected(member.Id) && _polling.Add(member.Id))
            {
                parts.Poll(member, request, report => _responses.Enqueue((member.Id, report)));
            }
        }
    }

    /// <summary>Takes in the responses, and adds their votes to the ballots.</summary>
    public void Receive(List<DigestBallot> ballots)
    {
        while (_responses.TryDequeue(out (NodeId Voter, PeerDigests? Report) response))
        {
            (NodeId voter, PeerDigests? report) = response;
            _polling.Remove(voter);
            if (report?.Digests is null || report.Disk != voter.Disk)
            {
                _latest.TryRemove(voter, out _);
                continue;
            }

            _latest[voter] = report;
            if (!Abstains(voter))
            {
                ballots.ForEach(ballot => ballot.Add(voter, report));
            }
        }

        foreach (NodeId gone in _latest.Keys.Where(voter => !parts.IsConnected(voter)))
        {
            _latest.TryRemove(gone, out _);
        }
    }
}

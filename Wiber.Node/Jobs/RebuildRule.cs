using Wiber.Client.Api;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs;

/// <summary>Decides whether a node with a corrupt log may give up its data, and rejoin like a node with a lost disk.</summary>
internal static class RebuildRule
{
    /// <summary>
    /// Whether a majority of the voters has a leader without this node. The leader must list this node's disk: another cluster of
    /// the same name, such as a restored one, does not have its messages.
    /// </summary>
    public static bool Allows(NodeId self, IReadOnlyCollection<PeerIdentity> others) => others.Any(leader =>
        leader is { IsLeader: true, IsMembershipCommitted: true }
        && leader.Members.Any(member => member.Id == self.Value && member.Disk == DiskText.Of(self.Disk))
        && HasMajority(leader, others));

    private static bool HasMajority(PeerIdentity leader, IReadOnlyCollection<PeerIdentity> others)
    {
        ClusterMember[] voters = [.. leader.Members.Where(member => member.Role == RoleText.Of(MemberRole.Voter))];
        int led = voters.Count(voter =>
            others.Any(other => other.Node == voter.Id && other.Disk == voter.Disk && other.LeaderPeerUrl is not null));
        return led > voters.Length / 2;
    }
}

using Wiber.Client.Api;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Jobs;

/// <summary>Decides whether a node with a corrupt log may give up its data, and rejoin like a node with a lost disk.</summary>
internal static class RebuildRule
{
    /// <summary>
    /// Whether a majority of the voters has a leader without this node. The leader must list this node's disk: another cluster of
    /// the same name, such as a restored one, does not have its messages. The disk is null if the node's identity is lost.
    /// </summary>
    public static bool Allows(string node, ulong? disk, IReadOnlyCollection<PeerIdentity> others) => others.Any(leader =>
        leader is { IsLeader: true, IsMembershipCommitted: true } && Lists(leader, node, disk) && HasMajority(leader, others));

    /// <summary>Returns why waiting cannot help, or null if it may.</summary>
    public static string? FindObstacle(string node, ulong? disk, IReadOnlyCollection<PeerIdentity> others)
    {
        if (others.Where(other => other.Members.Count > 0).MaxBy(other => (other.MembershipIndex, other.IsLeader)) is not { } newest)
        {
            return null;
        }

        if (newest is { IsLeader: true, IsMembershipCommitted: true } && !Lists(newest, node, disk))
        {
            return $"its data folder is not a member of the cluster that {newest.Node} leads";
        }

        // A voter that is down may know a later membership.
        ClusterMember[] voters = VotersOf(newest);
        ClusterMember[] rest = [.. voters.Where(voter => voter.Id != node)];
        return rest.Length <= voters.Length / 2 && rest.All(voter => others.Any(other => other.Node == voter.Id))
            ? "the other voters are not a majority"
            : null;
    }

    private static bool Lists(PeerIdentity peer, string node, ulong? disk) =>
        peer.Members.Any(member => member.Id == node && (disk is null || member.Disk == DiskText.Of(disk.Value)));

    private static ClusterMember[] VotersOf(PeerIdentity peer) =>
        [.. peer.Members.Where(member => member.Role == RoleText.Of(MemberRole.Voter))];

    private static bool HasMajority(PeerIdentity leader, IReadOnlyCollection<PeerIdentity> others)
    {
        ClusterMember[] voters = VotersOf(leader);
        int led = voters.Count(voter =>
            others.Any(other => other.Node == voter.Id && other.Disk == voter.Disk && other.LeaderPeerUrl is not null));
        return led > voters.Length / 2;
    }
}

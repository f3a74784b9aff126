using Wiber.Client.Configuration;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Peers;

/// <summary><c>GET /raft/v1/identity</c>: who this node is and what it knows. Answered from memory, to whoever asks.</summary>
internal sealed class IdentityEndpoint(
    ClusterConfig cluster, NodeId self, NodeAddresses addresses, ReplicaLoop loop, PeerNetwork peers, LogIndex restoredTo,
    Func<bool> isDataMissing)
{
    public Task HandleAsync(HttpContext context) => context.Response.WriteAsJsonAsync(
        Describe(cluster, self, addresses, loop.Status, peers.Members, restoredTo) with { IsDataMissing = isDataMissing() },
        PeerJsonContext.Default.PeerIdentity,
        cancellationToken: context.RequestAborted);

    /// <summary>
    /// Takes the members from the network, because the status can lag: a node that reports none must not have responded as a member.
    /// </summary>
    public static PeerIdentity Describe(
        ClusterConfig cluster, NodeId self, NodeAddresses addresses, ReplicaStatus status, Membership members, LogIndex restoredTo)
    {
        Uri? leaderUrl = status.Leader is { } id && status.Membership.Find(id) is { } leader ? addresses.PeerUri(leader) : null;
        return new PeerIdentity
        {
            Cluster = cluster.Name,
            Node = self.Value,
            Disk = DiskText.Of(self.Disk),
            Configured = [.. cluster.Nodes.Select(each => each.Id)],
            MembershipIndex = status.MembershipIndex.Value,
            IsMembershipCommitted = status.IsMembershipCommitted,
            IsRestored = restoredTo > LogIndex.Zero && members.IsUnknown,
            Members = [.. members.Members.Select(member => MemberDocument.Of(member, addresses))],
            IsLeader = status.Role == Role.Leader,
            LeaderPeerUrl = leaderUrl,
        };
    }
}

/// <summary>A member as the API shows it.</summary>
internal static class MemberDocument
{
    public static ClusterMember Of(Member member, NodeAddresses addresses) => new()
    {
        Id = member.Id.Value,
        Disk = DiskText.Of(member.Id.Disk),
        Role = RoleText.Of(member.Role),

        // The log keeps the address with which a member was added, even after it has moved.
        Host = addresses.ClientUri(member).IdnHost,
        Port = addresses.ClientUri(member).Port,
        PeerPort = addresses.PeerUri(member).Port,
        Url = new Uri(addresses.ClientUri(member).GetLeftPart(UriPartial.Authority)),
    };
}

/// <summary>Roles as the API names them.</summary>
internal static class RoleText
{
    /// <summary>What a node is at the moment. One that asks for pre-votes is a candidate to everyone outside.</summary>
    public static string Of(ReplicaStatus status, NodeId self) => status.Role switch
    {
        Role.Leader => "leader",
        _ when status.Membership.Find(self) is null => "waiting",
        Role.Follower when status.Membership.Find(self) is { Role: not MemberRole.Voter } member => Of(member.Role),
        Role.Follower => "follower",
        _ => "candidate",
    };

    /// <summary>What a member is for.</summary>
    public static string Of(MemberRole role) => role switch
    {
        MemberRole.Joiner => "joining",
        MemberRole.Learner => "learner",
        _ => "voter",
    };
}

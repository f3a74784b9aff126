using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Peers;

/// <summary>Rejects every peer request of a removed or replaced member with 410.</summary>
internal sealed class PeerFence(
    NodeAddresses addresses, ulong ownDisk, ReplicaLoop loop, PeerNetwork network, IdentityEndpoint identity, RetiredPeers retired)
{
    /// <summary>The status can lag behind the network's members, which already include a node that was just added again.</summary>
    public static bool Rejects(MembershipClaim claim, ReplicaStatus status, Membership members) =>
        claim.IsRefutedBy(status) && members.Find(claim.Id) is null;

    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        HttpRequest request = context.Request;
        if (MembershipClaim.Read(request.Headers) is not { } claim || claim.Cluster != addresses.Cluster
            || !Rejects(claim, loop.Status, network.Members) || IsStreamToOtherDisk(request))
        {
            return next(context);
        }

        if (NodeEndpoints.TryRead(request.Headers, addresses.Scheme, out NodeEndpoints? address))
        {
            retired.Note(claim.Id, address, Environment.TickCount64);
        }

        // The identity is the evidence from which the sender learns whether it was removed or replaced.
        context.Response.StatusCode = StatusCodes.Status410Gone;
        return request.Path.Value == PeerProtocol.IdentityPath
            ? identity.HandleAsync(context)
            : context.Response.WriteAsync($"{claim.Id} was removed from the cluster or replaced", context.RequestAborted);
    }

    /// <summary>Such a stream gets 403 later. Its sender must not believe this node, which may predate a restore.</summary>
    private bool IsStreamToOtherDisk(HttpRequest request) => request.Path.Value is PeerProtocol.StreamPath or PeerProtocol.ControlPath
        && request.Headers[PeerProtocol.ToDiskHeader] != DiskText.Of(ownDisk);
}

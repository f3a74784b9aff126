using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Health;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>POST /raft/v1/digests</c>: returns this node's state digests to a node that compares its own.</summary>
internal sealed class PeerDigestsEndpoint(NodeHealth health)
{
    public async Task HandleAsync(HttpContext context)
    {
        PeerDigestsRequest request = await SmallBody.ReadAsync(
            context.Request, PeerJsonContext.Default.PeerDigestsRequest, Problem.InvalidArgument);
        await context.Response.WriteAsJsonAsync(
            health.ReportDigests(request), PeerJsonContext.Default.PeerDigests, cancellationToken: context.RequestAborted);
    }
}

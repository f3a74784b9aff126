using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Forwards any request to the member that <see cref="RouteHeaders.Node"/> names, so that a client reaches every node through
/// one address. This is client traffic, which a simulated partition does not affect.
/// </summary>
internal sealed class MemberForwarder(
    NodeId self, ReplicaLoop loop, NodeLimits limits, NodeAddresses addresses, PeerNetwork network, ClusterGate cluster,
    Lazy<LeaderExchange> exchange, CancellationToken stopping)
{
    /// <summary>Health checks need no token, so they must not use up the limit of forwarded API requests.</summary>
    private readonly ResourceLimit _checks = new(256);

    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        string? id = context.Request.Headers[RouteHeaders.Node];
        return id is null or RouteHeaders.AnyNode || id == self.Value || context.Request.Headers.ContainsKey(RouteHeaders.ForwardedBy)
            ? next(context)
            : ForwardAsync(context, id);
    }

    private async Task ForwardAsync(HttpContext context, string id)
    {
        // The member sees this node as the caller, and may be on the same machine.
        IsolationEndpoint.RequireThisMachineForFaults(context);
        Member? member = loop.Status.Membership.Members.FirstOrDefault(each => each.Id.Value == id);
        if (member is null)
        {
            await RejectAsync(context, $"{self.Value} knows no member \"{id}\"", isDown: false);
            return;
        }

        bool isApi = context.Request.Path.StartsWithSegments("/v1");
        using LimitUse use = isApi
            ? limits.OpenForwarded(Caller.Of(context.Request))
            : LimitUse.TryOf(_checks, 1) ?? throw new ProblemException(Problem.Overloaded());
        Uri address = addresses.ClientUri(member);
        string failure = $"{self.Value} cannot reach {id}" + (isApi ? $" at {address.Authority}" : "");
        if (!network.IsConnected(member.Id))
        {
            // Only this node can tell the client whether the member is down or silent.
            NodeCheckResult check = await exchange.Value.Checks.RunAsync(address).WaitAsync(context.RequestAborted);
            if (!check.HasResponded)
            {
                await RejectAsync(context, failure, check.IsDown);
                return;
            }
        }

        // A stream would keep this node from stopping.
        CancellationToken ended = LeaderExchange.IsRead(context.Request) ? stopping : CancellationToken.None;
        await using CancellationTokenRegistration abort = ended.Register(context.Abort);
        try
        {
            await exchange.Value.TryAskAsync(context, new ForwardTarget(id, address, cluster.Id, IsNamed: true));
        }
        catch (ProblemException exception) when (exception.Problem.Code == WiberErrorCodes.NoLeader)
        {
            await RejectAsync(context, failure, isDown: false);
        }
    }

    private static Task RejectAsync(HttpContext context, string reason, bool isDown)
    {
        context.Response.Headers[RouteHeaders.Unreachable] = isDown ? "down" : "unknown";
        return ProblemWriter.WriteAsync(context, new Problem(
            StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.NodeUnreachable, $"{reason}, so the request was not applied"));
    }
}

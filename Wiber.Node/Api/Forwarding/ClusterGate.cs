using System.Globalization;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Rejects a request that is meant for another cluster, and describes this cluster in the response headers. Only requests with
/// <see cref="RouteHeaders.ClusterId"/> are affected.
/// </summary>
internal sealed class ClusterGate(
    NodeId self, ClusterConfig clusterConfig, MessageBroker broker, ReplicaLoop loop, NodeAddresses addresses, Retirement retirement)
{
    /// <summary>A member's address can change without a membership change.</summary>
    private const int MembersCacheMs = 500;

    private volatile CachedId? _id;
    private volatile CachedMembers? _members;

    /// <summary>
    /// The cluster's name and the id of its history, or null until this node has applied the entry that begins it. A retired node
    /// reports none: it may belong to another cluster, and a client that learned that id would reject the nodes that serve.
    /// </summary>
    public string? Id => broker.HistoryId is not { } history || retirement.IsRetired ? null
        : _id is { } cached && cached.History == history ? cached.Text
        : (_id = new CachedId(history, $"{Uri.EscapeDataString(clusterConfig.Name)}/{history:x16}")).Text;

    public bool IsOtherCluster(string? id) => id is not (null or RouteHeaders.UnknownId) && Id is { } own && id != own;

    /// <summary>Runs before authentication, so that the error names the cluster instead of the token.</summary>
    public Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        if ((string?)context.Request.Headers[RouteHeaders.ClusterId] is not { } expected)
        {
            return next(context);
        }

        // An error clears the headers, so they are added last.
        context.Response.OnStarting(() =>
        {
            context.Response.Headers[RouteHeaders.ClusterId] = Id ?? RouteHeaders.UnknownId;
            context.Response.Headers.TryAdd(RouteHeaders.Node, self.Value);
            return Task.CompletedTask;
        });

        // A new or restored cluster has a leader before it has an id.
        if (expected != RouteHeaders.UnknownId && Id is null && !retirement.IsRetired && MayChangeData(context.Request))
        {
            throw new ProblemException(Problem.NoLeader() with
            {
                Detail = $"this node cannot confirm yet that it belongs to cluster {expected}, so the request was not applied; retry shortly",
            });
        }

        return IsOtherCluster(expected)
            ? throw new ProblemException(new Problem(
                StatusCodes.Status421MisdirectedRequest,
                WiberErrorCodes.OtherCluster,
                $"the request is for cluster {expected}, but this node belongs to another cluster, {Id}; "
                + "check where the address leads. To use that cluster, reconnect; if cluster.toml has an id, first run "
                + "`wiber up --accept-cluster`, and install its workers again"))
            : next(context);
    }

    /// <summary>Runs after authentication, and skips the paths that need none.</summary>
    public Task ListMembersAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Headers.ContainsKey(RouteHeaders.ClusterId) && context.Request.Path.StartsWithSegments("/v1"))
        {
            context.Response.OnStarting(() =>
            {
                context.Response.Headers[RouteHeaders.Members] = DescribeMembers();
                return Task.CompletedTask;
            });
        }

        return next(context);
    }

    /// <summary>Reads and the control of nodes must work before a node has a cluster. A publish connection begins with a GET.</summary>
    private static bool MayChangeData(HttpRequest request)
    {
        bool controlsNode = request.Path.Value?.Split('/')
            is [_, "v1", "nodes" or "bootstrap" or "reload" or "certificate" or "reclaim" or "time" or "isolation" or "slowdown" or "skew", ..];
        return request.Path == PublishFrame.Path || !(HttpMethods.IsGet(request.Method) || controlsNode);
    }

    private string DescribeMembers()
    {
        ReplicaStatus status = loop.Status;
        long now = Environment.TickCount64;
        if (_members is { } cached && cached.Index == status.MembershipIndex && now < cached.Expiry)
        {
            return cached.Text;
        }

        IEnumerable<string> members =
            from member in status.Membership.Members
            let address = addresses.ClientUri(member)
            select $"{member.Id.Value}={JsonText.BaseAddress(new UriBuilder(address) { Host = address.IdnHost }.Uri)}";
        string text = string.Join(' ', members.Prepend(status.MembershipIndex.Value.ToString(CultureInfo.InvariantCulture)));
        _members = new CachedMembers(status.MembershipIndex, now + MembersCacheMs, text);
        return text;
    }

    private sealed record CachedId(ulong History, string Text);

    private sealed record CachedMembers(LogIndex Index, long Expiry, string Text);
}

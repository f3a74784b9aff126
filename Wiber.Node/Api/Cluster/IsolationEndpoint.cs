using System.Net;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Cluster;

/// <summary>
/// <c>PUT /v1/isolation</c>: cuts this node off from other nodes. <c>DELETE /v1/isolation</c>: heals it. <c>GET</c>: says whom it
/// is cut off from. <c>PUT /v1/slowdown</c>: slows its links or disk until it is healed. <c>PUT /v1/skew</c>: skews its wall
/// clock until then. For people who break a cluster on purpose.
/// </summary>
/// <remarks>
/// All answer with a <see cref="NodeIsolation"/>, and say the same however often they are asked. Whoever could cut nodes off from
/// afar could stop a cluster without a trace of a reason, so all changes are for who is on the node's own machine. Errors: 400
/// invalid_argument, 403 local_only, 404 unknown_node.
/// </remarks>
internal sealed class IsolationEndpoint(
    NodeId self, NodeAddresses addresses, PeerNetwork network, InjectedFaults faults, ILogger logger)
{
    public Task HandleShowAsync(HttpContext context) => AnswerAsync(context);

    public async Task HandleCutAsync(HttpContext context)
    {
        RequireThisMachine(context.Connection);
        IsolationRequest wanted = await SmallBody.ReadAsync(
            context.Request, WiberJsonContext.Default.IsolationRequest, Invalid);
        IReadOnlyDictionary<string, IReadOnlyList<NodeEndpoints>>? chosen = wanted.Peers is null ? null : Choose(wanted.Peers);
        Change(isolation =>
        {
            if (chosen is null)
            {
                isolation.CutAll();
            }
            else
            {
                isolation.CutOff(chosen);
            }
        });
        await AnswerAsync(context);
    }

    public async Task HandleSlowAsync(HttpContext context)
    {
        RequireThisMachine(context.Connection);
        NodeSlowdown slowdown = await InjectedFaults.ReadAsync(context.Request);
        Change(_ => faults.Apply(slowdown));
        await AnswerAsync(context);
    }

    public async Task HandleSkewAsync(HttpContext context)
    {
        RequireThisMachine(context.Connection);
        ClockSkew skew = await InjectedFaults.ReadSkewAsync(context.Request);
        Change(_ => faults.Apply(skew));
        await AnswerAsync(context);
    }

    public Task HandleHealAsync(HttpContext context)
    {
        RequireThisMachine(context.Connection);
        Change(_ => faults.Heal());
        return AnswerAsync(context);
    }

    /// <summary>Applies the rule of this endpoint to a request that is about to be forwarded to another node.</summary>
    public static void RequireThisMachineForFaults(HttpContext context)
    {
        if (context.GetEndpoint() is RouteEndpoint { RoutePattern.RawText: var route }
            && route is "/v1/isolation" or "/v1/slowdown" or "/v1/skew" or "/v1/faults" or "/v1/faults/{id}/release"
            && !HttpMethods.IsGet(context.Request.Method))
        {
            RequireThisMachine(context.Connection);
        }
    }

    /// <summary>Refuses who is on another machine: those reach a node at an address that is not theirs.</summary>
    public static void RequireThisMachine(ConnectionInfo connection)
    {
        IPAddress? client = connection.RemoteIpAddress;
        if (client is null || !(IPAddress.IsLoopback(client) || client.Equals(connection.LocalIpAddress)))
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status403Forbidden,
                WiberErrorCodes.LocalOnly,
                $"this request is accepted only from the node's own machine, not from {client}"));
        }
    }

    private static Problem Invalid(string detail) => Problem.InvalidArgument(
        $"{detail}; send {{\"peers\": [ID, ...]}} to select peers, or {{}} for all peers");

    private void Change(Action<PeerIsolation> change)
    {
        PeerIsolation isolation = network.Isolation;
        string before = Describe();
        NodeSlowdown? slowdownBefore = faults.Slowdown;
        long skewBefore = faults.ClockSkewMs;
        change(isolation);
        if (faults.ClockSkewMs is var skewMs && skewMs != skewBefore)
        {
            logger.LogInformation("[{Node}] CLOCK SKEW -> {State}", self, skewMs == 0 ? "ended" : ClockSkew.Describe(skewMs));
        }

        if (faults.Slowdown is var slowdown && slowdown != slowdownBefore)
        {
            logger.LogInformation("[{Node}] SLOWDOWN -> {State}", self, slowdown?.ToString() ?? "ended");
        }

        if (Describe() is var after && after != before)
        {
            logger.LogInformation("[{Node}] ISOLATION -> {State}", self, after);
        }
    }

    private string Describe() => faults.IsolatedFrom is { Count: > 0 } peers
        ? $"isolated from {string.Join(", ", peers)}"
        : network.Isolation.IsAny ? "isolated from any node that joins" : "healed: not isolated from any peer";

    /// <summary>Where the nodes are reached that are named, if all of them are other nodes of this cluster.</summary>
    private Dictionary<string, IReadOnlyList<NodeEndpoints>> Choose(IReadOnlyList<string> names)
    {
        SmallBody.RequireNoNull(names, "peers", Invalid);
        if (names.Count == 0)
        {
            throw new ProblemException(Invalid("the peers list is empty; specify at least one node to isolate this node from"));
        }

        var chosen = new Dictionary<string, IReadOnlyList<NodeEndpoints>>(StringComparer.Ordinal);
        foreach (string name in names)
        {
            chosen[name] = name == self.Value
                ? throw new ProblemException(Invalid($"node {name} cannot be isolated from itself; "
                    + "remove it from the peers list"))
                : addresses.Of(name, network.Members.FindName(name)) is { Count: > 0 } places
                    ? places
                    : throw new ProblemException(MemberProblems.Unknown(name));
        }

        return chosen;
    }

    private Task AnswerAsync(HttpContext context) => context.Response.WriteAsJsonAsync(
        new NodeIsolation
        {
            Node = self.Value,
            IsolatedFrom = faults.IsolatedFrom,
            Slowdown = faults.Slowdown,
            ClockSkewMs = faults.ClockSkewMs,
        },
        WiberJsonContext.Default.NodeIsolation,
        cancellationToken: context.RequestAborted);
}

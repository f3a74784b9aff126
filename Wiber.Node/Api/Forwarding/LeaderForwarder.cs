using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Takes requests that only the leader can answer to it, for clients that would lose their token on the way there, see
/// <see cref="ForwardRule"/>. A request goes to another node only after one has said that it did nothing, because it does not lead.
/// </summary>
internal sealed class LeaderForwarder(
    NodeId self, ReplicaLoop loop, Applier applier, Leadership leadership, NodeLimits limits, NodeAddresses addresses,
    PeerNetwork network, ClusterGate cluster, ClusterConfig config, CancellationToken stopping) : IDisposable
{
    /// <summary>Nodes that may be taken for the leader, one after the other, for one request.</summary>
    private const int LeadersMax = 3;

    /// <summary>How long to wait for the next leader, after one that says that it does not lead any more.</summary>
    private static readonly TimeSpan NextLeaderTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StatusPoll = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(50);

    // Most nodes never forward, and start faster without.
    private readonly Lazy<LeaderExchange> _exchange = new(() =>
        new LeaderExchange(self.Value, network.Connector, () => cluster.Id, provesOwner: AccountRule.ForClients(config) is not null));

    /// <summary>An endpoint whose requests, or some of them, only the leader can answer.</summary>
    public RequestDelegate ToLeader(RequestDelegate handle) => context =>
        ForwardRule.IsForwarded(context.Request) ? HandleAsync(context, handle) : handle(context);

    /// <summary>Sends an idempotent request to the leader, for a protocol that has no redirect. It retries during an election.</summary>
    /// <exception cref="ProblemException">The request was rejected, or no leader confirmed it in time.</exception>
    public async Task<byte[]> PostAsync(string pathAndQuery, ReadOnlyMemory<byte> json, string? token, CancellationToken aborted)
    {
        long deadline = Environment.TickCount64 + (long)NextLeaderTime.TotalMilliseconds;
        Problem? unknown = null;
        while (true)
        {
            try
            {
                (ForwardTarget leader, CancellationToken replaced) = await FindLeaderAsync(asked: null, aborted);
                return await _exchange.Value.PostAsync(leader, pathAndQuery, json, token, replaced, aborted);
            }
            catch (ProblemException error)
            {
                // No later rejection settles an attempt whose outcome is unknown.
                Problem problem = error.Problem.Code == WiberErrorCodes.NotLeader ? Problem.NoLeader() : error.Problem;
                unknown ??= problem.Code == WiberErrorCodes.OutcomeUnknown ? problem : null;
                bool isTransient = problem.Status
                    is StatusCodes.Status429TooManyRequests or StatusCodes.Status503ServiceUnavailable or StatusCodes.Status504GatewayTimeout;
                if (!isTransient || Environment.TickCount64 >= deadline)
                {
                    throw new ProblemException(unknown ?? problem);
                }
            }

            await Task.Delay(RetryBackoff, aborted);
        }
    }

    /// <summary>Creates a forwarder that shares this one's connections.</summary>
    public MemberForwarder ToMembers() => new(
        self, loop, limits, addresses, network, cluster, _exchange, stopping);

    /// <summary>Creates a reporter that shares this forwarder's connections.</summary>
    public LeaderProgressReporter CreateProgressReporter() => new(self, loop, applier, leadership, _exchange);

    public void Dispose()
    {
        if (_exchange.IsValueCreated)
        {
            _exchange.Value.Dispose();
        }
    }

    private async Task HandleAsync(HttpContext context, RequestDelegate handle)
    {
        HttpRequest request = context.Request;
        await leadership.WaitAsync(request);
        bool isFollowing = loop.Status is { Role: not Role.Leader, Leader: not null };

        // Of reads only some are for the leader, and the endpoint knows which.
        if (!isFollowing || LeaderExchange.IsRead(request))
        {
            try
            {
                await handle(context);
                return;
            }
            catch (ProblemException exception) when (exception.Problem.Code == WiberErrorCodes.NotLeader)
            {
                if (ForwardedBody.IsIn(request))
                {
                    throw new ProblemException(LeaderExchange.LeaderChanged);
                }
            }
        }

        using LimitUse use = limits.OpenForwarded(Caller.Of(context.Request));
        await ForwardAsync(context);
    }

    private async Task ForwardAsync(HttpContext context)
    {
        string? asked = null;
        for (int i = 0; i < LeadersMax; i++)
        {
            (ForwardTarget leader, CancellationToken replaced) = await FindLeaderAsync(asked, context.RequestAborted);
            if (await _exchange.Value.TryAskAsync(context, leader, replaced))
            {
                return;
            }

            asked = leader.Id;
        }

        throw new ProblemException(LeaderExchange.LeaderChanged);
    }

    /// <summary>Returns a leader other than <paramref name="asked"/>, and a token that is canceled when it is replaced.</summary>
    /// <exception cref="ProblemException">There is none, or this node is cut off from it.</exception>
    private async Task<(ForwardTarget Leader, CancellationToken Replaced)> FindLeaderAsync(string? asked, CancellationToken aborted)
    {
        long deadline = Environment.TickCount64 + (asked is null ? 0 : (long)NextLeaderTime.TotalMilliseconds);
        while (true)
        {
            if (loop.Status.Leader is { } leader && leader.Value != asked && !network.Isolation.IsFrom(leader))
            {
                Uri address = leadership.ClientUri(leader) ?? throw new ProblemException(Problem.NoLeader());
                CancellationToken changed = loop.LeaderChanged;
                CancellationToken replaced = loop.Status.Leader == leader ? changed : new CancellationToken(canceled: true);
                return (new ForwardTarget(leader.Value, address, cluster.Id), replaced);
            }

            if (Environment.TickCount64 >= deadline)
            {
                throw new ProblemException(Problem.NoLeader());
            }

            await Task.Delay(StatusPoll, aborted);
        }
    }
}

/// <summary>Whose requests a node takes to the leader itself, and who is told where the leader is.</summary>
internal static class ForwardRule
{
    /// <summary>
    /// Curl and most HTTP libraries drop the token when a redirect leads to another port. Without one there is nothing to lose, and
    /// Wiber.Client shows its own to every node. A browser no longer says then which page asks, and is refused. A client that cannot
    /// reach the leader itself sends <see cref="WiberHeaders.Forward"/>.
    /// </summary>
    public static bool IsForwarded(HttpRequest request) =>
        (!request.Headers.ContainsKey(RouteHeaders.ForwardedBy) || IsFirstHop(request))
        && (IsOfPage(request)
            || request.Headers.ContainsKey(WiberHeaders.Forward)
            || request.Headers[RouteHeaders.Node] == RouteHeaders.AnyNode
            || (AccessGate.ReadToken(request) is not null && !IsWiberClient(request)));

    /// <summary>Whether the user agent is Wiber.Client.</summary>
    public static bool IsWiberClient(HttpRequest request) =>
        request.Headers.UserAgent.ToString().StartsWith("Wiber.Client/", StringComparison.Ordinal);

    /// <summary>A member that the client named through another node may still forward to the leader, once.</summary>
    private static bool IsFirstHop(HttpRequest request) => request.Headers.ContainsKey(RouteHeaders.Node);

    /// <summary>Pages that were written for ds_messaging go to the leader themselves.</summary>
    private static bool IsOfPage(HttpRequest request) =>
        request.Headers.Origin.Count > 0 && request.Path.StartsWithSegments("/v1");
}

using System.Net.Sockets;
using Wiber.Client.Api;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

internal sealed partial class NodeExchange
{
    /// <summary>A load balancer may pick a node that is itself partitioned from the target.</summary>
    private const int RoutesMax = 3;

    private static readonly ApiRequest MembersRequest = new()
    {
        Method = HttpMethod.Get,
        PathAndQuery = "/v1/nodes",
        Timeout = Timing.MembersTimeout,
        AttemptTimeout = Timing.MembersTimeout,
    };

    private long _lastMembersRefresh;
    private volatile bool _hasResponse;

    /// <summary>Null if requests go to the specified address as they are.</summary>
    public ClusterRoutes? Routes { get; }

    public AddressVerifier? Verifier { get; }

    /// <summary>
    /// Sends a request to a node, and repeats it only if it did not get there, or was rejected for a token that has been replaced.
    /// Failures are outcomes; cancellation counts as silence of the node.
    /// </summary>
    public async Task<Attempt> TryAsync(ApiRequest request, Uri node, CancellationToken cancellationToken)
    {
        if (Routes is not { } routes)
        {
            return await SendAsync(request, node, new Route(node, null, null), cancellationToken).ConfigureAwait(false);
        }

        await LearnAboutAsync(node, cancellationToken).ConfigureAwait(false);
        for (int count = 1; ; count++)
        {
            Route route = routes.Resolve(node, isLarge: request.Body.Length >= SocketMeter.ChunkBytes);
            string? token = _token.Value;
            Attempt attempt = await SendAsync(request, node, route, cancellationToken).ConfigureAwait(false);
            _hasResponse |= attempt.Headers is not null;
            if (route.IsIndirect && attempt.Error is { Status: null })
            {
                // The member's own address is no worse than a detour that fails.
                routes.Detour(node, isDetoured: false);
            }

            Verifier!.Start(isUrgent: attempt.Error is { Status: null });

            // A node closes the connections of a revoked token, possibly before the client has read the rejection.
            bool hasNewToken = attempt.Error is { Code: WiberErrorCodes.Unauthorized } or { Status: null } && _token.TryRenew(token);
            if (attempt.Error is not { } error || attempt.Outcome == AttemptOutcome.Unknown || count == RoutesMax
                || cancellationToken.IsCancellationRequested)
            {
                return attempt;
            }

            if (error.Code == WiberErrorCodes.Unauthorized && hasNewToken)
            {
                continue;
            }

            if (error.Code == WiberErrorCodes.OtherCluster
                && await Verifier.TryReplaceAsync(route, RouteHeaders.ReadClusterId(attempt.Headers), cancellationToken).ConfigureAwait(false))
            {
                continue;
            }

            // A call has its own failover.
            if (request.Call is not null || !(error.Status is null || error.Code is WiberErrorCodes.LocalOnly or WiberErrorCodes.OtherCluster))
            {
                return attempt;
            }

            if (error.InnerException is OperationCanceledException && routes.Seeds.Contains(node))
            {
                return attempt;
            }

            if (route.IsIndirect && !IsRefused(error))
            {
                await Verifier.WaitAsync(node, Timing.VerificationWaitMs, cancellationToken).ConfigureAwait(false);
            }

            Route next = routes.Resolve(node);
            bool mayPickAnotherEntry = route.IsIndirect && error is { Status: null, InnerException: null }
                && (attempt.Headers is not null || next.Address != route.Address);
            if (next.IsIndirect == route.IsIndirect && !mayPickAnotherEntry)
            {
                return attempt;
            }
        }
    }

    private static bool IsRefused(Exception error) =>
        error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };

    /// <summary>Returns the error if an entry did not deliver a request, or null.</summary>
    private static WiberApiException? FindForwardingError(ApiRequest request, Route route, HttpResponseMessage response)
    {
        string? state = RouteHeaders.Read(response.Headers, RouteHeaders.Unreachable);

        // An entry of an older release responds itself, which only a call with failover can accept.
        bool isOtherNode = request is { Call: null, PathAndQuery: not "/healthz" } && response.IsSuccessStatusCode
            && RouteHeaders.Read(response.Headers, RouteHeaders.Node) != route.Node;
        return route.IsIndirect && (state is not null || isOtherNode)
            ? new WiberApiException(
                WiberErrorCodes.Unreachable,
                null,
                $"{route.Node} cannot be reached through {route.Address.Authority}",
                state == "down" ? new SocketException((int)SocketError.ConnectionRefused) : null)
            : null;
    }

    /// <summary>A read that was sent before any seed had responded could not name its cluster, so no node has checked it.</summary>
    private WiberApiException? FindOtherCluster(ApiRequest request, Route route, HttpResponseMessage response) =>
        route.ClusterId is null && !request.IsWrite && Routes?.Id is { } own && RouteHeaders.ReadClusterId(response.Headers) is { } id && id != own
            ? new WiberApiException(
                WiberErrorCodes.OtherCluster,
                null,
                $"{route.Address.Authority} belongs to cluster {id}, but another address to cluster {own}; specify the addresses of one cluster")
            : null;

    /// <summary>The caller may have an advertised address from another client, and this one must recognize it as such.</summary>
    private async ValueTask LearnAboutAsync(Uri node, CancellationToken cancellationToken)
    {
        if (Routes is { IsFromFile: false } routes && (routes.Id is not null || !_hasResponse) && !routes.IsKnown(node))
        {
            await Task.WhenAll(routes.Seeds.Select(seed => TryAsync(MembersRequest, seed, cancellationToken))).ConfigureAwait(false);
        }
    }

    /// <summary>A publish connection has no response headers, so its client has to ask for the members.</summary>
    private void RefreshMembers(Uri node)
    {
        long last = Volatile.Read(ref _lastMembersRefresh);
        long now = Time.NowMs();
        if (now - last >= Timing.MembersRefreshMs && Routes is not null
            && Interlocked.CompareExchange(ref _lastMembersRefresh, now, last) == last)
        {
            _ = RefreshMembersAsync(node);
        }
    }

    private async Task RefreshMembersAsync(Uri node)
    {
        ApiRequest request = MembersRequest with { AttemptTimeout = Timing.SetupTimeMax };
        await ((Task)TryAsync(request, node, CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

using System.Net;
using System.Net.WebSockets;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

internal sealed partial class RequestSender
{
    /// <summary>Opens a WebSocket to one node.</summary>
    public async Task<WebSocket> ConnectAsync(Uri node, string pathAndQuery, CancellationToken cancellationToken)
    {
        Attempt attempt = await RunAsync(ApiRequest.Get(pathAndQuery, Timeout.Infinite), node, TryConnectAsync, cancellationToken)
            .ConfigureAwait(false);
        return attempt.WebSocket ?? throw attempt.Error!;
    }

    /// <summary>Completes when a node is silent and another one is not.</summary>
    /// <param name="node">The node.</param>
    /// <param name="wait">How long the node may be quiet before it is checked.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    public async Task WaitUntilSilentAsync(Uri node, TimeSpan wait, CancellationToken cancellationToken)
    {
        ApiRequest stream = ApiRequest.Get("/", Timeout.Infinite) with { Wait = wait };
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        PendingRequest pending = Policy.Begin(
            policy => new PendingRequest(policy.Links, PendingKind.Stream, stream, node, policy.Links.Resolve(node)), abandon, () => null);
        await Task.Delay(Timeout.InfiniteTimeSpan, Policy.Time, abandon.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Policy.End(pending);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private async Task<Attempt> TryConnectAsync(Call call, CancellationToken cancellationToken)
    {
        Route route = Policy.Run(_ => call.CreateAttempt().Route);
        Uri target = new UriBuilder(NodeAddress.Append(route.Address, call.Request.PathAndQuery))
        {
            Scheme = route.Address.Scheme == Uri.UriSchemeHttps ? Uri.UriSchemeWss : Uri.UriSchemeWs,
        }.Uri;
        var socket = new ClientWebSocket { Options = { CollectHttpResponseDetails = true } };
        route.AddHeaders(socket.Options.SetRequestHeader);
        if (_token.Header is { } authorization)
        {
            socket.Options.SetRequestHeader("Authorization", authorization.ToString());
        }

        try
        {
            await socket.ConnectAsync(target, _pool, cancellationToken).ConfigureAwait(false);
            return new Attempt(AttemptOutcome.Answered) { WebSocket = socket };
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, CancellationToken.None))
        {
            int status = (int)socket.HttpStatusCode;
            string? otherId = status == (int)HttpStatusCode.MisdirectedRequest
                ? socket.HttpResponseHeaders?.GetValueOrDefault(RouteHeaders.ClusterId)?.First()
                : null;
            socket.Dispose();
            return new Attempt(AttemptOutcome.NotDone)
            {
                Origin = otherId is null ? null : new ResponseOrigin { ClusterId = otherId },
                Error = status == 0
                    ? NodeResponse.Unreachable(target, error)
                    : new WiberApiException(
                        otherId is null ? NodeResponse.CodeOf(status) : WiberErrorCodes.OtherCluster,
                        status,
                        $"{target.Authority} rejected the WebSocket request with HTTP status {status}",
                        error),
            };
        }
    }
}

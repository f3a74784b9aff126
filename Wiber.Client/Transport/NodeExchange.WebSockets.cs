using System.Net;
using System.Net.WebSockets;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

internal sealed partial class NodeExchange
{
    /// <summary>Opens a WebSocket to one node.</summary>
    public async Task<WebSocket> ConnectAsync(Uri node, string pathAndQuery, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        await LearnAboutAsync(node, cancellationToken).ConfigureAwait(false);
        Route route = Routes?.Resolve(node) ?? new Route(node, null, null);
        Uri target = new UriBuilder(NodeAddress.Append(route.Address, pathAndQuery))
        {
            Scheme = route.Address.Scheme == Uri.UriSchemeHttps ? Uri.UriSchemeWss : Uri.UriSchemeWs,
        }.Uri;
        var socket = new ClientWebSocket();
        route.AddHeaders(socket.Options.SetRequestHeader);
        socket.Options.CollectHttpResponseDetails = true;
        string? token = _token.Value;
        if (_token.Header is { } authorization)
        {
            socket.Options.SetRequestHeader("Authorization", authorization.ToString());
        }

        try
        {
            await socket.ConnectAsync(target, _invoker, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, cancellationToken))
        {
            int status = (int)socket.HttpStatusCode;
            string? otherId = status == (int)HttpStatusCode.MisdirectedRequest
                ? socket.HttpResponseHeaders?.GetValueOrDefault(RouteHeaders.ClusterId)?.First()
                : null;
            socket.Dispose();
            if ((status == (int)HttpStatusCode.Unauthorized && _token.TryRenew(token))
                || (Verifier is not null && otherId != route.ClusterId
                    && await Verifier.TryReplaceAsync(route, otherId, cancellationToken).ConfigureAwait(false)))
            {
                return await ConnectAsync(node, pathAndQuery, cancellationToken).ConfigureAwait(false);
            }

            throw status == 0
                ? NodeResponse.Unreachable(target, error)
                : new WiberApiException(
                    otherId is null ? NodeResponse.CodeOf(status) : WiberErrorCodes.OtherCluster, status,
                    $"{target.Authority} rejected the WebSocket request with HTTP status {status}", error);
        }
        catch (OperationCanceledException)
        {
            socket.Dispose();
            throw;
        }
    }
}

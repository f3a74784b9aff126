using System.Globalization;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Proxy;

/// <summary>
/// <c>/v1/topics/{topic}/stream</c> as WebSocket: connects to a node that answers and lets its messages through. Where the node
/// fails or goes silent, the stream ends with 1013, and the reader resumes after its last message, as with a node itself.
/// </summary>
internal sealed class StreamProxy(GatewayContext gateway)
{
    private const WebSocketCloseStatus TryAgainLater = (WebSocketCloseStatus)1013;

    /// <summary>Long enough for a slow name server; a silent node is skipped sooner.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(2);

    public async Task HandleAsync(HttpContext context)
    {
        (WebSocket connected, Uri address) = await ConnectAsync(context);
        using WebSocket node = connected;
        using WebSocket page = await context.WebSockets.AcceptWebSocketAsync();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, gateway.Ending);
        await using var watch = new SilenceWatch(gateway.Client, address, ending.Token);
        Task there = PumpAsync(node, page, watch.Token);
        Task back = PumpAsync(page, node, ending.Token);
        await Task.WhenAny(there, back);

        // A receive that is cancelled ends the connection, so the word comes first and is given time to be answered.
        await CloseAsync(page, node);
        await Task.WhenAny(back, Task.Delay(ClosePatience, ending.Token));
        await ending.CancelAsync();
        await Task.WhenAll(there, back);
    }

    private async Task<(WebSocket Socket, Uri Address)> ConnectAsync(HttpContext context)
    {
        string pathAndQuery = PassedPath.Of(context.Request);
        string last = "no node responded";
        foreach (Uri address in gateway.Cluster.Nodes.Select(node => node.ClientUri))
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
            patience.CancelAfter(ConnectTimeout);
            await using var watch = new SilenceWatch(gateway.Client, address, patience.Token);
            try
            {
                return (await gateway.Client.OpenWebSocketAsync(address, pathAndQuery, watch.Token), address);
            }
            catch (WiberApiException error)
                when (error.Status is >= StatusCodes.Status400BadRequest and < StatusCodes.Status500InternalServerError)
            {
                throw new ProblemException(new GatewayProblem(
                    error.Status.Value,
                    "refused",
                    string.Create(CultureInfo.InvariantCulture, $"the node rejected the WebSocket: HTTP status {error.Status}")));
            }
            catch (Exception error) when (error is WiberApiException or OperationCanceledException)
            {
                context.RequestAborted.ThrowIfCancellationRequested();
                last = $"{address.Authority}: {error.Message}";
            }
        }

        throw new ProblemException(new GatewayProblem(
            StatusCodes.Status503ServiceUnavailable, WiberErrorCodes.Unreachable, last));
    }

    private static async Task PumpAsync(WebSocket from, WebSocket to, CancellationToken cancellationToken)
    {
        byte[] block = new byte[32 * 1024];
        try
        {
            while (true)
            {
                ValueWebSocketReceiveResult received = await from.ReceiveAsync(block.AsMemory(), cancellationToken);
                if (received.MessageType == WebSocketMessageType.Close)
                {
                    return;
                }

                await to.SendAsync(
                    block.AsMemory(0, received.Count), received.MessageType, received.EndOfMessage, cancellationToken);
            }
        }
        catch (Exception error) when (error is WebSocketException or OperationCanceledException or IOException)
        {
            // One of the two is gone; the other is told.
        }
    }

    private static async Task CloseAsync(WebSocket page, WebSocket node)
    {
        using var patience = new CancellationTokenSource(ClosePatience);
        try
        {
            if (page.State is WebSocketState.Open or WebSocketState.CloseReceived)
            {
                (WebSocketCloseStatus status, string? reason) = node.CloseStatus is { } said and not WebSocketCloseStatus.Empty
                    ? (said, node.CloseStatusDescription)
                    : (TryAgainLater, "the connection to the node was lost; reconnect to resume the stream");
                await page.CloseOutputAsync(status, reason, patience.Token);
            }
        }
        catch (Exception error) when (error is WebSocketException or OperationCanceledException or IOException)
        {
            page.Abort();
        }
    }
}

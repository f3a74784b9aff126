using System.Net.Sockets;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>Sends health checks to the client ports of other nodes. Callers share a check that is in flight.</summary>
internal sealed class NodeChecks(string self, HttpMessageInvoker http, TimeSpan timeout)
{
    private readonly Dictionary<Uri, Task<NodeCheckResult>> _inFlight = [];

    public TimeSpan Timeout => timeout;

    public Task<NodeCheckResult> RunAsync(Uri node)
    {
        lock (_inFlight)
        {
            return _inFlight.GetValueOrDefault(node) ?? (_inFlight[node] = Task.Run(() => SendAsync(node)));
        }
    }

    private async Task<NodeCheckResult> SendAsync(Uri node)
    {
        using var expiry = new CancellationTokenSource(timeout);
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, "/healthz"));
        request.Headers.Add(WiberHeaders.Progress, "true");
        request.Headers.Add(RouteHeaders.ForwardedBy, self);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, expiry.Token);
            response.Headers.TryGetValues(WiberHeaders.Progress, out IEnumerable<string>? progress);
            return new NodeCheckResult(HasResponded: true, IsDown: false, progress?.First());
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException)
        {
            bool isDown = error.GetBaseException() is OtherClusterException or SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new NodeCheckResult(HasResponded: false, isDown, Progress: null);
        }
        finally
        {
            lock (_inFlight)
            {
                _inFlight.Remove(node);
            }
        }
    }
}

/// <summary>The result of a health check.</summary>
internal readonly record struct NodeCheckResult(bool HasResponded, bool IsDown, string? Progress);

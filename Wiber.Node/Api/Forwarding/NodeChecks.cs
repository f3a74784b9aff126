using System.Net.Sockets;

namespace Wiber.Node.Api.Forwarding;

/// <summary>Sends health checks to the client ports of other nodes. Callers share a check that is in flight.</summary>
internal sealed class NodeChecks(HttpMessageInvoker http, TimeSpan timeout)
{
    private readonly Dictionary<Uri, Task<NodeCheck>> _inFlight = [];

    public TimeSpan Timeout => timeout;

    public Task<NodeCheck> RunAsync(Uri node)
    {
        lock (_inFlight)
        {
            return _inFlight.GetValueOrDefault(node) ?? (_inFlight[node] = Task.Run(() => SendAsync(node)));
        }
    }

    private async Task<NodeCheck> SendAsync(Uri node)
    {
        using var expiry = new CancellationTokenSource(timeout);
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, "/healthz"));
        request.Headers.Add(ClusterGate.IdHeader, ClusterGate.UnknownId);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, expiry.Token);
            response.Headers.TryGetValues(ClusterGate.IdHeader, out IEnumerable<string>? ids);
            return new NodeCheck(HasResponded: true, IsRefused: false, ids?.First());
        }
        catch (Exception error) when (error is HttpRequestException or IOException or OperationCanceledException)
        {
            bool isRefused = error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
            return new NodeCheck(HasResponded: false, isRefused, ClusterId: null);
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
internal readonly record struct NodeCheck(bool HasResponded, bool IsRefused, string? ClusterId);

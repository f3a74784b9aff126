using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Slows a node's links to its peers, or its disk, until <see cref="HealAsync"/> is called or the node restarts.
    /// Client connections are not limited. The call replaces any previous slowdown.
    /// </summary>
    /// <param name="node">
    /// The base address of the node's client API. The node accepts this request only from its own machine.
    /// </param>
    /// <param name="slowdown">The delays and the rate.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or the node did not respond in time.</exception>
    public Task<NodeIsolation> SlowAsync(Uri node, NodeSlowdown slowdown, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(slowdown);
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(slowdown, WiberJsonContext.Default.NodeSlowdown);
        return InjectAsync(node, HttpMethod.Put, "/v1/slowdown", body, cancellationToken);
    }

    /// <summary>
    /// Sets the wall clock that a node sees ahead or back, until <see cref="HealAsync"/> is called or the node restarts.
    /// The machine's clock does not change. The call replaces any previous skew.
    /// </summary>
    /// <param name="node">
    /// The base address of the node's client API. The node accepts this request only from its own machine.
    /// </param>
    /// <param name="skew">Up to one hour. A negative value sets the clock back.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or the node did not respond in time.</exception>
    public Task<NodeIsolation> SkewClockAsync(Uri node, TimeSpan skew, CancellationToken cancellationToken = default)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new ClockSkew((long)skew.TotalMilliseconds), FaultJsonContext.Default.ClockSkew);
        return InjectAsync(node, HttpMethod.Put, "/v1/skew", body, cancellationToken);
    }

    /// <summary>Sends a request about faults to one node, without failover.</summary>
    internal Task<T> InjectAsync<T>(
        Uri node, HttpMethod method, string path, ReadOnlyMemory<byte> body, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        ApiRequest request = method == HttpMethod.Get ? Get(path, TimeSpan.Zero) : Change(method, path, body);
        return AskOneAsync(node, request with { AttemptTimeout = CommandTimeout }, type, cancellationToken);
    }

    private Task<NodeIsolation> InjectAsync(
        Uri node, HttpMethod method, string path, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) =>
        InjectAsync(node, method, path, body, WiberJsonContext.Default.NodeIsolation, cancellationToken);
}

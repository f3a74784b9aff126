using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Checks each new connection to a member's client port before it carries a client's token. Another cluster may have that address.
/// </summary>
internal static class ClusterHandshake
{
    /// <summary>Returns the connection unless its node rejects the id.</summary>
    /// <exception cref="OtherClusterException">The connection leads to another cluster.</exception>
    public static async ValueTask<Stream> RunAsync(Stream connection, string? clusterId, CancellationToken cancellationToken)
    {
        if (clusterId is null)
        {
            return connection;
        }

        string response = await HeadRequest.SendAsync(connection, RouteHeaders.ClusterId, clusterId, cancellationToken);
        return response.StartsWith("HTTP/1.1 421", StringComparison.Ordinal) ? throw new OtherClusterException() : connection;
    }
}

/// <summary>A member's address leads to another cluster.</summary>
internal sealed class OtherClusterException() : IOException("the address leads to another cluster");

using System.Text;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// Checks each new connection to a member's client port before it carries a client's token. Another cluster may have that address.
/// </summary>
internal static class ClusterHandshake
{
    private const int ResponseBytesMax = 4096;

    /// <summary>Returns the connection unless its node rejects the id.</summary>
    /// <exception cref="OtherClusterException">The connection leads to another cluster.</exception>
    public static async ValueTask<Stream> RunAsync(Stream connection, string? clusterId, CancellationToken cancellationToken)
    {
        if (clusterId is null)
        {
            return connection;
        }

        string request = $"HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n{ClusterGate.IdHeader}: {clusterId}\r\n\r\n";
        await connection.WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken);
        byte[] response = new byte[ResponseBytesMax];
        int length = 0;
        while (length < response.Length && !response.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
        {
            length += await connection.ReadAtLeastAsync(response.AsMemory(length), 1, cancellationToken: cancellationToken);
        }

        return response.AsSpan().StartsWith("HTTP/1.1 421"u8) ? throw new OtherClusterException() : connection;
    }
}

/// <summary>A member's address leads to another cluster.</summary>
internal sealed class OtherClusterException() : IOException("the address leads to another cluster");

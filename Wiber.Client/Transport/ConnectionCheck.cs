using System.Text;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>
/// Asks each new connection to an advertised address for its cluster id before a token is sent over it. The address was verified
/// earlier, but another cluster may have taken it since.
/// </summary>
internal static class ConnectionCheck
{
    private const int ResponseBytesMax = 4096;

    /// <summary>Runs as <see cref="SocketsHttpHandler.PlaintextStreamFilter"/>.</summary>
    /// <exception cref="WiberApiException">The connection leads to another cluster.</exception>
    public static async ValueTask<Stream> RunAsync(
        ClusterRoutes? routes, SocketsHttpPlaintextStreamFilterContext context, CancellationToken cancellationToken)
    {
        Stream stream = context.PlaintextStream;
        Uri target = context.InitialRequestMessage.RequestUri!;
        if (routes is not { HasTokens: true, Id: { } id }
            || context.InitialRequestMessage.Method == HttpMethod.Connect
            || routes.Seeds.Any(seed => seed.IdnHost == target.IdnHost && seed.Port == target.Port))
        {
            return stream;
        }

        var address = new Uri(target, "/");
        if (!routes.IsKnown(address))
        {
            return stream;
        }

        string request = $"HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n{RouteHeaders.ClusterId}: {id}\r\n\r\n";
        await stream.WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken).ConfigureAwait(false);
        byte[] buffer = new byte[ResponseBytesMax];
        int length = 0;
        while (length < buffer.Length && !buffer.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
        {
            length += await stream.ReadAtLeastAsync(buffer.AsMemory(length), 1, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        if (Encoding.ASCII.GetString(buffer, 0, length).Contains($"\r\n{RouteHeaders.ClusterId}: {id}\r\n", StringComparison.OrdinalIgnoreCase))
        {
            return stream;
        }

        // The node may also be a member that has lost its data, so the caller retries through an entry.
        routes.NoteFailure(address, isOtherCluster: true);
        throw new WiberApiException(
            WiberErrorCodes.Unreachable, null, $"{target.Authority} did not confirm that it belongs to cluster {id}");
    }
}

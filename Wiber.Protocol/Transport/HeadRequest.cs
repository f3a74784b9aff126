using System.Text;

namespace Wiber.Protocol.Transport;

/// <summary>Sends <c>HEAD /healthz</c> on a new connection, before its pool can use it.</summary>
internal static class HeadRequest
{
    private const int ResponseBytesMax = 16 * 1024;

    /// <summary>Returns the status line and the headers of the response.</summary>
    public static async Task<string> SendAsync(Stream connection, string header, string value, CancellationToken cancellationToken)
    {
        byte[] request = Encoding.ASCII.GetBytes($"HEAD /healthz HTTP/1.1\r\nHost: localhost\r\n{header}: {value}\r\n\r\n");
        await connection.WriteAsync(request, cancellationToken).ConfigureAwait(false);
        byte[] buffer = new byte[ResponseBytesMax];
        int length = 0;
        while (length < buffer.Length && !buffer.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
        {
            length += await connection.ReadAtLeastAsync(buffer.AsMemory(length), 1, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        return Encoding.ASCII.GetString(buffer, 0, length);
    }
}

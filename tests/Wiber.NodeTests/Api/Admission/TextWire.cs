using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Wiber.NodeTests.Api.Admission;

/// <summary>A client of the line protocol or the chat.</summary>
internal static class TextWire
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Sends lines over a new connection, and returns the response to the last, or null if the node closed the connection.</summary>
    public static async Task<string?> CallAsync(int port, params string[] lines)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, port, timeout.Token);
        using var reader = new StreamReader(connection.GetStream());
        string? response = null;
        foreach (string line in lines)
        {
            await reader.BaseStream.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"), timeout.Token);
            response = await reader.ReadLineAsync(timeout.Token);
        }

        return response;
    }
}

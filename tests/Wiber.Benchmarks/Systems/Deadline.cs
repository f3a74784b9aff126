using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Wiber.Benchmarks.Systems;

/// <summary>Waits for what a system needs time for.</summary>
internal static class Deadline
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    /// <summary>Only a broken system needs so long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>Asks until the answer is yes.</summary>
    /// <exception cref="TimeoutException">It did not come.</exception>
    public static async Task WaitUntilAsync(Func<Task<bool>> condition, string what, CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(start) > Patience)
            {
                throw new TimeoutException($"waited {Patience.TotalSeconds:0} s for {what}");
            }

            await Task.Delay(Interval, cancellationToken);
        }
    }

    /// <summary>Waits until somebody listens on a port of this machine.</summary>
    /// <exception cref="TimeoutException">Nobody did.</exception>
    public static Task WaitForPortAsync(int port, string what, CancellationToken cancellationToken) =>
        WaitForPortAsync(new IPEndPoint(IPAddress.Loopback, port), what, cancellationToken);

    public static Task WaitForPortAsync(IPEndPoint address, string what, CancellationToken cancellationToken) =>
        WaitUntilAsync(() => IsListeningAsync(address, cancellationToken), what, cancellationToken);

    private static async Task<bool> IsListeningAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return true;
        }
        catch (SocketException)
        {
            // Not yet.
            return false;
        }
    }
}

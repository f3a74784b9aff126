using System.Net;
using System.Net.Sockets;

namespace Wiber.Protocol.Transport;

/// <summary>Windows resends a SYN that was refused, and reports the refusal only after 2 s. Most probes have timed out by then.</summary>
internal static class SynRetries
{
    /// <summary>SIO_TCP_INITIAL_RTO.</summary>
    private const int InitialRto = unchecked((int)0x98000011);

    /// <summary>TCP_INITIAL_RTO_PARAMETERS: an unspecified round-trip time, and no retransmissions.</summary>
    private static readonly byte[] None = [0xFF, 0xFF, 0xFE, 0];

    /// <summary>Makes a socket report a refusal at once if it will connect to loopback addresses, where no SYN is lost.</summary>
    public static void DisableForLoopback(Socket socket, params IPAddress[] addresses)
    {
        if (!OperatingSystem.IsWindowsVersionAtLeast(10, 0, 16299) || !addresses.All(IPAddress.IsLoopback))
        {
            return;
        }

        try
        {
            socket.IOControl(InitialRto, None, null);
        }
        catch (SocketException)
        {
            // Without the option, a refusal only takes longer.
        }
    }
}

using System.Net;
using System.Net.Sockets;

namespace Wiber.Platform.Processes;

/// <summary>Checks whether a local port is in use.</summary>
internal static class PortState
{
    /// <summary>Determines whether a port is in use, or cannot be bound for another reason.</summary>
    /// <param name="host">The IP address, or a host name, which stands for its addresses on this machine.</param>
    /// <param name="port">The port.</param>
    public static bool IsTaken(string host, int port) => IPAddress.TryParse(host, out IPAddress? address)
        ? IsTaken(address, port)
        : LocalCluster.FindOwnAddresses(host).DefaultIfEmpty(IPAddress.Loopback).Any(each => IsTaken(each, port));

    /// <summary>Whether a port of this machine has a listener. The system also accepts connections for a suspended process.</summary>
    internal static bool AcceptsConnections(IPAddress address, int port)
    {
        try
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.ConnectAsync(address, port, timeout.Token).AsTask().GetAwaiter().GetResult();
            return true;
        }
        catch (Exception error) when (error is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    private static bool IsTaken(IPAddress address, int port)
    {
        // macOS lets a socket bind to one address while another program listens on all.
        if (OperatingSystem.IsMacOS() && AcceptsConnections(address, port))
        {
            return true;
        }

        try
        {
            using var listener = new TcpListener(address, port);
            listener.Start();
            return false;
        }
        catch (SocketException)
        {
            return true;
        }
    }
}

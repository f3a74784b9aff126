using System.Net;
using System.Net.Sockets;
using Wiber.Platform.Processes;

namespace Wiber.UnitTests.Client.Processes;

public sealed class PortStateTests
{
    [Fact]
    public void A_listener_is_found_even_if_its_process_does_not_accept()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        int port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        Assert.False(PortState.AcceptsConnections(IPAddress.Loopback, port));

        socket.Listen();

        Assert.True(PortState.AcceptsConnections(IPAddress.Loopback, port));
    }
}

using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Wiber.Node.Api.Connections;

namespace Wiber.UnitTests.Api.Connections;

public sealed class QuietSocketTests
{
    [Fact]
    public void A_connection_that_closes_before_its_first_wait_is_not_retained()
    {
        WeakReference quiet = WaitOnClosedSocket();
        GC.Collect();
        Assert.False(quiet.IsAlive);
    }

    /// <summary>The order in <see cref="ClientSocket"/> when an abort races with a wait: the socket closes first.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference WaitOnClosedSocket()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var quiet = new QuietSocket(socket);
        socket.Dispose();
        Assert.Throws<ObjectDisposedException>(() => { _ = quiet.WaitAsync(); });
        return new WeakReference(quiet);
    }
}

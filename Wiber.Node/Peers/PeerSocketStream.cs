using System.Net.Sockets;

namespace Wiber.Node.Peers;

/// <summary>
/// A connection to another node, whose end is nothing special. The framework puts the names of the calling methods into each
/// error of an asynchronous call, and native code sorts those of all its methods for the first one: 15 ms of processor time on
/// each node that sees its leader go. So what can be done at once is done without it, errors too.
/// </summary>
/// <param name="socket">A connected socket. <see cref="PeerConnector"/> may close it at any time.</param>
/// <param name="onClosed">Called after the stream is disposed.</param>
internal sealed class PeerSocketStream(Socket socket, Action onClosed) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>What a socket takes that has room for anything.</summary>
    private const int AtOnceBytesMax = 16 * 1024;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            if (buffer.IsEmpty || !Socket.Poll(0, SelectMode.SelectRead))
            {
                return base.ReadAsync(buffer, cancellationToken);
            }

            int read = Socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
            return error == SocketError.Success ? ValueTask.FromResult(read) : ValueTask.FromException<int>(Broken(error));
        }
        catch (ObjectDisposedException)
        {
            return ValueTask.FromException<int>(Broken(SocketError.ConnectionAborted));
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            // Elsewhere there may be room for a part, and the rest would be waited for here.
            if (!OperatingSystem.IsLinux() || buffer.Length > AtOnceBytesMax || !Socket.Poll(0, SelectMode.SelectWrite))
            {
                return base.WriteAsync(buffer, cancellationToken);
            }

            Socket.Send(buffer.Span, SocketFlags.None, out SocketError error);
            return error == SocketError.Success ? ValueTask.CompletedTask : ValueTask.FromException(Broken(error));
        }
        catch (ObjectDisposedException)
        {
            return ValueTask.FromException(Broken(SocketError.ConnectionAborted));
        }
    }

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (disposing)
        {
            onClosed();
        }
    }

    private static IOException Broken(SocketError error)
    {
        var inner = new SocketException((int)error);
        return new IOException(inner.Message, inner);
    }
}

using System.Net.Sockets;

namespace Wiber.Client.Transport;

/// <summary>
/// A connection that threads block on. Once anything asynchronous was done with a socket, the system has another thread wait for it
/// and wake this one; here nothing ever is. The asynchronous members are for the handshakes, which libraries do.
/// </summary>
internal sealed class BlockingStream(Socket socket) : Stream
{
    /// <summary>What a socket takes that has room for anything.</summary>
    private const int AtOnceBytesMax = 16 * 1024;

    /// <summary>A slow handshake must not block the thread pool, which the other connections of the process need for theirs.</summary>
    private static readonly TaskFactory OwnThreads = new(
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskContinuationOptions.None, TaskScheduler.Default);

    public SocketMeter Meter { get; } = new(socket);

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Connects to a place.</summary>
    /// <exception cref="SocketException">Nobody listens there.</exception>
    public static async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        using CancellationTokenRegistration cancelled = cancellationToken.Register(socket.Dispose);
        try
        {
            await OwnThreads.StartNew(() => socket.Connect(host, port), CancellationToken.None).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            throw;
        }
    }

    /// <summary>Whether so much can be written without waiting for the other side.</summary>
    public bool TakesAtOnce(int bytes) => bytes <= AtOnceBytesMax && socket.Poll(0, SelectMode.SelectWrite);

    public override int Read(Span<byte> buffer)
    {
        try
        {
            return socket.Receive(buffer);
        }
        catch (SocketException error)
        {
            throw new IOException(error.Message, error);
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(OwnThreads.StartNew(() => Read(buffer.Span), cancellationToken));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        try
        {
            Meter.NoteSubmitted(buffer.Length);
            while (!buffer.IsEmpty)
            {
                int sent = socket.Send(buffer[..Math.Min(buffer.Length, SocketMeter.ChunkBytes)]);
                Meter.NoteBuffered(sent);
                buffer = buffer[sent..];
            }
        }
        catch (SocketException error)
        {
            throw new IOException(error.Message, error);
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
    {
        Write(buffer, offset, count);
        return Task.CompletedTask;
    }

    public override void Flush()
    {
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        socket.Dispose();
        base.Dispose(disposing);
    }
}

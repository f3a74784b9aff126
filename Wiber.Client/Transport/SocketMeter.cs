using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>Counts the bytes of one connection, below TLS.</summary>
internal sealed class SocketMeter(Socket socket)
{
    /// <summary>Large writes are split, because a write reports nothing until all of it is in the send buffer.</summary>
    public const int ChunkBytes = 64 * 1024;

    // TCP_INFO of Linux, tcp(7); the field is tcpi_bytes_acked of linux/tcp.h.
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;
    private const int BytesAckedAt = 120;

    private long _received;
    private long _submitted;
    private long _buffered;

    public void NoteReceived(int bytes) => Interlocked.Add(ref _received, bytes);

    public void NoteSubmitted(int bytes) => Interlocked.Add(ref _submitted, bytes);

    public void NoteBuffered(int bytes) => Interlocked.Add(ref _buffered, bytes);

    /// <summary>Bytes count as delivered when the peer acknowledges them on Linux, and elsewhere when the send buffer accepts them.</summary>
    public ByteCounts Read()
    {
        var counts = new ByteCounts(this, Volatile.Read(ref _received), Volatile.Read(ref _submitted), Volatile.Read(ref _buffered));
        Span<byte> info = stackalloc byte[BytesAckedAt + sizeof(long)];
        try
        {
            bool hasInfo = OperatingSystem.IsLinux() && socket.GetRawSocketOption(TcpLevel, TcpInfo, info) == info.Length;
            long acknowledged = hasInfo ? MemoryMarshal.Read<long>(info[BytesAckedAt..]) : 0;
            return counts with { Delivered = acknowledged > 0 ? acknowledged : counts.Delivered, HasUnread = socket.Available > 0 };
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The connection is closed, which its request is about to report.
            return counts;
        }
    }
}

/// <summary>A pooled HTTP connection that attaches its <see cref="SocketMeter"/> to the attempt that writes to it.</summary>
internal sealed class MeteredStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    private readonly SocketMeter _meter = new(socket);

    /// <summary>Receives the meter for the current attempt. <see cref="SocketsHttpHandler"/> does not expose a request's connection.</summary>
    public static AsyncLocal<StrongBox<SocketMeter?>?> Writer { get; } = new();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int read = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        _meter.NoteReceived(read);
        return read;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Writer.Value?.Value = _meter;
        _meter.NoteSubmitted(buffer.Length);
        while (!buffer.IsEmpty)
        {
            int bytes = Math.Min(buffer.Length, SocketMeter.ChunkBytes);
            await base.WriteAsync(buffer[..bytes], cancellationToken).ConfigureAwait(false);
            _meter.NoteBuffered(bytes);
            buffer = buffer[bytes..];
        }
    }
}

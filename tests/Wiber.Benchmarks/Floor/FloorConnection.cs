using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Wiber.Benchmarks.Floor;

/// <summary>
/// A connection that blocks: one way go frames, each an i32 with its content's length, an i64 with its number, and the content;
/// the other way the numbers of those that are on disk.
/// </summary>
internal sealed class FloorConnection(TcpClient client) : IDisposable
{
    public const int HeaderBytes = sizeof(int) + sizeof(long);

    /// <summary>The number of a frame that makes its connection the consumer. The connection's next frame ends it.</summary>
    public const long Subscribe = -1;

    private readonly NetworkStream _stream = client.GetStream();
    private byte[] _frame = new byte[4096];

    public static FloorConnection Open(int port) => new(new TcpClient(IPAddress.Loopback.ToString(), port) { NoDelay = true });

    /// <summary>Serves each connection on a thread of its own, and never returns.</summary>
    public static void ServeAll(int port, Action<FloorConnection> serve)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        while (true)
        {
            TcpClient client = listener.AcceptTcpClient();
            client.NoDelay = true;
            new Thread(() =>
            {
                using var connection = new FloorConnection(client);
                serve(connection);
            }).Start();
        }
    }

    /// <summary>Writes what stands in front of a frame's content.</summary>
    public static void WriteHeader(Span<byte> frame, long number)
    {
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - HeaderBytes);
        BinaryPrimitives.WriteInt64LittleEndian(frame[sizeof(int)..], number);
    }

    public static long NumberOf(ReadOnlySpan<byte> frame) => BinaryPrimitives.ReadInt64LittleEndian(frame[sizeof(int)..]);

    /// <summary>Returns the size of the first of several frames.</summary>
    public static int SizeOf(ReadOnlySpan<byte> frames) => HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(frames);

    public void Send(ReadOnlySpan<byte> frame) => _stream.Write(frame);

    /// <summary>Waits for a frame, header and content. It holds until the next one.</summary>
    /// <returns>The frame; nothing once the other side has ended the connection.</returns>
    public ReadOnlySpan<byte> Receive()
    {
        if (_stream.ReadAtLeast(_frame.AsSpan(0, HeaderBytes), HeaderBytes, throwOnEndOfStream: false) < HeaderBytes)
        {
            return [];
        }

        int bytes = SizeOf(_frame);
        if (_frame.Length < bytes)
        {
            Array.Resize(ref _frame, bytes * 2);
        }

        _stream.ReadExactly(_frame, HeaderBytes, bytes - HeaderBytes);
        return _frame.AsSpan(0, bytes);
    }

    /// <summary>Tells the sender of a frame that it is on disk.</summary>
    public void Answer(long number)
    {
        Span<byte> answer = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(answer, number);
        _stream.Write(answer);
    }

    /// <summary>Waits for the number of a frame that is on disk.</summary>
    public long ReceiveAnswer()
    {
        Span<byte> answer = stackalloc byte[sizeof(long)];
        _stream.ReadExactly(answer);
        return BinaryPrimitives.ReadInt64LittleEndian(answer);
    }

    public void Dispose() => client.Dispose();
}

using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Wiber.Testing.Networks;

/// <summary>
/// Relays TCP connections from one loopback port to another, with a delay and a rate that all connections share. It needs no
/// privileges. For packet loss and real congestion control, use <see cref="NodeNetwork.Shape"/>.
/// </summary>
public sealed class ShapedRelay : IDisposable
{
    private const int BufferBytes = 64 * 1024;
    private const int ChunksInFlightMax = 1024;
    private const double ChunkSeconds = 0.01;

    // Reading this far ahead keeps the link busy when a timer fires late.
    private static readonly TimeSpan Queue = TimeSpan.FromMilliseconds(30);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Direction _up = new();
    private readonly Direction _down = new();
    private int _connections;

    /// <param name="target">An address on 127.0.0.1.</param>
    /// <param name="shape">The link; unlimited if null.</param>
    public ShapedRelay(Uri target, LinkShape? shape = null)
    {
        Shape = shape ?? LinkShape.Unlimited;
        _listener.Server.ReceiveBufferSize = BufferBytes;
        _listener.Start();
        Uri = new UriBuilder(target) { Port = ((IPEndPoint)_listener.LocalEndpoint).Port }.Uri;
        _ = Task.Run(() => AcceptAsync(target.Port));
    }

    /// <summary>The target's address with the relay's port.</summary>
    public Uri Uri { get; }

    /// <summary>A change also applies to open connections.</summary>
    public LinkShape Shape
    {
        get;
        set => field = value.LossPercent == 0 ? value : throw new ArgumentException("A TCP relay cannot drop packets.", nameof(value));
    }

    /// <summary>While true, connections stay open and deliver nothing.</summary>
    public bool IsSilent { get; set; }

    /// <summary>The bytes delivered to the target.</summary>
    public long BytesUp => Interlocked.Read(ref _up.Bytes);

    /// <summary>The bytes delivered to clients.</summary>
    public long BytesDown => Interlocked.Read(ref _down.Bytes);

    /// <summary>The number of connections accepted so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    public void Dispose()
    {
        _stop.Cancel();
        _listener.Dispose();
    }

    private static async Task UntilClosedAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // An endpoint closed its socket, or the relay was disposed.
        }
    }

    private Task AcceptAsync(int port) => UntilClosedAsync(async () =>
    {
        while (!_stop.IsCancellationRequested)
        {
            Socket client = await _listener.AcceptSocketAsync(_stop.Token);
            Interlocked.Increment(ref _connections);
            _ = UntilClosedAsync(() => RelayAsync(client, port));
        }
    });

    private async Task RelayAsync(Socket accepted, int port)
    {
        using Socket client = accepted;
        using var target = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = BufferBytes };
        client.NoDelay = target.NoDelay = true;

        // The handshake takes a round trip.
        await Task.Delay(TimeSpan.FromMilliseconds(Shape.RoundTripMs), _stop.Token);
        await target.ConnectAsync(IPAddress.Loopback, port, _stop.Token);
        await Task.WhenAll(CopyAsync(client, target, _up), CopyAsync(target, client, _down));
    }

    private async Task CopyAsync(Socket from, Socket to, Direction direction)
    {
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        var chunks = Channel.CreateBounded<Chunk>(ChunksInFlightMax);
        Task delivery = DeliverThenCloseAsync();
        await UntilClosedAsync(() => ReceiveAsync(from, chunks.Writer, direction, closed.Token));
        chunks.Writer.Complete();
        await delivery;

        async Task DeliverThenCloseAsync()
        {
            await UntilClosedAsync(() => DeliverAsync(chunks.Reader, to, direction));
            await closed.CancelAsync();
        }
    }

    private async Task ReceiveAsync(Socket from, ChannelWriter<Chunk> chunks, Direction direction, CancellationToken closed)
    {
        byte[] buffer = new byte[BufferBytes];
        while (true)
        {
            // The size of a chunk depends on the shape at the time when data arrives.
            await from.ReceiveAsync(Memory<byte>.Empty, closed);
            LinkShape shape = Shape;
            double bytesPerSecond = shape.Megabits == 0 ? double.PositiveInfinity : shape.BitsPerSecond / 8;
            int count = await from.ReceiveAsync(buffer.AsMemory(0, (int)Math.Clamp(bytesPerSecond * ChunkSeconds, 1, BufferBytes)), closed);
            if (count == 0)
            {
                return;
            }

            TimeSpan sent = direction.Reserve(_clock.Elapsed, TimeSpan.FromSeconds(count / bytesPerSecond));
            await chunks.WriteAsync(new Chunk(buffer[..count], sent + TimeSpan.FromMilliseconds(shape.RoundTripMs / 2)), closed);
            await WaitUntilAsync(sent - Queue);
        }
    }

    private async Task DeliverAsync(ChannelReader<Chunk> chunks, Socket to, Direction direction)
    {
        await foreach (Chunk chunk in chunks.ReadAllAsync(_stop.Token))
        {
            await WaitUntilAsync(chunk.Due);
            Interlocked.Add(ref direction.Bytes, chunk.Bytes.Length);
            await to.SendAsync(chunk.Bytes, _stop.Token);
        }

        await WaitUntilAsync(TimeSpan.Zero);
        to.Shutdown(SocketShutdown.Send);
    }

    private async Task WaitUntilAsync(TimeSpan time)
    {
        while ((IsSilent ? Queue : time - _clock.Elapsed) is { Ticks: > 0 } left)
        {
            await Task.Delay((int)Math.Ceiling(left.TotalMilliseconds), _stop.Token);
        }
    }

    private readonly record struct Chunk(byte[] Bytes, TimeSpan Due);

    private sealed class Direction
    {
        public long Bytes;

        private readonly Lock _lock = new();
        private TimeSpan _busyUntil;

        /// <summary>Occupies the link for a duration, and returns the end of it.</summary>
        public TimeSpan Reserve(TimeSpan now, TimeSpan duration)
        {
            lock (_lock)
            {
                return _busyUntil = (_busyUntil > now ? _busyUntil : now) + duration;
            }
        }
    }
}

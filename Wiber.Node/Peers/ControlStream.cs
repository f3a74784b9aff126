using System.Threading.Channels;
using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>
/// The second connection of a <see cref="PeerLink"/>, for small messages that must not wait behind entries, neither in a socket
/// buffer nor during a TCP retransmission. It lives as long as the main connection. The link works without it.
/// </summary>
internal sealed class ControlStream : IAsyncDisposable
{
    private const int MessagesMax = 4_096;

    private readonly Channel<RaftMessage> _queue = Channel.CreateBounded<RaftMessage>(MessagesMax);
    private readonly CancellationTokenSource _stop = new();
    private readonly PeerLinkOptions _link;
    private readonly PeerTraffic _traffic;
    private readonly Func<ushort> _version;
    private readonly Task _run;

    private volatile PeerFrameWriter? _writer;
    private bool _hasQueued;

    public ControlStream(PeerLinkOptions link, PeerTraffic traffic, HttpMessageInvoker http, Uri peer, Func<ushort> version)
    {
        _link = link;
        _traffic = traffic;
        _version = version;
        _run = KeepConnectedAsync(http, new Uri(peer, PeerProtocol.ControlPath));
    }

    public static bool Carries(RaftMessage message) => message is Heartbeat or HeartbeatReply or ReadIndexReply;

    /// <summary>Queues a message; false if the stream is closed or full. One caller at a time, like <see cref="Flush"/>.</summary>
    public bool TrySend(RaftMessage message)
    {
        _hasQueued = true;
        return _writer is not null && _queue.Writer.TryWrite(message);
    }

    public void Flush()
    {
        if (_hasQueued)
        {
            _hasQueued = false;
            _writer?.Flush();
        }
    }

    /// <summary>Keeps the peer's read from timing out. Only the main stream reports on the other direction.</summary>
    public void Ping() => _writer?.Ping(isReceiving: true);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private async Task KeepConnectedAsync(HttpMessageInvoker http, Uri target)
    {
        while (true)
        {
            // The first delay keeps the handshake away from the start of a node and from its first election.
            await Task.Delay(_link.Liveness.PingInterval, _link.Liveness.Time, _stop.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            if (_link.HasInbound())
            {
                await StreamAsync(http, target);
            }
        }
    }

    private async Task StreamAsync(HttpMessageInvoker http, Uri target)
    {
        using var ended = new LinkedTimeout(_link.Liveness.Time, _stop.Token);
        var content = new PeerStreamContent(WriteFramesAsync, ended);
        using HttpRequestMessage request = content.CreateRequest(target, _link);
        try
        {
            (await http.SendAsync(request, ended.Token)).Dispose();
        }
        catch (Exception exception) when (TransportError.IsFailedTry(exception, CancellationToken.None))
        {
            // The main stream has the same path, and reports its failures.
        }

        await ended.CancelAsync();
        await content.Writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WriteFramesAsync(Stream stream, CancellationToken cancellationToken)
    {
        using var writer = new PeerFrameWriter(_queue.Reader, stream, _link.Hello, _version, _traffic, cancellationToken);
        _writer = writer;
        Ping();
        await writer.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _writer = null;
    }
}

using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// The timeout of one attempt, which progress restarts (<see cref="RequestProgress"/>).
/// If the attempt has to open a connection, name resolution does not count, and the handshake gets extra
/// time once the host has accepted the connection. A host that drops packets gets no extra time, and neither does a node that is
/// known to be silent.
/// </summary>
/// <remarks>
/// <see cref="SocketsHttpHandler"/> continues to open a connection after its request has timed out, and pools it for the next attempt.
/// </remarks>
internal sealed class AttemptTimer : IDisposable
{
    private static readonly HttpRequestOptionsKey<AttemptTimer> Key = new(nameof(AttemptTimer));

    private readonly LinkedTimeout _source;
    private readonly NodeContact _node;

    /// <summary>The address that the connection leads to, which is not the node's if the request is forwarded.</summary>
    private readonly NodeContact _entry;
    private readonly TimeSpan _timeout;
    private readonly object _sync = new();
    private readonly long _start;
    private readonly TimeProvider _time;
    private readonly long _waitMs;
    private readonly CallTimer? _call;
    private readonly RequestBody? _body;
    private readonly NodeHealth _health;
    private readonly bool _holdsSlot;
    private readonly RequestProgress _progress;
    private readonly ITimer _poll;
    private long _expiry;
    private long _connectStart;
    private long _connectedAt;
    private bool _isDisposed;

    public AttemptTimer(
        HttpRequestMessage message, ApiRequest request, NodeHealth health, Uri node, Uri entry, CancellationToken cancellationToken)
    {
        _time = health.Time;
        _start = _time.NowMs();
        _node = health[node];
        _entry = health[entry];
        _health = health;
        _timeout = request.AttemptTimeout;
        _waitMs = (long)request.Wait.TotalMilliseconds;
        _call = request.Call;
        _body = message.Content as RequestBody;
        _holdsSlot = request.Limit is not null;
        _source = new LinkedTimeout(_time, cancellationToken);
        _source.CancelAfter(_timeout);
        _expiry = _start + (long)_timeout.TotalMilliseconds;
        message.Options.Set(Key, this);
        _progress = new RequestProgress(health, node)
        {
            IgnoresReports = request.Call is null || !(request.IsWrite || request.IsBridged),
            BodyBytes = message.Content?.Headers.ContentLength ?? 0,
        };
        MeteredStream.Writer.Value = _progress;
        _poll = _time.CreatePeriodicTimer(static timer => ((AttemptTimer)timer!).Poll(), this, Timing.ProgressPollMs);
    }

    public CancellationToken Token => _source.Token;

    /// <summary>Records that the response headers have arrived.</summary>
    public void NoteResponse(HttpResponseMessage response)
    {
        _node.NoteResponse();
        if (_holdsSlot && response.IsSuccessStatusCode)
        {
            _health.LastProgress = _time.NowMs();
        }
    }

    /// <summary>Opens a TCP connection for <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    /// <exception cref="SocketException">The name is unknown, or the host refuses the connection.</exception>
    public static async Task<Socket> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        context.InitialRequestMessage.Options.TryGetValue(Key, out AttemptTimer? timer);
        timer?.BeginConnect();
        IPAddress[] addresses = await ResolveAsync(context.DnsEndPoint.Host, cancellationToken).ConfigureAwait(false);
        timer?.Restart(TimeSpan.Zero);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            SynRetries.DisableForLoopback(socket, addresses);
            await socket.ConnectAsync(addresses, context.DnsEndPoint.Port, cancellationToken).ConfigureAwait(false);
            timer?.Restart(Timing.HandshakeTime);
            timer?._entry.NoteConnection(socket, addresses);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Records how long a connection took to open. The tunnel of a forward proxy is not timed.</summary>
    public static void EndConnect(SocketsHttpPlaintextStreamFilterContext context)
    {
        if (context.InitialRequestMessage.Options.TryGetValue(Key, out AttemptTimer? timer) && timer._connectStart != 0)
        {
            if (context.PlaintextStream is SslStream)
            {
                timer._entry.NoteHandshake();
            }

            Volatile.Write(ref timer._connectedAt, timer._time.NowMs());
            timer._node.NoteSetup(timer._time.GetElapsedTime(timer._connectStart));
        }
    }

    public void Dispose()
    {
        lock (_sync)
        {
            _isDisposed = true;
        }

        _poll.Dispose();
        _source.Dispose();
    }

    /// <summary>The system's resolver cannot be canceled on every platform, and it rejects the address 0.0.0.0.</summary>
    private static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        IPAddress.TryParse(host, out IPAddress? address)
            ? Task.FromResult<IPAddress[]>([address])
            : Dns.GetHostAddressesAsync(host, cancellationToken).WaitAsync(cancellationToken);

    private void Poll()
    {
        lock (_sync)
        {
            // A node cannot hold a write that still waits for its connection, and asking would open another one.
            long due = Math.Max(_start, Volatile.Read(ref _connectedAt)) + _waitMs;
            long last = _isDisposed ? 0 : _progress.Poll(due, _body is { WasStarted: false } ? null : _call?.Probe);
            if (last <= _start)
            {
                return;
            }

            _call?.NoteProgress(last);
            long expiry = last + (long)_timeout.TotalMilliseconds - _waitMs;
            if (expiry > _expiry && _timeout != Timeout.InfiniteTimeSpan)
            {
                _expiry = expiry;
                _source.CancelAfter(TimeSpan.FromMilliseconds(Math.Max(expiry - _time.NowMs(), 0)));
            }
        }
    }

    private void BeginConnect()
    {
        _connectStart = _time.GetTimestamp();
        _node.NoteConnecting();
        Restart(Timing.SetupTimeMax);
    }

    private void Restart(TimeSpan extra)
    {
        lock (_sync)
        {
            if (!_isDisposed && !_node.IsSilent && _timeout != Timeout.InfiniteTimeSpan)
            {
                _source.CancelAfter(_timeout + extra);
                _expiry = _time.NowMs() + (long)(_timeout + extra).TotalMilliseconds;
            }
        }
    }
}

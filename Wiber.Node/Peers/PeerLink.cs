using System.Collections.Immutable;
using System.Net.Sockets;
using System.Threading.Channels;
using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>
/// The way from this node to one peer: a bounded queue and one long HTTP request whose body never ends. While the peer is away
/// it is looked for wherever it may be, and messages are dropped; Raft repeats what matters. A connection that does not
/// deliver is replaced, see <see cref="PeerLiveness"/>.
/// </summary>
internal sealed class PeerLink : IAsyncDisposable
{
    private const int MessagesMax = 4_096;

    /// <summary>Long enough for a reboot. A peer that is silent for longer may have restarted on the other side of a partition.</summary>
    private const int PresumedDownMs = 300_000;

    private static readonly TimeSpan RetryDelayMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromMilliseconds(500);

    // Why the peer was not reached since it was last connected, by the places that were tried. Replaced as a whole.
    private volatile ImmutableDictionary<Uri, string> _failures = ImmutableDictionary<Uri, string>.Empty;

    private readonly Channel<RaftMessage> _queue;
    private readonly CancellationTokenSource _stop = new();
    private readonly PeerLinkOptions _options;
    private readonly PeerTraffic _traffic;
    private readonly HttpMessageInvoker _http;
    private readonly ILogger _logger;
    private readonly Action<Exception> _onFatal;
    private readonly DuplicateWatch _duplicate;

    private Task _run = Task.CompletedTask;
    private volatile bool _isConnected;
    private long _presumedDownUntilMs;
    private long _outdatedUntilMs;
    private int _fenced;
    private volatile PeerFrameWriter? _writer;
    private volatile ControlStream? _control;
    private volatile Attempt? _attempt;
    private long _confirmedAt;
    private bool _hasQueued;
    private ushort _version = MessageVersion.Baseline;

    public PeerLink(
        PeerLinkOptions options,
        PeerTraffic traffic,
        HttpMessageInvoker http,
        ILogger logger,
        Action<Exception> onFatal)
    {
        _options = options;
        _traffic = traffic;
        _http = http;
        _logger = logger;
        _onFatal = onFatal;
        _duplicate = new DuplicateWatch(options.Liveness);
        _queue = Channel.CreateBounded<RaftMessage>(
            new BoundedChannelOptions(MessagesMax) { FullMode = BoundedChannelFullMode.DropWrite },
            dropped => traffic.NoteFailure(options.Hello.To, dropped));
    }

    /// <summary>Whether data currently flows in both directions.</summary>
    public bool IsDelivering => _isConnected && _options.HasInbound();

    /// <summary>
    /// Whether the peer closed a working stream, and its host has been silent since. That is how a stopped node appears through a
    /// firewall that drops connections to closed ports. In a partition, the stream goes silent first.
    /// </summary>
    public bool IsPresumedDown => Time.NowMs() < Volatile.Read(ref _presumedDownUntilMs);

    /// <summary>The version of what is said to the peer.</summary>
    public ushort Version
    {
        get => Volatile.Read(ref _version);
        set => Volatile.Write(ref _version, value);
    }

    /// <summary>Messages that wait for the connection to take them.</summary>
    public int QueuedMessages => _queue.Reader.Count;

    /// <summary>Why the link does not deliver; null while it does, and before the first attempt has failed.</summary>
    public string? Problem => IsOutdated ? MessageVersion.OutdatedProblem
        : _failures is { IsEmpty: false } failures
            ? string.Join("; ", failures.Select(failure => $"{failure.Key.Authority}: {failure.Value}").Order(StringComparer.Ordinal))
        : _isConnected && !IsDelivering ? "the connection is open, but no data arrives from the peer"
        : null;

    private TimeProvider Time => _options.Liveness.Time;

    private bool IsOutdated => Time.NowMs() < Volatile.Read(ref _outdatedUntilMs);

    public void Start() => _run = Task.Run(RunAsync);

    /// <summary>Queues a message, or drops it if the peer is away or too slow. One caller at a time, like <see cref="Flush"/>.</summary>
    public void Send(RaftMessage message)
    {
        if ((ControlStream.Carries(message) && _control?.TrySend(message) == true) || message is Heartbeat or HeartbeatReply)
        {
            return;
        }

        // Heartbeats that pile up behind a backlog must leave capacity for entries: after a gap, Raft resends all that follow.
        if (_isConnected && (message is not AppendEntries { Entries.Count: 0 } || QueuedMessages < MessagesMax / 4))
        {
            _queue.Writer.TryWrite(message);
            _hasQueued = true;
        }
        else
        {
            _traffic.NoteFailure(_options.Hello.To, message);
        }
    }

    /// <summary>Writes what is queued, as far as the connection takes it at once; the rest follows.</summary>
    public void Flush()
    {
        _control?.Flush();
        if (_hasQueued)
        {
            _hasQueued = false;
            _writer?.Flush();
        }
    }

    /// <summary>Sends a ping, or replaces a connection that the peer has not confirmed in time. Called in every ping interval.</summary>
    public void Ping()
    {
        if (_writer is not { } writer)
        {
            return;
        }

        // A peer that has a stream to this node reports a missing stream itself, and its own stream has a read timeout.
        bool hasInbound = _options.HasInbound();
        if (hasInbound)
        {
            Confirm();
        }

        if (Time.GetElapsedTime(Volatile.Read(ref _confirmedAt)) > _options.Liveness.ReplyTimeout)
        {
            Replace($"no reply from it for {_options.Liveness.ReplyTimeout.TotalMilliseconds:0} ms");
        }
        else
        {
            writer.Ping(isReceiving: hasInbound);
            _control?.Ping();
        }
    }

    /// <summary>Returns whether the peer's <see cref="PeerFence"/> has rejected a stream since the last call.</summary>
    public bool TakeFenced() => Interlocked.Exchange(ref _fenced, 0) == 1;

    /// <summary>Closes the connection and reconnects, unless the connection is within its grace period.</summary>
    public void Replace(string reason) => Abandon(isConnected: true, reason);

    /// <summary>The peer's stream has ended, this long after its last data.</summary>
    public void NotePeerDisconnected(TimeSpan silence) => Volatile.Write(
        ref _presumedDownUntilMs, silence < _options.Liveness.SilenceTimeout / 2 ? Time.NowMs() + PresumedDownMs : 0);

    /// <summary>The peer has opened a stream, so it is up: an attempt that still hangs leads to where it was before.</summary>
    public void NotePeerConnected()
    {
        Volatile.Write(ref _presumedDownUntilMs, 0);
        Volatile.Write(ref _outdatedUntilMs, 0);
        Abandon(isConnected: false, "no response in time");
    }

    /// <summary>
    /// The peer's hello was rejected for its version. It would close every stream at the first frame, so the link pauses while the peer retries.
    /// </summary>
    public void NotePeerOutdated() =>
        Volatile.Write(ref _outdatedUntilMs, Time.NowMs() + (long)_options.Liveness.SilenceTimeout.TotalMilliseconds);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private void Confirm() => Volatile.Write(ref _confirmedAt, Time.GetTimestamp());

    private void Abandon(bool isConnected, string reason)
    {
        if (_attempt is { } attempt && attempt.IsConnected == isConnected && attempt.Age > _options.Liveness.GracePeriod)
        {
            attempt.Abandoned.TrySetResult(reason);
        }
    }

    private async Task RunAsync()
    {
        try
        {
            await KeepConnectedAsync();
        }
        catch (InvariantException exception)
        {
            _onFatal(exception);
        }
    }

    private async Task KeepConnectedAsync()
    {
        TimeSpan delay = RetryDelayMin;
        while (!_stop.IsCancellationRequested)
        {
            bool wasConnected = false;
            IReadOnlyList<NodeEndpoints> places = IsOutdated ? [] : _options.FindAddresses();
            _failures = _failures.RemoveRange(_failures.Keys.Except(places.Select(place => place.Peers)));
            foreach (NodeEndpoints address in places)
            {
                wasConnected = await TryStreamAsync(address);
                if (wasConnected || _stop.IsCancellationRequested)
                {
                    break;
                }
            }

            delay = wasConnected ? RetryDelayMin : TimeSpan.FromTicks(Math.Min(delay.Ticks * 2, RetryDelayMax.Ticks));
            await Task.Delay(delay, Time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Streams to the peer as long as that goes, if it is there.</summary>
    /// <returns>Whether it was.</returns>
    private async Task<bool> TryStreamAsync(NodeEndpoints address)
    {
        var attempt = new Attempt(Time);
        _attempt = attempt;
        try
        {
            await StreamAsync(address, attempt);
        }
        catch (Exception exception)
            when (exception is not InvariantException && TransportError.IsFailedTry(exception, _stop.Token))
        {
            if (exception.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                && attempt.Age < _options.Liveness.GracePeriod)
            {
                // This host refuses promptly, so its silence would mean a partition.
                Volatile.Write(ref _presumedDownUntilMs, 0);
            }

            string reason = exception.InnerException?.Message ?? exception.Message;
            NoteFailure(address.Peers, exception is OperationCanceledException ? "no response in time" : reason);
        }
        catch (OperationCanceledException)
        {
            // The link ends.
        }

        return attempt.IsConnected;
    }

    private async Task StreamAsync(NodeEndpoints address, Attempt attempt)
    {
        using var ended = new LinkedTimeout(Time, _stop.Token);
        var content = new PeerStreamContent(
            (stream, cancellationToken) =>
            {
                attempt.NoteConnected();
                return WriteFramesAsync(stream, address, cancellationToken);
            },
            ended);
        using HttpRequestMessage request = content.CreateRequest(new Uri(address.Peers, PeerProtocol.StreamPath), _options);
        Task<string> rejection = SendAsync(request, ended.Token);
        try
        {
            Task<string> first = await Task.WhenAny(rejection, attempt.Abandoned.Task);
            NoteFailure(address.Peers, await first);
        }
        catch (Exception) when (content.Writing.IsFaulted)
        {
            // That says why.
            await content.Writing;
        }
        finally
        {
            // A broken request leaves its body's writer waiting for messages; it must end before the next one reads the same
            // queue.
            _isConnected = false;
            await ended.CancelAsync();
            if (attempt.Abandoned.Task.IsCompleted)
            {
                AbortConnections(address, attempt);
            }

            await ((Task)rejection).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await content.Writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (_queue.Reader.TryRead(out _))
            {
                // What was queued for the broken connection is out of date.
            }
        }
    }

    /// <summary>Returns only if the peer rejects the stream, with its reason.</summary>
    private async Task<string> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using HttpResponseMessage response = await _http.SendAsync(request, cancellationToken);
        if (response.StatusCode == System.Net.HttpStatusCode.Gone)
        {
            Volatile.Write(ref _fenced, 1);
        }

        string reason = await response.Content.ReadAsStringAsync(cancellationToken);
        if (response.StatusCode == System.Net.HttpStatusCode.Conflict && _duplicate.NoteRejected())
        {
            _onFatal(new DuplicateNodeException(reason));
        }

        return $"{(int)response.StatusCode} {reason}";
    }

    /// <summary>
    /// The pool would give a hanging connection attempt to the next request. If the stream was open and went silent, so have the
    /// connections that carry requests to the same node.
    /// </summary>
    private void AbortConnections(NodeEndpoints address, Attempt attempt)
    {
        _options.Connector.Abort(address.Peers);
        if (attempt.IsConnected && address.Clients is { } clients)
        {
            _options.Connector.Abort(clients);
        }
    }

    private async Task WriteFramesAsync(Stream stream, NodeEndpoints address, CancellationToken cancellationToken)
    {
        using var writer = new PeerFrameWriter(_queue.Reader, stream, _options.Hello, () => Version, _traffic, cancellationToken);
        _failures = _failures.Clear();
        _options.OnFound(address);
        _logger.LogInformation("{Peer} is connected | at {Uri}", _options.Hello.To, address.Peers);
        await stream.FlushAsync(cancellationToken);
        Confirm();
        await using var control = new ControlStream(_options, _traffic, _http, address.Peers, () => Version);
        _control = control;
        _writer = writer;
        _isConnected = true;
        try
        {
            Ping();
            await writer.Ended;
        }
        finally
        {
            _writer = null;
            _control = null;
        }
    }

    /// <summary>Says once why a peer cannot be reached somewhere, not at every try.</summary>
    private void NoteFailure(Uri place, string reason)
    {
        if (_failures.GetValueOrDefault(place) != reason)
        {
            _failures = _failures.SetItem(place, reason);
            _logger.LogWarning("{Peer} is unreachable | at {Uri}: {Reason}", _options.Hello.To, place, reason);
        }
    }

    /// <summary>One attempt to connect, and the connection that results from it.</summary>
    private sealed class Attempt(TimeProvider time)
    {
        private long _since = time.GetTimestamp();
        private volatile bool _isConnected;

        /// <summary>Completes with the reason when the attempt must end.</summary>
        public TaskCompletionSource<string> Abandoned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsConnected => _isConnected;

        /// <summary>The time since the peer accepted the stream; before that, since the attempt began.</summary>
        public TimeSpan Age => time.GetElapsedTime(Volatile.Read(ref _since));

        public void NoteConnected()
        {
            Volatile.Write(ref _since, time.GetTimestamp());
            _isConnected = true;
        }
    }
}

/// <summary>What a link says of itself, and where it leads.</summary>
/// <param name="Hello">Which node means which.</param>
/// <param name="FindAddresses">Where the peer may be reached as of now, one place at least, the likeliest first.</param>
/// <param name="OnFound">Told where it was reached.</param>
/// <param name="Secret">What it shows there; null for nothing.</param>
/// <param name="HasInbound">Returns whether the peer has a stream to this node.</param>
/// <param name="Connector">Has the sockets of this link, and of requests to the same peer.</param>
/// <param name="Liveness">The timeouts.</param>
internal sealed record PeerLinkOptions(
    PeerHello Hello,
    Func<IReadOnlyList<NodeEndpoints>> FindAddresses,
    Action<NodeEndpoints> OnFound,
    PeerSecret? Secret,
    Func<bool> HasInbound,
    PeerConnector Connector,
    PeerLiveness Liveness);

namespace Wiber.Client.Transport.Policy;

/// <summary>See the state diagram in docs/internals/client.md.</summary>
internal enum LinkState
{
    /// <summary>Nothing recent is known.</summary>
    Idle,

    Connecting,
    Ready,

    /// <summary>The link was ready, but a response is overdue.</summary>
    Suspect,

    /// <summary>The last attempt was refused, reset or misdirected. Another one costs little.</summary>
    Down,

    /// <summary>The node neither responds nor closes its connections, so every attempt costs a timeout.</summary>
    Silent,
}

/// <summary>The state machine of one address. Only this class decides whether a node is usable.</summary>
/// <param name="address">The address.</param>
/// <param name="time">The time.</param>
/// <param name="probes">Receives the probes to send.</param>
internal sealed partial class NodeLink(Uri address, PolicyTime time, Queue<Probe> probes)
{
    public const int HandshakesMax = 16;

    private const int SetupsKept = 4;

    private readonly Queue<long> _setupsMs = [];
    private LinkState _state;
    private long _lastResponse = Timing.Never;
    private long _lastConnection = Timing.Never;
    private long _lastTlsHandshake = Timing.Never;
    private long _lastHandshakeStart;
    private long? _failingSince;
    private int _setups;
    private int _handshakes;

    public LinkState State => _state != LinkState.Ready ? _state
        : _suspicion is not null ? LinkState.Suspect
        : time.Now - Math.Max(_lastResponse, _lastConnection) >= Timing.RecentMs ? LinkState.Idle
        : LinkState.Ready;

    public bool HasResponded => _lastResponse != Timing.Never;

    /// <summary>For how long every attempt has failed; null if the last one reached the node.</summary>
    public long? FailingForMs => time.Now - _failingSince;

    /// <summary>
    /// How long a connection takes to open. It is the shortest of the recent times, because a handshake that waited for a paused
    /// node would otherwise delay the detection of the next pause by as long.
    /// </summary>
    public long SetupMs => _setupsMs.DefaultIfEmpty().Min();

    /// <summary>The node has responded to a request, or a long transfer has advanced.</summary>
    public void NoteResponse() => (_state, _lastResponse, _failingSince, _suspicion) = (LinkState.Ready, time.Now, null, null);

    /// <summary>A node at its connection limit also rejects a health check, so the requests in flight continue.</summary>
    public void NoteFailure()
    {
        _state = LinkState.Down;
        _failingSince ??= time.Now;
        EndSuspicion();
    }

    /// <summary>A request has timed out. That counts only if no other request got a response since it was sent.</summary>
    public void NoteSilence(long since)
    {
        if (_lastResponse <= since)
        {
            _state = LinkState.Silent;
            _failingSince ??= since;
        }
    }

    public void BeginSetup()
    {
        _setups++;
        _state = State is LinkState.Idle or LinkState.Down ? LinkState.Connecting : _state;
    }

    /// <summary>
    /// A link that is not ready makes one handshake at a time. One that hangs does not block the next for long, because a load
    /// balancer may have picked a suspended node for it.
    /// </summary>
    public bool TryBeginHandshake()
    {
        if (_handshakes >= HandshakesMax
            || (_handshakes > 0 && State is not (LinkState.Ready or LinkState.Suspect) && !time.IsDue(_lastHandshakeStart + Timing.HandshakeMs)))
        {
            return false;
        }

        (_handshakes, _lastHandshakeStart) = (_handshakes + 1, time.Now);
        return true;
    }

    /// <summary>The host is alive, and a health check would only join the queue of handshakes.</summary>
    public void NoteOtherHandshake() => (_suspicion, _lastSuspicion, _lastHandshakeStart) = (null, time.Now, time.Now);

    /// <summary>A connection does not end silence: the kernel of a suspended node accepts it, and a proxy may terminate TLS.</summary>
    public void EndSetup(ConnectionSetup setup, bool isOpen)
    {
        _setups--;
        _handshakes -= setup.HasBegunHandshake ? 1 : 0;
        if (_state == LinkState.Connecting)
        {
            _state = isOpen ? LinkState.Ready : _failingSince is null ? LinkState.Idle : LinkState.Down;
        }

        if (isOpen)
        {
            _lastConnection = time.Now;
            _lastTlsHandshake = setup.UsesTls ? time.Now : _lastTlsHandshake;
            _setupsMs.Enqueue(time.Now - setup.Start);
            if (_setupsMs.Count > SetupsKept)
            {
                _setupsMs.Dequeue();
            }
        }
    }
}

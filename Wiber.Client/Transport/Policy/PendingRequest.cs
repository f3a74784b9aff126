namespace Wiber.Client.Transport.Policy;

internal enum PendingKind
{
    /// <summary>A request for one particular node.</summary>
    Pinned,

    /// <summary>An attempt of a call that can move to another node.</summary>
    Failover,

    /// <summary>All messages in flight on a publish connection.</summary>
    Pipelined,

    /// <summary>A stream that the caller reads, and that only silence ends.</summary>
    Stream,
}

/// <summary>The byte counts of a request's connection.</summary>
/// <param name="Connection">Identifies the connection.</param>
/// <param name="Received">The bytes read.</param>
/// <param name="Submitted">The bytes of all writes that have begun.</param>
/// <param name="Delivered">The bytes that the peer has acknowledged.</param>
/// <param name="HasUnread">Whether bytes have arrived that the client has not read yet.</param>
internal readonly record struct ByteCounts(object Connection, long Received, long Submitted, long Delivered, bool HasUnread = false);

/// <summary>
/// A request in flight, and its timeout. Progress restarts the timeout: bytes move on its connection or on others to the same node,
/// or the leader reports that the writes which it holds advance.
/// </summary>
internal sealed class PendingRequest
{
    private readonly PolicyTime _time;
    private readonly long _timeoutMs;
    private (ByteCounts Counts, long Time, bool HasMoved) _previous;
    private long _lastMoved = Timing.Never;
    private long _sent;

    public PendingRequest(LinkTable links, PendingKind kind, ApiRequest request, Uri node, Route route)
    {
        (_time, Kind, Request, Route) = (links.Time, kind, request, route);
        (_timeoutMs, WaitMs) = (request.AttemptTimeout.ToMs(), request.Wait.ToMs());

        // A member whose own address fails verification may be reachable through an entry, so its state must not change.
        Node = request.IsVerification ? new NodeLink(node, _time, []) : links[node];
        Host = links.FindHost(route.Address);
        Restart();
        NextSample = kind == PendingKind.Stream ? Timing.Forever : Start + Timing.StepMs;
    }

    public PendingKind Kind { get; }

    public ApiRequest Request { get; }

    public Route Route { get; }

    public NodeLink Node { get; }

    /// <summary>The link that the connection belongs to, which is not the node's if the request is forwarded.</summary>
    public NodeLink Host { get; }

    public CallBudget? Budget { get; init; }

    /// <summary>How long the node may delay its response.</summary>
    public long WaitMs { get; }

    public long Start { get; private set; }

    public long Expiry { get; private set; }

    /// <summary>When the driver is to call <see cref="ClientPolicy.NoteSample"/>.</summary>
    public long NextSample { get; private set; }

    /// <summary>Only these requests wait for replication, which the leader's reports are about.</summary>
    private bool UsesReports => Kind != PendingKind.Pinned && (Request.IsWrite || Request.IsBridged);

    /// <summary>Any response on a publish connection counts for all its messages, because they wait for each other.</summary>
    public void Restart() => (Start, _sent, Expiry) = (_time.Now, _time.Now, _time.Now + _timeoutMs);

    /// <summary>A node that is known to be silent gets no extra time.</summary>
    public void RestartTimeout(long extraMs) => Expiry = Node.State == LinkState.Silent ? Expiry : _time.Now + _timeoutMs + extraMs;

    public void NoteConnected() => _sent = _time.Now;

    /// <summary>Returns the time of the last progress.</summary>
    /// <param name="counts">Null while the request waits for a connection.</param>
    public long NoteSample(ByteCounts? counts)
    {
        NextSample = _time.Now + Timing.StepMs;
        long movedBefore = _lastMoved;
        if (counts is { } bytes)
        {
            NoteBytes(bytes);
        }

        // A node cannot hold a write that still waits for its connection, and asking would open another one.
        long quietSince = Math.Max(_sent + WaitMs, _lastMoved);
        if (UsesReports && counts is not null && _time.Now - quietSince >= Timing.ReportQuietMs)
        {
            Node.RequestReport();
        }

        long transferred = Math.Max(_lastMoved, Math.Min(Node.Progress.LastTransfer, quietSince + Timing.SharedLinkMsMax));
        long last = Math.Max(transferred, UsesReports ? Node.Progress.FindHeld(quietSince, Request.Body.Length) : Timing.Never);
        if (last > Start)
        {
            // Even a timeout that is shorter than two samples does not end a transfer before the next one.
            long earliest = _lastMoved > movedBefore ? NextSample : Timing.Never;
            Expiry = Math.Max(Expiry, Math.Max(last + _timeoutMs - WaitMs, earliest));
            Budget?.NoteTransfer(Math.Max(last, earliest - Request.Timeout.ToMs()));
        }

        return last;
    }

    private void NoteBytes(ByteCounts counts)
    {
        // The kernel of a suspended node acknowledges each new message of a pipeline, so only the delivery of a backlog counts.
        bool isPipelined = Kind == PendingKind.Pipelined;
        ByteCounts before = _previous.Counts;
        bool isSending = counts.Delivered > before.Delivered && (!isPipelined || counts.Delivered < before.Submitted);
        bool isSame = counts.Connection == before.Connection;
        bool isMoving = isSame && (isSending || (!isPipelined && counts.Received > before.Received));

        // The start of the interval, so that sampling never delays the detection of silence.
        _lastMoved = isMoving ? _previous.Time : _lastMoved;

        // A single movement may be a request entering the buffer of a suspended node, so a transfer takes two.
        if (isMoving && _previous.HasMoved)
        {
            Node.Progress.LastTransfer = _lastMoved;
            Node.NoteResponse();
        }

        // The response is here, and waits for a busy thread pool. An HTTP request that is still uploading reads nothing.
        if (counts.HasUnread && (isPipelined || counts.Delivered >= counts.Submitted))
        {
            _lastMoved = _time.Now;
            Node.NoteResponse();
        }

        _previous = (counts, _time.Now, isMoving || (isSame && _previous.HasMoved));
    }
}

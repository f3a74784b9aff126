using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Wiber.Client.Transport;

/// <summary>What recent requests showed about each node. Times are in <see cref="Clocks.NowMs"/> milliseconds.</summary>
internal sealed class NodeHealth(TimeProvider time)
{
    private readonly ConcurrentDictionary<Uri, NodeContact> _nodes = new();
    private long _lastProgress;

    public TimeProvider Time => time;

    /// <summary>When a request that other calls may be queued behind last advanced or succeeded.</summary>
    public long LastProgress
    {
        get => Volatile.Read(ref _lastProgress);
        set => Volatile.Write(ref _lastProgress, value);
    }

    public NodeContact this[Uri node] => _nodes.GetOrAdd(node, static (_, clock) => new NodeContact(clock), time);
}

/// <summary>This client's contact with one node.</summary>
internal sealed class NodeContact(TimeProvider time)
{
    private const long Never = long.MinValue / 2;
    private const int SetupsKept = 4;

    private readonly ConcurrentDictionary<Socket, IPAddress> _sockets = new();
    private readonly Queue<TimeSpan> _setups = new();
    private long _lastResponse = Never;
    private long _failingSince = Never;
    private long _lastConnecting = Never;
    private long _lastHandshake = Never;
    private volatile bool _isSilent;
    private TaskCompletionSource<bool>? _pendingSetup;

    public NodeProgress Progress { get; } = new(time);

    /// <summary>When the node last responded to any request, or a long transfer advanced.</summary>
    public long LastResponse => Volatile.Read(ref _lastResponse);

    public bool HasResponded => LastResponse != Never;

    /// <summary>When a TLS handshake last completed. It does not count as a response, because a proxy may terminate TLS.</summary>
    public long LastHandshake => Volatile.Read(ref _lastHandshake);

    /// <summary>Whether a request needed a new connection, and no handshake, response or connection error has followed.</summary>
    public bool IsConnecting => Volatile.Read(ref _pendingSetup) is not null;

    /// <summary>Whether the node has stopped responding without closing or refusing connections, so that every attempt costs a timeout.</summary>
    public bool IsSilent => _isSilent;

    /// <summary>For how long every attempt has failed; zero if the last one reached the node.</summary>
    public TimeSpan FailingFor => Volatile.Read(ref _failingSince) is var since and not Never
        ? TimeSpan.FromMilliseconds(time.NowMs() - since)
        : TimeSpan.Zero;

    /// <summary>
    /// How long a connection takes to open, including name resolution and the TLS handshake. It is the shortest of the recent times,
    /// because a handshake that waited for a paused node would otherwise delay the detection of the next pause by as long.
    /// </summary>
    public TimeSpan SetupTime
    {
        get
        {
            lock (_setups)
            {
                return _setups.DefaultIfEmpty().Min();
            }
        }
    }

    /// <summary>Returns a task that reports whether the connection that is being opened succeeds, or null if there is none.</summary>
    /// <param name="since">An earlier setup is ignored, because it may have timed out unnoticed.</param>
    public Task<bool>? FindSetup(long since) =>
        Volatile.Read(ref _lastConnecting) >= since ? Volatile.Read(ref _pendingSetup)?.Task : null;

    public void NoteConnecting()
    {
        Volatile.Write(ref _lastConnecting, time.NowMs());
        Interlocked.CompareExchange(ref _pendingSetup, new(TaskCreationOptions.RunContinuationsAsynchronously), null);
    }

    public void NoteHandshake() => Volatile.Write(ref _lastHandshake, time.NowMs());

    public void NoteSetup(TimeSpan elapsed)
    {
        EndSetup(isReachable: true);
        lock (_setups)
        {
            _setups.Enqueue(elapsed);
            if (_setups.Count > SetupsKept)
            {
                _setups.Dequeue();
            }
        }
    }

    /// <summary>
    /// Records a new connection, and closes those to addresses that the node's name no longer has. After a host has moved, they are
    /// silent although the node passes its health check.
    /// </summary>
    /// <param name="socket">The new connection.</param>
    /// <param name="addresses">The current addresses of the node's name.</param>
    public void NoteConnection(Socket socket, IPAddress[] addresses)
    {
        foreach ((Socket other, IPAddress address) in _sockets)
        {
            if (!addresses.Any(current => current.MapToIPv6().Equals(address)))
            {
                other.Dispose();
            }
        }

        Track(socket);
    }

    /// <summary>Adds a connection to those that <see cref="NoteConnection"/> closes after the host has moved.</summary>
    public Socket Track(Socket socket)
    {
        foreach (Socket closed in _sockets.Keys.Where(other => other.SafeHandle.IsClosed))
        {
            _sockets.TryRemove(closed, out _);
        }

        _sockets[socket] = ((IPEndPoint)socket.RemoteEndPoint!).Address.MapToIPv6();
        return socket;
    }

    public void NoteResponse()
    {
        Volatile.Write(ref _lastResponse, time.NowMs());
        Volatile.Write(ref _failingSince, Never);
        _isSilent = false;
        EndSetup(isReachable: true);
    }

    /// <summary>A connection was refused, reset or not trusted.</summary>
    public void NoteFailure()
    {
        Interlocked.CompareExchange(ref _failingSince, time.NowMs(), Never);
        _isSilent = false;
        EndSetup(isReachable: false);
    }

    /// <summary>A request timed out. That counts only if no other request got a response meanwhile.</summary>
    /// <param name="since">When the request was sent.</param>
    public void NoteSilence(long since)
    {
        if (LastResponse < since)
        {
            Interlocked.CompareExchange(ref _failingSince, since, Never);
            _isSilent = true;
        }
    }

    private void EndSetup(bool isReachable) => Interlocked.Exchange(ref _pendingSetup, null)?.SetResult(isReachable);
}

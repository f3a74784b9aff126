using Wiber.Node.Raft;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>
/// The links from this node to others: to every member of the group, and back to a node that is no member, as far as this node
/// knows, for as long as it keeps a stream open. A leader or candidate may be ahead of this node in who belongs to the group, and
/// must get its answers (thesis §4.1). Each is looked for wherever <see cref="NodeAddresses"/> says that it may be.
/// </summary>
internal sealed class PeerNetwork : IAsyncDisposable
{
    /// <summary>Senders that are not members and have a link back.</summary>
    public const int StrangersMax = 16;

    private static readonly string Process = Guid.CreateVersion7().ToString("N");

    private readonly Lock _sync = new();
    private readonly Dictionary<NodeId, PeerHello> _senders = [];
    private readonly HashSet<Task> _ending = [];
    private readonly Dictionary<string, Uri> _callers = [];
    private readonly string _cluster;
    private readonly uint _group;
    private readonly Member _self;
    private readonly NodeAddresses _addresses;
    private readonly HttpMessageInvoker _http;
    private readonly PeerSecret? _secret;
    private readonly ILogger _logger;
    private readonly Action<Exception> _onFatal;

    // Replaced as a whole when it changes: who sends reads it without a lock.
    private volatile Dictionary<NodeId, PeerLink> _links = [];
    private volatile Membership _members = Membership.Unknown;
    private bool _isStarted;
    private volatile bool _isDisposed;

    public PeerNetwork(
        uint group,
        Member self,
        NodeAddresses addresses,
        PeerTraffic traffic,
        NodeSecurity security,
        PeerLiveness liveness,
        ILogger logger,
        Action<Exception> onFatal)
    {
        Traffic = traffic;
        Liveness = liveness;
        Contacts = new PeerContacts(liveness.Time);
        Connector = new PeerConnector(security.Tls) { Isolation = traffic.Isolation };
        _cluster = addresses.Cluster;
        _group = group;
        _self = self;
        _addresses = addresses;
        _secret = security.PeerSecret;
        _logger = logger;
        _onFatal = onFatal;

        // A stream begins only when the peer has accepted it. The pool holds a connection only after a rejection or a timeout.
        var handler = new OwnerHandler(provesOwner =>
        {
            SocketsHttpHandler pool = Connector.CreateHandler(idleTimeout: TimeSpan.FromSeconds(1), provesOwner);
            pool.Expect100ContinueTimeout = Timeout.InfiniteTimeSpan;
            pool.PlaintextStreamFilter = security.Tls is { } tls ? tls.RequireNamedNodeAsync : null;
            return pool;
        });
        _http = new HttpMessageInvoker(
            new MembershipClaimHandler(() => Claim(), new IsolatedHttpHandler(traffic.Isolation, handler)), disposeHandler: true);
    }

    /// <summary>Returns the claim that this node sends with each request.</summary>
    public Func<MembershipClaim?> Claim { get; set; } = () => null;

    /// <summary>What comes and goes, and whom this node is cut off from.</summary>
    public PeerTraffic Traffic { get; }

    /// <summary>The rate of replicated data from all peers.</summary>
    public ReceiveRate Received { get; } = new();

    public PeerContacts Contacts { get; }

    /// <summary>The timeouts that detect silent connections.</summary>
    public PeerLiveness Liveness { get; }

    /// <summary>Opens the connections to other nodes. It closes those to a node whose link has gone silent.</summary>
    public PeerConnector Connector { get; }

    /// <summary>How nodes are reached, see <see cref="NodeAddresses.Scheme"/>.</summary>
    public string Scheme => _addresses.Scheme;

    /// <summary>Whom this node is cut off from.</summary>
    public PeerIsolation Isolation => Traffic.Isolation;

    /// <summary>The members, as of now: what a node has acknowledged as a member shows here.</summary>
    public Membership Members => _members;

    /// <summary>
    /// The newest <see cref="MessageVersion"/> that every member is known to support. One that is not connected counts as
    /// <see cref="MessageVersion.Baseline"/>.
    /// </summary>
    public ushort CommonVersion
    {
        get
        {
            lock (_sync)
            {
                return _members.Members.Where(member => member.Id != _self.Id)
                    .Select(member => VersionOf(member.Id)).Append(MessageVersion.Newest).Min();
            }
        }
    }

    public Uri? FindConfiguredUri(NodeId node) => _addresses.FindConfigured(node.Value, _members.Find(node))?.Peers;

    public void Start()
    {
        lock (_sync)
        {
            _isStarted = true;
            foreach (PeerLink link in _links.Values)
            {
                link.Start();
            }
        }

        // Not a timer: peers would take a starved thread pool for a dead connection.
        new Thread(PingUntilDisposed) { IsBackground = true, Name = "peer pings" }.Start();
    }

    /// <summary>
    /// From now on these nodes belong to the group: links to others end, unless they have a stream to this node.
    /// </summary>
    public void Update(Membership members)
    {
        lock (_sync)
        {
            _members = members;
            Relink();
        }
    }

    /// <summary>A node opened a stream to this one; if it is not a member, this makes a link back.</summary>
    /// <returns>False if there are too many such nodes.</returns>
    public bool TryAddSender(PeerHello hello)
    {
        lock (_sync)
        {
            bool isKnown = _members.Find(hello.From) is not null || _senders.ContainsKey(hello.From);
            if (!isKnown && _senders.Keys.Count(id => _members.Find(id) is null) >= StrangersMax)
            {
                return false;
            }

            _senders[hello.From] = hello;

            // Nothing may ever say that the connection to where it was before is dead.
            Relink(_addresses.NoteSaid(hello.From.Value, hello.FromAddress) ? hello.From : null);
            FindLink(hello.From)?.NotePeerConnected();
            return true;
        }
    }

    /// <summary>The stream that began with this hello ended. Nothing changes if its sender has begun another by now.</summary>
    public void RemoveSender(PeerHello hello)
    {
        lock (_sync)
        {
            if (_senders.TryGetValue(hello.From, out PeerHello? current) && ReferenceEquals(current, hello))
            {
                _senders.Remove(hello.From);
                Relink();
            }
        }
    }

    public void Send(NodeId to, RaftMessage message)
    {
        if (_links.TryGetValue(to, out PeerLink? link))
        {
            link.Send(message);
        }
    }

    /// <summary>Puts what was sent on its way.</summary>
    public void Flush()
    {
        foreach (PeerLink link in _links.Values)
        {
            link.Flush();
        }
    }

    /// <summary>Replaces the connection to a peer. An isolated peer must notice nothing but silence.</summary>
    public void DiscardBacklog(NodeId peer)
    {
        if (!Isolation.IsFrom(peer))
        {
            FindLink(peer)?.Replace("this node has stepped down, and discards the entries in flight");
        }
    }

    /// <summary>The link to a node; null if it is neither a member nor has a stream to this node.</summary>
    public PeerLink? FindLink(NodeId peer) => _links.GetValueOrDefault(peer);

    /// <summary>Returns whether any peer has rejected this node as removed or replaced since the last call.</summary>
    public bool TakeFenced() => _links.Values.Aggregate(false, (any, link) => link.TakeFenced() || any);

    /// <summary>Records a stream that was meant for this node's name, but for another disk.</summary>
    public void NoteCaller(PeerHello hello)
    {
        lock (_sync)
        {
            if (_callers.Count < StrangersMax)
            {
                _callers[hello.From.Value] = hello.FromAddress.Peers;
            }
        }
    }

    /// <summary>Returns the nodes that have expected another disk at this node's address. An outdated cluster.toml lacks them.</summary>
    public IReadOnlyList<(string Name, Uri Address)> ListCallers()
    {
        lock (_sync)
        {
            return [.. _callers.Select(each => (each.Key, each.Value))];
        }
    }

    /// <summary>Whether data currently flows to a peer and back.</summary>
    public bool IsConnected(NodeId peer) => FindLink(peer) is { IsDelivering: true } && !Isolation.IsFrom(peer);

    /// <inheritdoc cref="PeerLink.Problem"/>
    public string? FindProblem(NodeId peer) => FindLink(peer)?.Problem;

    /// <summary>Messages that wait for the connection of each peer to take them.</summary>
    public IReadOnlyList<(NodeId Peer, int Messages)> Queued =>
        [.. _links.Select(link => (link.Key, link.Value.QueuedMessages))];

    public async ValueTask DisposeAsync()
    {
        Task[] ending;
        lock (_sync)
        {
            _isDisposed = true;
            Relink();
            ending = [.. _ending];
        }

        await Task.WhenAll(ending);
        _http.Dispose();
    }

    private void PingUntilDisposed()
    {
        while (!_isDisposed)
        {
            foreach (PeerLink link in _links.Values)
            {
                link.Ping();
            }

            // A timer needs the thread pool, and a busy pool must not make this node look silent.
            Thread.Sleep(Liveness.PingInterval);
        }
    }

    private bool HasInbound(NodeId peer)
    {
        lock (_sync)
        {
            return _senders.ContainsKey(peer);
        }
    }

    /// <summary>Makes the links that are wanted and missing, and ends those that nobody wants any more.</summary>
    /// <param name="moved">A node that is reached elsewhere from now on.</param>
    private void Relink(NodeId? moved = null)
    {
        HashSet<NodeId> wanted = _isDisposed
            ? []
            : [.. _members.Members.Select(member => member.Id).Where(id => id != _self.Id), .. _senders.Keys];
        _addresses.KeepOnly(wanted.Append(_self.Id).Select(id => id.Value).ToHashSet(StringComparer.Ordinal));
        Dictionary<NodeId, PeerLink> before = _links;
        var links = new Dictionary<NodeId, PeerLink>();
        foreach (NodeId id in wanted)
        {
            PeerLink link = id != moved && before.TryGetValue(id, out PeerLink? known) ? known : Open(id);
            link.Version = VersionOf(id);
            links.Add(id, link);
        }

        _links = links;
        foreach ((NodeId id, PeerLink link) in before)
        {
            if (links.GetValueOrDefault(id) != link)
            {
                End(link);
            }
        }
    }

    private ushort VersionOf(NodeId peer) =>
        _senders.TryGetValue(peer, out PeerHello? hello) ? MessageVersion.With(hello.Version) : MessageVersion.Baseline;

    private PeerLink Open(NodeId peer)
    {
        NodeEndpoints own = _addresses.Own(_self);
        var options = new PeerLinkOptions(
            new PeerHello(_cluster, _group, _self.Id, own, peer) { Process = Process },
            () => _addresses.Of(peer.Value, _members.Find(peer)),
            address => _addresses.NoteFound(peer.Value, address),
            _secret,
            () => HasInbound(peer),
            Connector,
            Liveness);
        var link = new PeerLink(options, Traffic, _http, _logger, _onFatal);
        if (_isStarted)
        {
            link.Start();
        }

        return link;
    }

    private void End(PeerLink link)
    {
        Task ending = link.DisposeAsync().AsTask();
        _ending.Add(ending);
        _ = ForgetWhenEndedAsync(ending);
    }

    private async Task ForgetWhenEndedAsync(Task ending)
    {
        await ending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_sync)
        {
            _ending.Remove(ending);
        }
    }
}

using System.Collections.Frozen;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>
/// Which nodes this one is cut off from: nothing goes to them and nothing of theirs is taken, as if the network between were
/// broken. Connections that are open stay open, so that nobody hears of it but by silence. Kept in memory only: a restart heals.
/// </summary>
internal sealed class PeerIsolation
{
    private volatile Cut? _cut;
    private volatile LinkThrottle? _throttle;

    /// <summary>The delay and rate of this node's connections to and from all peers; null for full speed.</summary>
    public LinkSlowdown? Slowdown
    {
        get => _throttle?.Slowdown;
        set => _throttle = value is null ? null : new LinkThrottle(value);
    }

    /// <summary>Enforces <see cref="Slowdown"/>.</summary>
    public LinkThrottle? Throttle => _throttle;

    /// <summary>The peers whose frames still arrive, but that get none. A null stands for all peers.</summary>
    public string?[] Muted { private get; set; } = [];

    /// <summary>Whether the frames for a peer are dropped.</summary>
    public bool DropsTo(NodeId peer) => IsFrom(peer) || (Muted is [_, ..] muted && (muted.Contains(null) || muted.Contains(peer.Value)));

    /// <summary>Whether this node is cut off from anyone.</summary>
    public bool IsAny => _cut is not null;

    /// <summary>Whether this node is cut off from a node.</summary>
    public bool IsFrom(NodeId peer) => _cut is { } cut && cut.Has(peer.Value);

    /// <summary>Whether this node is cut off from the one of this name; who says no name is cut off together with all.</summary>
    public bool IsFrom(string? peer) => _cut is { } cut && cut.Has(peer ?? "");

    /// <summary>Whether this node is cut off from the one that is reached there.</summary>
    public bool IsFrom(Uri? address) => _cut is { } cut && cut.Has(address);

    /// <summary>Of these nodes and those that were cut off by name, the ones this node is cut off from, in their order.</summary>
    public IReadOnlyList<string> From(IEnumerable<string> others) => _cut is { } cut
        ? [.. others.Where(cut.Has).Union(cut.Names ?? []).Order(StringComparer.Ordinal)]
        : [];

    /// <summary>Cuts this node off from all others, those too that come later, and from nobody less.</summary>
    public void CutAll() => _cut = new Cut(null, null);

    /// <summary>Cuts this node off from these nodes, and from no others.</summary>
    /// <param name="peers">Where each of them may take the requests of other nodes, by name.</param>
    public void CutOff(IReadOnlyDictionary<string, IReadOnlyList<NodeEndpoints>> peers) => _cut = new Cut(
        peers.Keys.ToFrozenSet(StringComparer.Ordinal),
        peers.Values.SelectMany(places => places).Select(place => place.Peers.Authority)
            .ToFrozenSet(StringComparer.OrdinalIgnoreCase));

    /// <summary>Lets everything through again, at full speed.</summary>
    public void Heal() => (_cut, _throttle) = (null, null);

    /// <param name="Names">The nodes; all, if nothing is given.</param>
    /// <param name="Authorities">Where they are reached.</param>
    private sealed record Cut(FrozenSet<string>? Names, FrozenSet<string>? Authorities)
    {
        public bool Has(string name) => Names is null || Names.Contains(name);

        public bool Has(Uri? address) => Authorities is null || (address is not null && Authorities.Contains(address.Authority));
    }
}

/// <summary>Lets no request to a node through that this one is cut off from, nor an answer that comes after the cut.</summary>
internal sealed class IsolatedHttpHandler(PeerIsolation isolation, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        RequirePassage(request.RequestUri);
        HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
        try
        {
            RequirePassage(request.RequestUri);
            return response;
        }
        catch (HttpRequestException)
        {
            response.Dispose();
            throw;
        }
    }

    private void RequirePassage(Uri? peer)
    {
        if (isolation.IsFrom(peer))
        {
            throw new HttpRequestException("this node is isolated from that peer by fault injection; `wiber heal` ends the isolation");
        }
    }
}

/// <summary>
/// Every message between this node and another comes by here: it is held up where this node is cut off, and written down while
/// somebody watches.
/// </summary>
internal sealed class PeerTraffic(NodeId self, PeerIsolation isolation, PeerMessageLog messages)
{
    private long _failures;

    /// <summary>Messages that had no way to their receiver.</summary>
    public long Failures => Interlocked.Read(ref _failures);

    /// <summary>Whom this node is cut off from.</summary>
    public PeerIsolation Isolation => isolation;

    /// <summary>What came and went.</summary>
    public PeerMessageLog Messages => messages;

    /// <summary>Whether a message may be written to the connection, which then happens.</summary>
    public bool MaySend(NodeId to, RaftMessage message)
    {
        bool passes = !isolation.DropsTo(to);
        messages.Record(self, to, message, passes ? PeerMessageOutcome.Sent : PeerMessageOutcome.Dropped);
        return passes;
    }

    /// <summary>Whether a message that came may be taken, which then happens.</summary>
    public bool MayReceive(NodeId from, RaftMessage message)
    {
        bool passes = !isolation.IsFrom(from);
        messages.Record(from, self, message, passes ? PeerMessageOutcome.Received : PeerMessageOutcome.Dropped);
        return passes;
    }

    /// <summary>A message has no way to its receiver.</summary>
    public void NoteFailure(NodeId to, RaftMessage message)
    {
        Interlocked.Increment(ref _failures);
        messages.Record(self, to, message, PeerMessageOutcome.Failed);
    }
}

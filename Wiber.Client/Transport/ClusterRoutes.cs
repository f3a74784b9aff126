using System.Net.Http.Headers;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>
/// Tracks which cluster a client talks to, its members, and how each is reached. The rest of the client names a member by its
/// advertised address. From here, that address may be unreachable or lead to another cluster. So until it is verified, requests go
/// to an entry, which forwards them: a seed (an address that the caller specified) or a verified member.
/// </summary>
internal sealed class ClusterRoutes
{
    /// <summary>Former members' addresses are kept up to this limit, because callers may still use them.</summary>
    private const int AddressesMax = 1024;

    private readonly object _sync = new();
    private readonly List<KnownAddress> _addresses;
    private readonly Uri[] _seeds;
    private readonly bool _usesSeedsOnly;
    private volatile string? _id;
    private volatile ClusterView? _view;
    private string? _membersHeader;
    private long _failures;

    /// <param name="seeds">The addresses that the caller specified.</param>
    /// <param name="view">The result of an earlier discovery, or null.</param>
    /// <param name="usesSeedsOnly">Whether to connect to no other address.</param>
    public ClusterRoutes(IEnumerable<Uri> seeds, ClusterView? view = null, bool usesSeedsOnly = false)
    {
        _seeds = [.. seeds];
        _usesSeedsOnly = usesSeedsOnly;
        _addresses = [.. _seeds.Distinct().Select(seed => new KnownAddress(seed) { IsSeed = true, IsTrusted = true })];
        if (view is not null)
        {
            _id = view.Id;
            Apply(view);
        }
    }

    /// <summary>Whether the seeds come from a cluster.toml, and so are presumed to be the members' own addresses.</summary>
    public bool IsFromFile { get; init; }

    /// <summary>Whether any request over the client's connections may carry a token.</summary>
    public bool HasTokens { get; set; }

    /// <summary>The id that a seed reported first. It stays null with nodes of older releases.</summary>
    public string? Id => _id;

    public ClusterView? View => _view;

    public IReadOnlyList<Uri> Seeds => _seeds;

    /// <summary>
    /// The nodes that calls fail over to. A client with one seed stays with it for as long as it responds as a member, because
    /// callers use such a client to address one node.
    /// </summary>
    public Uri[] ListNodes()
    {
        lock (_sync)
        {
            if (_view is null || (_seeds.Length == 1 && _addresses[0] is { LastFailure: 0 } only && IsMember(only.Responder) && !IsMisdirected(only)))
            {
                return _seeds;
            }

            // A seed that shadows a member's address stands for that member, so the others must be listed even if they are forwarded.
            bool listsAll = _addresses.Any(IsMisdirected);
            return [.. _seeds, .. _addresses.Where(each => !each.IsSeed && each.IsCurrent && (listsAll || IsDirect(each))).Select(each => each.Uri)];
        }
    }

    /// <summary>The addresses that are known to lead to this cluster.</summary>
    public Uri[] ListEntries()
    {
        lock (_sync)
        {
            return [.. _addresses.Where(IsEntry).Select(each => each.Uri)];
        }
    }

    /// <summary>The addresses whose check could save a forwarding hop.</summary>
    public Uri[] ListUnverified()
    {
        lock (_sync)
        {
            return _addresses.Any(each => each.IsCurrent && !IsDirect(each))
                ? [.. _addresses.Where(each => each.IsCurrent ? !IsDirect(each) && MayConnect(each) : each is { IsSeed: true, Responder: null })
                    .Select(each => each.Uri)]
                : [];
        }
    }

    public bool IsKnown(Uri address)
    {
        lock (_sync)
        {
            return Find(address) is not null;
        }
    }

    /// <summary>Returns the id of the member that advertises an address, or null.</summary>
    public string? FindMember(Uri address)
    {
        lock (_sync)
        {
            return Find(address) is { IsCurrent: true } known ? known.Member : null;
        }
    }

    public Uri? FindAddress(string? member) => _view?.Members.FirstOrDefault(each => each.Id == member).Address;

    /// <summary>Determines where to send a request for a node.</summary>
    /// <param name="node">A seed, or a member's advertised address.</param>
    /// <param name="isLarge">Whether a redirect would be costly, because the body would be uploaded again.</param>
    public Route Resolve(Uri node, bool isLarge = false)
    {
        lock (_sync)
        {
            KnownAddress? known = Find(node);
            if (known is { Member: { } member } && !IsDirect(known))
            {
                KnownAddress entry = _addresses.Where(IsEntry).MinBy(each => (each.IsDetoured, each.LastFailure, each.Responder != member))!;
                return new Route(entry.Uri, _id, member);
            }

            // Direct clients are redirected, because a follower notices a dead leader later than they do.
            bool mayBeProxy = known is { IsSeed: true, Member: null } && !(IsFromFile && _view is null);
            return new Route(known?.Uri ?? node, _id, isLarge || mayBeProxy ? RouteHeaders.AnyNode : null);
        }
    }

    /// <summary>Returns the member that last responded at the entry for a node, or null if the node is reached directly.</summary>
    public string? FindEntryMember(Uri node)
    {
        lock (_sync)
        {
            return Resolve(node) is { IsIndirect: true } route ? Find(route.Address)!.Responder : null;
        }
    }

    /// <summary>Learns from a response, which verifies an advertised address if it comes from the expected member.</summary>
    public void NoteResponse(Uri address, HttpResponseHeaders headers)
    {
        string? id = RouteHeaders.ReadClusterId(headers);
        lock (_sync)
        {
            if (id is null || Find(address) is not { } known)
            {
                return;
            }

            _id ??= known.IsSeed ? id : null;
            if (id != _id)
            {
                NoteFailure(address, isOtherCluster: true);
                return;
            }

            known.Responder = RouteHeaders.Read(headers, RouteHeaders.ForwardedBy) ?? RouteHeaders.Read(headers, RouteHeaders.Node);
            (known.LastFailure, known.IsDetoured, known.IsTrusted) = (0, false, true);
            if (RouteHeaders.Read(headers, RouteHeaders.Members) is { } members && members != _membersHeader
                && ClusterView.Parse(id, members) is { } view && (_view?.Id != id || view.Index >= _view.Index))
            {
                _membersHeader = members;
                Apply(view);
            }
        }
    }

    /// <summary>Makes an address the last choice among the entries.</summary>
    public void NoteFailure(Uri address, bool isOtherCluster = false)
    {
        lock (_sync)
        {
            if (Find(address) is { } known)
            {
                known.LastFailure = ++_failures;
                known.IsTrusted &= known.IsSeed || !isOtherCluster;
            }
        }
    }

    /// <summary>Reaches a member through other nodes until its own address responds again, or ends that.</summary>
    public void Detour(Uri member, bool isDetoured = true)
    {
        lock (_sync)
        {
            if (Find(member) is { IsCurrent: true } known)
            {
                known.IsDetoured = isDetoured;
            }
        }
    }

    /// <summary>Switches to the cluster that has replaced this one. Advertised addresses have to be verified again.</summary>
    public void Replace(string oldId, string newId)
    {
        lock (_sync)
        {
            if (_id == oldId)
            {
                (_id, _membersHeader) = (newId, null);
                _addresses.ForEach(each => (each.IsTrusted, each.IsDetoured, each.Responder) = (each.IsSeed, false, null));
            }
        }
    }

    private void Apply(ClusterView view)
    {
        _view = view;
        _addresses.ForEach(each => (each.IsCurrent, each.Member) = (false, each.IsSeed ? null : each.Member));
        if (_addresses.Count > AddressesMax)
        {
            _addresses.RemoveAll(each => !each.IsSeed);
        }

        foreach ((string id, Uri address) in view.Members)
        {
            if (Find(address) is not { } known)
            {
                _addresses.Add(known = new KnownAddress(address));
            }

            (known.Member, known.IsCurrent) = (id, true);
        }
    }

    /// <summary>Ignores the scheme, because a configuration that was discovered through a TLS proxy lists every node with TLS.</summary>
    private KnownAddress? Find(Uri address) => _addresses.Find(each => each.Uri.Port == address.Port
        && each.Uri.IdnHost == address.IdnHost
        && each.Uri.AbsolutePath.AsSpan().TrimEnd('/').SequenceEqual(address.AbsolutePath.AsSpan().TrimEnd('/')));

    private bool IsMember(string? id) => FindAddress(id) is not null;

    /// <summary>A port forward can listen at the address that another member of the same cluster advertises.</summary>
    private bool IsMisdirected(KnownAddress address) => address.IsCurrent && address.Responder != address.Member && IsMember(address.Responder);

    private bool IsDirect(KnownAddress address) => address is { IsTrusted: true, IsDetoured: false } && !IsMisdirected(address);

    private static bool IsEntry(KnownAddress address) => address.IsSeed || address is { IsTrusted: true, IsCurrent: true };

    /// <summary>No response can make a client that was configured with TLS connect without it.</summary>
    private bool MayConnect(KnownAddress address) => address.IsSeed
        || (!_usesSeedsOnly && (address.Uri.Scheme == Uri.UriSchemeHttps || _seeds.All(seed => seed.Scheme == Uri.UriSchemeHttp)));

    private sealed class KnownAddress(Uri uri)
    {
        public Uri Uri => uri;

        public bool IsSeed { get; init; }

        /// <summary>The member that advertises it, or last did.</summary>
        public string? Member { get; set; }

        /// <summary>Whether it is in the current membership.</summary>
        public bool IsCurrent { get; set; }

        /// <summary>The node that last responded there.</summary>
        public string? Responder { get; set; }

        public bool IsTrusted { get; set; }

        public bool IsDetoured { get; set; }

        /// <summary>Orders the failures of all addresses; 0 if it has responded since.</summary>
        public long LastFailure { get; set; }
    }
}

/// <summary>How one request reaches its node.</summary>
/// <param name="Address">The base address to connect to.</param>
/// <param name="ClusterId">The cluster that the request is meant for, if it is known.</param>
/// <param name="Node">The value of <see cref="RouteHeaders.Node"/>, or null.</param>
internal readonly record struct Route(Uri Address, string? ClusterId, string? Node)
{
    /// <summary>Whether <see cref="Address"/> is an entry instead of the node's own address.</summary>
    public bool IsIndirect => Node is not (null or RouteHeaders.AnyNode);

    public void AddHeaders(Action<string, string> add)
    {
        add(RouteHeaders.ClusterId, ClusterId ?? RouteHeaders.UnknownId);
        if (Node is not null)
        {
            add(RouteHeaders.Node, Node);
        }

        if (IsIndirect)
        {
            // An entry of an older release can at least forward to the leader.
            add(WiberHeaders.Forward, "true");
        }
    }
}

using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport.Policy;

/// <summary>
/// A client's links, its cluster, and the route to each member. The rest of the client names a member by its advertised address.
/// From here, that address may be unreachable or lead to another cluster. So until it is verified, requests go to an entry, which
/// forwards them: a seed (an address that the caller specified) or a verified member.
/// </summary>
internal sealed partial class LinkTable
{
    /// <summary>Former members' addresses are kept up to this limit, because callers may still use them.</summary>
    private const int LinksMax = 1024;

    private readonly List<NodeLink> _links;
    private readonly Uri[] _seeds;
    private string? _membersHeader;
    private long _failures;
    private bool _hasResponse;

    /// <param name="seeds">The addresses that the caller specified. Without any, requests go to their address as it is.</param>
    /// <param name="view">The result of an earlier discovery, or null.</param>
    /// <param name="requiredId">The only cluster to accept, or null.</param>
    public LinkTable(IEnumerable<Uri> seeds, ClusterView? view = null, string? requiredId = null)
    {
        (Id, IsPinned) = (requiredId, requiredId is not null);
        _seeds = [.. seeds];
        _links = [.. _seeds.Distinct().Select(seed => new NodeLink(seed, Time, Probes) { IsSeed = true })];
        if (view is not null)
        {
            Id = view.Id;
            Apply(view);
        }
    }

    public PolicyTime Time { get; } = new();

    /// <summary>The probes that the driver has yet to send.</summary>
    public Queue<Probe> Probes { get; } = [];

    /// <summary>Whether the seeds come from a cluster.toml, and so are presumed to be the members' own addresses.</summary>
    public bool IsFromFile { get; init; }

    public bool UsesSeedsOnly { get; init; }

    /// <summary>Whether any request over the client's connections may carry a token.</summary>
    public bool HasTokens { get; set; }

    /// <summary>Whether <see cref="Id"/> comes from cluster.toml, so that only the operator can replace it.</summary>
    public bool IsPinned { get; }

    /// <summary>The id of cluster.toml, or that a seed reported first.</summary>
    public string? Id { get; private set; }

    public ClusterView? View { get; private set; }

    public IReadOnlyList<Uri> Seeds => _seeds;

    public IReadOnlyList<NodeLink> All => _links;

    /// <summary>Ignores the scheme, because a configuration that was discovered through a TLS proxy lists every node with TLS.</summary>
    public NodeLink this[Uri address] => _links.Find(link => HasHost(link, address)
        && link.Address.AbsolutePath.AsSpan().TrimEnd('/').SequenceEqual(address.AbsolutePath.AsSpan().TrimEnd('/'))) ?? Add(address);

    /// <summary>Returns the link that counts the connections to a host and port, which several path prefixes may share.</summary>
    public NodeLink FindHost(Uri address) => _links.Find(link => HasHost(link, address)) ?? Add(new Uri(address, "/"));

    /// <summary>Returns the id of the member that advertises an address, or null.</summary>
    public string? FindMember(Uri address) => this[address] is { IsCurrent: true } link ? link.Member : null;

    public Uri? FindAddress(string? member) => View?.Members.FirstOrDefault(each => each.Id == member).Address;

    /// <summary>Returns the member that last responded at the entry for a node, or null if the node is reached directly.</summary>
    public string? FindEntryMember(Uri node) => Resolve(node) is { IsIndirect: true } route ? this[route.Address].Responder : null;

    /// <summary>The caller may have an advertised address from another client, and this one must recognize it as such.</summary>
    public bool NeedsMembers(Uri node) => !IsFromFile && (Id is not null || !_hasResponse) && !this[node].IsKnown;

    /// <summary>
    /// Returns the cluster id that a new connection must confirm before a token is sent over it, or null. An advertised address
    /// was verified earlier, but another cluster may have taken it since.
    /// </summary>
    public string? FindIdToConfirm(Uri target) => HasTokens && FindHost(target) is { IsSeed: false, IsKnown: true } ? Id : null;

    /// <summary>Determines where to send a request for a node.</summary>
    /// <param name="node">A seed, or a member's advertised address.</param>
    /// <param name="isLarge">Whether a redirect would be costly, because the body would be uploaded again.</param>
    public Route Resolve(Uri node, bool isLarge = false)
    {
        NodeLink link = this[node];
        if (link.Member is { } member && !IsDirect(link))
        {
            NodeLink entry = _links.Where(each => each.IsEntry).MinBy(each => (each.IsDetoured, each.LastFailure, each.Responder != member))!;
            return new Route(entry.Address, Id, member);
        }

        // Direct clients are redirected, because a follower notices a dead leader later than they do.
        bool mayBeProxy = link is { IsSeed: true, Member: null } && !(IsFromFile && View is null);
        return new Route(link.IsKnown ? link.Address : node, Id, isLarge || mayBeProxy ? RouteHeaders.AnyNode : null);
    }

    /// <summary>Learns from a response, which verifies an advertised address if it comes from the expected member.</summary>
    public void NoteResponse(Uri address, ResponseOrigin origin)
    {
        _hasResponse = true;
        if (origin.ClusterId is not { } id || this[address] is not { IsKnown: true } link)
        {
            return;
        }

        Id ??= link.IsSeed ? id : null;
        if (id != Id)
        {
            NoteFailure(address, isOtherCluster: true);
            return;
        }

        link.NoteOwnCluster(origin.ForwardedBy ?? origin.Node);
        if (origin.Members is { } members && members != _membersHeader
            && ClusterView.Parse(id, members) is { } view && (View?.Id != id || view.Index >= View.Index))
        {
            _membersHeader = members;
            Apply(view);
        }
    }

    /// <summary>Makes an address the last choice among the entries.</summary>
    public void NoteFailure(Uri address, bool isOtherCluster = false) => this[address].NoteAddressFailure(++_failures, isOtherCluster);

    /// <summary>Verifies the addresses that could save a forwarding hop.</summary>
    /// <param name="isUrgent">Whether to use the shortest interval, because a request has failed.</param>
    public void VerifyAddresses(bool isUrgent)
    {
        if (_links.Exists(link => link.IsCurrent && !IsDirect(link)))
        {
            _links.FindAll(link => link.IsCurrent ? !IsDirect(link) && MayConnect(link) : link is { IsSeed: true, Responder: null })
                .ForEach(link => link.Verify(isUrgent ? Timing.RepeatMsMin : Timing.RepeatMsMax));
        }
    }

    /// <summary>Switches to the cluster that has replaced this one. Advertised addresses have to be verified again.</summary>
    public void Replace(string oldId, string newId)
    {
        if (Id == oldId)
        {
            (Id, _membersHeader) = (newId, null);
            _links.ForEach(link => link.NoteClusterReplaced());
        }
    }

    private void Apply(ClusterView view)
    {
        View = view;
        _links.ForEach(link => link.NoteUnlisted());
        foreach ((string id, Uri address) in view.Members)
        {
            this[address].NoteAdvertised(id, address);
        }
    }

    private NodeLink Add(Uri address)
    {
        if (_links.Count >= LinksMax)
        {
            _links.RemoveAll(link => !link.IsSeed && !link.IsCurrent);
        }

        _links.Add(new NodeLink(address, Time, Probes));
        return _links[^1];
    }

    private static bool HasHost(NodeLink link, Uri address) => link.Address.Port == address.Port && link.Address.IdnHost == address.IdnHost;

    private bool IsMember(string? id) => FindAddress(id) is not null;

    /// <summary>A port forward can listen at the address that another member of the same cluster advertises.</summary>
    private bool IsMisdirected(NodeLink link) => link.IsCurrent && link.Responder != link.Member && IsMember(link.Responder);

    private bool IsDirect(NodeLink link) => link is { IsTrusted: true, IsDetoured: false } && !IsMisdirected(link);

    /// <summary>No response can make a client that was configured with TLS connect without it.</summary>
    private bool MayConnect(NodeLink link) => link.IsSeed
        || (!UsesSeedsOnly && (link.Address.Scheme == Uri.UriSchemeHttps || _seeds.All(seed => seed.Scheme == Uri.UriSchemeHttp)));
}

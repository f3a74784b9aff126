using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net.Http.Headers;
using Wiber.Client.Configuration;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>
/// The addresses of the nodes. A node's own announcement and cluster.toml can each be outdated, or name another network, so both are
/// tried. The log's address counts only for a node that cluster.toml does not list: in a copied folder, it leads to the original cluster.
/// </summary>
/// <param name="config">The cluster as this node was started with it.</param>
/// <param name="nodes">The nodes of cluster.toml as it was last read; null if it is not read again.</param>
internal sealed class NodeAddresses(ClusterConfig config, Func<IReadOnlyList<NodeConfig>>? nodes = null)
{
    // All by the nodes' names: of those with the same name the last one counts.
    private readonly ConcurrentDictionary<string, NodeEndpoints> _found = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, NodeEndpoints> _said = new(StringComparer.Ordinal);

    public string Cluster => config.Name;

    /// <summary>How nodes are reached: over TLS or in the clear, all of them alike.</summary>
    public string Scheme => config.Tls is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps;

    public Uri ClientUri(Member member) =>
        Of(member.Id.Value, member).Select(address => address.Clients).First(uri => uri is not null)!;

    public Uri PeerUri(Member member) => Of(member.Id.Value, member)[0].Peers;

    /// <summary>Where a node may be reached, the likeliest place first; nothing if nobody says anything of it.</summary>
    /// <param name="name">The node's name.</param>
    /// <param name="member">What the cluster's log says of it, if that is known.</param>
    public IReadOnlyList<NodeEndpoints> Of(string name, Member? member)
    {
        NodeEndpoints?[] claims = [_found.GetValueOrDefault(name), _said.GetValueOrDefault(name), FindConfigured(name, member)];
        return
        [
            .. claims.OfType<NodeEndpoints>()
                .GroupBy(claim => claim.Peers, claim => claim.Clients)
                .Select(same => new NodeEndpoints(same.Key, same.FirstOrDefault(clients => clients is not null))),
        ];
    }

    /// <summary>
    /// Returns the address that Kafka clients use for a node, or null if it has none. A node that has moved is described by what
    /// it
    /// announced. Otherwise the host and <c>kafka_advertised</c> come from cluster.toml, where a reload can change them.
    /// </summary>
    public KafkaAddress? KafkaAddressOf(string name)
    {
        NodeConfig? configured = FindConfigured(name);
        if (_said.GetValueOrDefault(name) is not { Kafka: { } announced } said)
        {
            return configured?.KafkaAddress;
        }

        Uri current = (_found.GetValueOrDefault(name) ?? said).Peers;
        return configured is not null && current == ToUri(configured.Host, configured.PeerPort)
            ? (announced with { Advertised = configured.KafkaAdvertised }).AddressOn(configured.Host)
            : announced.AddressOn(current.IdnHost);
    }

    /// <summary>The address in cluster.toml, or else the one in the log.</summary>
    public NodeEndpoints? FindConfigured(string name, Member? member) =>
        FindConfigured(name) is { } configured ? At(configured.Host, configured.Port, configured.PeerPort)
        : member is not null ? At(member.Host, member.Port, member.PeerPort)
        : null;

    /// <summary>The address that this node announces to its peers.</summary>
    public NodeEndpoints Own(Member self) =>
        At(self.Host, self.Port, self.PeerPort) with { Kafka = KafkaListener.Of(config.FindNode(self.Id.Value)) };

    /// <summary>The address with these parts, reached as all nodes are.</summary>
    public NodeEndpoints At(string host, int port, int peerPort) => new(ToUri(host, peerPort), ToUri(host, port));

    /// <summary>A node was reached there.</summary>
    public void NoteFound(string name, NodeEndpoints address) => _found[name] = address;

    /// <summary>A node called and said where it is reached.</summary>
    /// <returns>
    /// Whether it said something else before, and was not found there yet: then it has moved away from where it was found.
    /// </returns>
    public bool NoteSaid(string name, NodeEndpoints address)
    {
        bool hasMoved = _said.TryGetValue(name, out NodeEndpoints? before)
            && before.Peers != address.Peers && _found.GetValueOrDefault(name)?.Peers != address.Peers;
        _said[name] = address;
        if (hasMoved)
        {
            _found.TryRemove(name, out _);
        }

        return hasMoved;
    }

    /// <summary>Forgets what was heard and found out of all other nodes than these.</summary>
    public void KeepOnly(IReadOnlySet<string> names)
    {
        foreach (string gone in _found.Keys.Concat(_said.Keys).Where(name => !names.Contains(name)))
        {
            _found.TryRemove(gone, out _);
            _said.TryRemove(gone, out _);
        }
    }

    private NodeConfig? FindConfigured(string name) => (nodes?.Invoke() ?? config.Nodes).FirstOrDefault(node => node.Id == name);

    private Uri ToUri(string host, int port) => new UriBuilder(Scheme, host, port).Uri;
}

/// <summary>Where a node is reached, as it says itself with its requests to other nodes, or as others have it.</summary>
/// <param name="Peers">Where it takes the requests of other nodes.</param>
/// <param name="Clients">Where it serves clients; null if that is not known.</param>
internal sealed record NodeEndpoints(Uri Peers, Uri? Clients)
{
    /// <summary>The Kafka settings that the node announced; null if it has no Kafka port.</summary>
    public KafkaListener? Kafka { get; init; }

    public void WriteTo(HttpRequestHeaders headers)
    {
        headers.TryAddWithoutValidation(PeerProtocol.FromAddressHeader, Peers.Authority);
        if (Clients is not null)
        {
            headers.TryAddWithoutValidation(PeerProtocol.FromClientAddressHeader, Clients.Authority);
        }

        if (Kafka is not null)
        {
            headers.TryAddWithoutValidation(PeerProtocol.FromKafkaHeader, Kafka.ToHeader());
        }
    }

    /// <summary>Reads what the sender of a request says of itself; false if it says nothing, or no addresses.</summary>
    /// <param name="headers">The headers.</param>
    /// <param name="scheme">How nodes are reached.</param>
    /// <param name="address">Its address.</param>
    public static bool TryRead(IHeaderDictionary headers, string scheme, [NotNullWhen(true)] out NodeEndpoints? address)
    {
        address = null;
        Uri? clients = null;
        if (!TryRead(headers[PeerProtocol.FromAddressHeader], scheme, out Uri? peers)
            || (headers.TryGetValue(PeerProtocol.FromClientAddressHeader, out var said) && !TryRead(said, scheme, out clients)))
        {
            return false;
        }

        address = new NodeEndpoints(peers, clients) { Kafka = KafkaListener.FromHeader(headers[PeerProtocol.FromKafkaHeader]) };
        return true;
    }

    private static bool TryRead(string? authority, string scheme, [NotNullWhen(true)] out Uri? address) =>
        Uri.TryCreate($"{scheme}://{authority}/", UriKind.Absolute, out address)
        && address.AbsolutePath == "/" && address.UserInfo.Length == 0;
}

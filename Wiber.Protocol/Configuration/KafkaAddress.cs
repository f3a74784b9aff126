using System.Globalization;
using Wiber.Protocol.Configuration;

namespace Wiber.Client.Configuration;

/// <summary>
/// Represents the address that a node advertises to Kafka clients. Clients bootstrap from any node and then use the advertised
/// addresses. If one is unreachable, the first connection succeeds and later requests fail.
/// </summary>
/// <param name="NodeId">The Kafka broker ID, which is stable for the lifetime of the node.</param>
/// <param name="Host">The advertised host name or IP address.</param>
/// <param name="Port">The advertised port.</param>
public sealed record KafkaAddress(int NodeId, string Host, int Port)
{
    /// <summary>The default port of Kafka clients.</summary>
    public const int PortDefault = 9092;

    /// <summary>Returns the bootstrap servers as <c>host:port,host:port</c>, or null if no node has a Kafka port.</summary>
    public static string? BootstrapOf(IEnumerable<NodeConfig> nodes)
    {
        string addresses = string.Join(',', nodes.Select(node => node.KafkaAddress).OfType<KafkaAddress>());
        return addresses.Length == 0 ? null : addresses;
    }

    /// <summary>Returns the address as <c>host:port</c>.</summary>
    public override string ToString() => HostAndPort.Join(Host, Port);
}

/// <summary>The rules for what cluster.toml says about Kafka clients.</summary>
internal static class KafkaRule
{
    /// <summary>The number at the end of an id; null if it has none that could be a node's.</summary>
    public static int? NumberIn(string id)
    {
        int start = id.AsSpan().LastIndexOfAnyExceptInRange('0', '9') + 1;
        return int.TryParse(id.AsSpan(start), NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;
    }

    /// <summary>The first key of a node that cannot be used, and why; null if there is none.</summary>
    public static (string Key, string Detail)? FindProblem(NodeConfig node)
    {
        if (node.KafkaPort is < 1 or > ushort.MaxValue)
        {
            return ("kafka_port", $"must be between 1 and {ushort.MaxValue}, not {node.KafkaPort}");
        }

        if (node.KafkaNodeId is < 0)
        {
            return ("kafka_node_id", $"must be between 0 and {int.MaxValue}, not {node.KafkaNodeId}");
        }

        if (node.KafkaAdvertised is { } advertised && FindProblem(advertised) is { } problem)
        {
            return ("kafka_advertised", problem);
        }

        return node is { KafkaPort: not null, KafkaNodeId: null }
            ? ("id", $"Kafka requires a numeric broker id, and \"{node.Id}\" does not end in a number from 0 to {int.MaxValue}; "
                + "set kafka_node_id")
            : null;
    }

    private static string? FindProblem(string advertised)
    {
        if (!HostAndPort.TrySplit(advertised, out string host, out _) || Uri.CheckHostName(host) == UriHostNameType.Unknown)
        {
            return "must be the address that Kafka clients connect to, as \"host\" or \"host:port\"";
        }

        // Without brackets the end of the address could be meant as a port.
        return HostRule.FindProblem(host)
            ?? (host.Contains(':', StringComparison.Ordinal) && !advertised.StartsWith('[')
                ? $"write an IPv6 address in brackets: \"[{host}]\" or \"[{host}]:{KafkaAddress.PortDefault}\""
                : null);
    }
}

/// <summary>What Kafka clients are told of all nodes: they know two with the same number, or the same address, as one.</summary>
internal sealed class KafkaAddressBook
{
    private readonly Dictionary<int, (string Node, string Origin)> _numbers = [];
    private readonly AddressBook _addresses = new();

    /// <summary>Takes number and address for a node, if it serves such clients.</summary>
    /// <exception cref="ClusterConfigException">One of them is taken.</exception>
    public void Add(ConfigSection section, NodeConfig node)
    {
        if (node.KafkaAddress is not { } address)
        {
            return;
        }

        string key = section.Has("kafka_node_id") ? "kafka_node_id" : "id";
        if (!_numbers.TryAdd(address.NodeId, (node.Id, section.OriginOf(key))))
        {
            (string other, string origin) = _numbers[address.NodeId];
            throw section.Error(
                key, $"the Kafka broker id {address.NodeId} of {node.Id} is already used by {other} ({origin}); set another "
                    + "kafka_node_id");
        }

        _addresses.Add(
            section,
            section.Has("kafka_advertised") ? "kafka_advertised" : "kafka_port",
            address.Host,
            address.Port,
            $"the advertised Kafka address of {node.Id}");
    }
}

using System.Globalization;
using Wiber.Client.Configuration;

namespace Wiber.Node.Peers;

/// <summary>A node's Kafka settings, which it announces to its peers because their cluster.toml may be out of date.</summary>
/// <param name="NodeId">The setting <c>kafka_node_id</c>.</param>
/// <param name="Port">The setting <c>kafka_port</c>.</param>
/// <param name="Advertised">The setting <c>kafka_advertised</c>.</param>
internal sealed record KafkaListener(int NodeId, int Port, string? Advertised)
{
    /// <summary>Returns null if the node has no Kafka port.</summary>
    public static KafkaListener? Of(NodeConfig? node) =>
        node is { KafkaNodeId: { } id, KafkaPort: { } port } ? new KafkaListener(id, port, node.KafkaAdvertised) : null;

    /// <summary>Parses the result of <see cref="ToHeader"/>. Returns null if it is missing or invalid.</summary>
    public static KafkaListener? FromHeader(string? header)
    {
        if (header?.Split(' ') is not [var idText, var portText, .. { Length: <= 1 } rest]
            || !int.TryParse(idText, NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            || !int.TryParse(portText, NumberStyles.None, CultureInfo.InvariantCulture, out int port))
        {
            return null;
        }

        var listener = new KafkaListener(id, port, rest is [var advertised] ? Uri.UnescapeDataString(advertised) : null);
        return listener.ToNode("localhost").FindProblem() is null ? listener : null;
    }

    /// <summary>Returns the broker id, the port and, if it is set, the advertised address, separated by spaces.</summary>
    public string ToHeader() =>
        string.Create(CultureInfo.InvariantCulture, $"{NodeId} {Port} {Uri.EscapeDataString(Advertised ?? "")}").TrimEnd();

    /// <summary>Returns the address that Kafka clients use for a node on the specified host.</summary>
    public KafkaAddress? AddressOn(string host) => ToNode(host).KafkaAddress;

    private NodeConfig ToNode(string host) =>
        new() { Id = "n", Host = host, Port = 1, KafkaNodeId = NodeId, KafkaPort = Port, KafkaAdvertised = Advertised };
}

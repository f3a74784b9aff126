using Wiber.Client.Configuration;

namespace Wiber.Protocol.Configuration;

/// <summary>Reads and checks the <c>[[node]]</c> tables of cluster.toml.</summary>
internal static class NodeConfigReader
{
    private static readonly string[] Keys =
    [
        "id", "host", "listen", "port", "peer_port", "line_port", "chat_port", "kafka_port", "kafka_advertised", "kafka_node_id",
        "certificate", "key",
    ];

    public static IReadOnlyList<NodeConfig> ReadAll(ConfigSection root, bool hasTls)
    {
        IReadOnlyList<ConfigSection> sections = root.Tables(SettingVariable.NodeTable, Keys);
        if (sections.Count is 0 or > ClusterConfig.NodesMax)
        {
            throw root.Error("node",
                $"a cluster must have 1 to {ClusterConfig.NodesMax} [[node]] tables, but the file has {sections.Count}");
        }

        var nodes = new List<NodeConfig>(sections.Count);
        var lineOfId = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        var addresses = new AddressBook();
        var kafkaAddresses = new KafkaAddressBook();
        foreach (ConfigSection section in sections)
        {
            NodeConfig node = Read(section);
            CheckCertificate(section, node, hasTls);

            // Ids are directory names too, and some file systems do not tell N1 from n1.
            if (!lineOfId.TryAdd(node.Id, section.LineOf("id")))
            {
                throw section.Error("id", $"\"{node.Id}\" is already the id of the node on line {lineOfId[node.Id]}");
            }

            AddListeners(addresses, section, node);
            kafkaAddresses.Add(section, node);
            nodes.Add(node);
        }

        return nodes;
    }

    private static void AddListeners(AddressBook addresses, ConfigSection section, NodeConfig node)
    {
        addresses.Add(section, "port", node.Host, node.Port, $"the client port of {node.Id}");
        string peerKey = section.Has("peer_port") ? "peer_port" : "port";
        addresses.Add(section, peerKey, node.Host, node.PeerPort, $"the peer port of {node.Id}");
        if (node.LinePort is { } linePort)
        {
            addresses.Add(section, "line_port", node.Host, linePort, $"the line port of {node.Id}");
        }

        if (node.ChatPort is { } chatPort)
        {
            addresses.Add(section, "chat_port", node.Host, chatPort, $"the chat port of {node.Id}");
        }

        if (node.KafkaPort is { } kafkaPort)
        {
            addresses.Add(section, "kafka_port", node.Host, kafkaPort, $"the Kafka port of {node.Id}");
        }
    }

    private static void CheckCertificate(ConfigSection section, NodeConfig node, bool hasTls)
    {
        if ((node.Certificate is null) != (node.Key is null))
        {
            throw section.Error(node.Key is null ? "certificate" : "key", "certificate and key must be set together");
        }

        if (node.Certificate is not null && !hasTls)
        {
            throw section.Error("certificate",
                "a node certificate requires a [tls] table that specifies the certificate authority (CA)");
        }
    }

    private static NodeConfig Read(ConfigSection section)
    {
        string id = section.RequiredString("id");
        IdentityRule.Check(section, "id", id);
        string host = section.RequiredString("host");
        HostRule.Check(section, "host", host);
        int port = section.RequiredInteger("port", 1, ushort.MaxValue);
        int? peerPort = section.OptionalInteger("peer_port", 1, ushort.MaxValue);
        var node = new NodeConfig
        {
            Id = id,
            Host = host,
            Listen = section.OptionalString("listen"),
            Port = port,
            LinePort = section.OptionalInteger("line_port", 1, ushort.MaxValue),
            ChatPort = section.OptionalInteger("chat_port", 1, ushort.MaxValue),
            KafkaPort = section.OptionalInteger("kafka_port", 1, ushort.MaxValue),
            KafkaAdvertised = section.OptionalString("kafka_advertised"),
            KafkaNodeId = section.OptionalInteger("kafka_node_id", 0, int.MaxValue),
            Certificate = section.OptionalPath("certificate"),
            Key = section.OptionalPath("key"),
        };
        if (HostRule.FindListenProblem(node.Listen) is { } listenProblem)
        {
            throw section.Error("listen", listenProblem);
        }

        if (KafkaRule.FindProblem(node) is { } problem)
        {
            throw section.Error(problem.Key, problem.Detail);
        }

        if (peerPort is not null)
        {
            return node with { PeerPort = peerPort.Value };
        }

        return node.PeerPort <= ushort.MaxValue
            ? node
            : throw section.Error(
                "port",
                $"the default peer port for port {port} is {node.PeerPort}, which exceeds {ushort.MaxValue}; set peer_port or "
                    + "use a lower port");
    }
}

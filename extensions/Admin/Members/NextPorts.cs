using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;

namespace Wiber.Admin.Members;

/// <summary>Chooses the ports of a new node: behind those of the others, neither named in cluster.toml nor taken here.</summary>
internal static class NextPorts
{
    private const int TriesMax = 1000;
    private const int PortDefault = 9101;

    /// <param name="config">The cluster.</param>
    /// <param name="host">The new node's host.</param>
    /// <param name="port">The port for clients if the user gave one.</param>
    /// <param name="peerPort">The port for peers if the user gave one.</param>
    /// <exception cref="MemberChangeException">There is no free port behind those of the others.</exception>
    public static (int Port, int PeerPort) Choose(ClusterConfig config, string host, int? port, int? peerPort)
    {
        NodeConfig[] neighbours = config.Nodes.Where(node => node.Host == host).ToArray();
        int[] used = neighbours.SelectMany(PortsOf).ToArray();
        int first = neighbours.Select(node => node.Port + 1).DefaultIfEmpty(PortDefault).Max();
        foreach (int candidate in port is { } given ? [given] : Enumerable.Range(first, TriesMax))
        {
            int peer = peerPort ?? candidate + NodeConfig.PeerPortOffset;
            bool isFree = (port is not null || IsFree(host, candidate, used))
                && (peerPort is not null || IsFree(host, peer, used));
            if (isFree && candidate != peer)
            {
                return (candidate, peer);
            }
        }

        throw new MemberChangeException(
            $"cannot choose ports for the new node: on {host}, the ports just above those of the other nodes are in use; "
                + "specify --port and --peer-port");
    }

    /// <summary>
    /// The same node with a port and a number for Kafka clients if others have one: they must reach whichever node leads.
    /// </summary>
    /// <param name="config">The cluster.</param>
    /// <param name="node">The new node.</param>
    /// <exception cref="MemberChangeException">There is no free port behind those of the others.</exception>
    public static NodeConfig AddKafka(ClusterConfig config, NodeConfig node)
    {
        NodeConfig[] others = config.Nodes.Where(other => other.KafkaPort is not null).ToArray();
        if (others.Length == 0)
        {
            return node;
        }

        NodeConfig[] neighbours = config.Nodes.Where(other => other.Host == node.Host).ToArray();
        int[] used = neighbours.Append(node).SelectMany(PortsOf).ToArray();
        int first = neighbours.Select(other => other.KafkaPort + 1).Max() ?? others[^1].KafkaPort!.Value;
        int port = node.KafkaPort ?? Enumerable.Range(first, TriesMax).FirstOrDefault(candidate => IsFree(node.Host, candidate, used));
        if (port == 0)
        {
            throw new MemberChangeException(
                $"cannot choose a Kafka port for the new node: on {node.Host}, "
                    + $"the ports just above those of the other nodes are in use; add {node.Id} to {config.FilePath} "
                    + "with a kafka_port of your choice");
        }

        bool isNumbered = node.KafkaNodeId is { } own && others.All(other => other.KafkaNodeId != own);
        return node with
        {
            KafkaPort = port,
            KafkaNodeId = isNumbered
                ? null
                : Enumerable.Range(1, others.Length + 1).First(number => others.All(other => other.KafkaNodeId != number)),
        };
    }

    private static IEnumerable<int> PortsOf(NodeConfig node) =>
        ((int?[])[node.Port, node.PeerPort, node.LinePort, node.ChatPort, node.KafkaPort]).OfType<int>();

    private static bool IsFree(string host, int port, int[] used) =>
        port <= ushort.MaxValue && !used.Contains(port) && !IsTakenHere(host, port);

    /// <summary>
    /// Known only of this machine's own addresses; whether a port is free elsewhere shows when the node starts.
    /// </summary>
    private static bool IsTakenHere(string host, int port)
    {
        if (!IPAddress.TryParse(host == "localhost" ? "127.0.0.1" : host, out IPAddress? address))
        {
            return false;
        }

        try
        {
            using var listener = new TcpListener(address, port);
            listener.Start();
            return false;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode == SocketError.AddressAlreadyInUse;
        }
    }
}

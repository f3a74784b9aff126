using System.Net;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Configuration;

namespace Wiber.Node.Host;

/// <summary>Finds out which of a node's ports is taken, and where in cluster.toml it is set.</summary>
internal static class PortProblem
{
    public static string Describe(string configPath, ClusterConfig cluster, NodeConfig node)
    {
        string address = node.Listen ?? node.Host;
        (string key, int port) = PortState.IsTaken(address, node.Port) ? ("port", node.Port)
            : node.LinePort is { } linePort && PortState.IsTaken(address, linePort) ? ("line_port", linePort)
            : node.ChatPort is { } chatPort && PortState.IsTaken(address, chatPort) ? ("chat_port", chatPort)
            : node.KafkaPort is { } kafkaPort && PortState.IsTaken(address, kafkaPort) ? ("kafka_port", kafkaPort)
            : ("peer_port", node.PeerPort);
        int position = cluster.Nodes.TakeWhile(each => each.Id != node.Id).Count();
        return new ClusterConfigException(
            configPath,
            ClusterConfigLines.Find(configPath, position, key) ?? ClusterConfigLines.Find(configPath, position, "port"),
            $"node[{position}].{key}",
            $"port {port} on {address} is in use by another program; stop that program or choose another port").Message;
    }
}

/// <summary>What goes over a network goes over TLS, unless cluster.toml says by name that it need not.</summary>
internal static class PlaintextRule
{
    /// <exception cref="ClusterConfigException">Other machines would reach the node in the clear.</exception>
    public static void Require(string configPath, ClusterConfig cluster, NodeConfig node, IEnumerable<IPAddress> addresses)
    {
        if (cluster.Tls is not null || cluster.Security.AllowPlaintext || addresses.All(IPAddress.IsLoopback))
        {
            return;
        }

        int position = cluster.Nodes.TakeWhile(each => each.Id != node.Id).Count();
        string key = node.Listen is null ? "host" : "listen";
        throw new ClusterConfigException(
            configPath,
            ClusterConfigLines.Find(configPath, position, key),
            $"node[{position}].{key}",
            $"{node.Listen ?? node.Host} is not a loopback address, and without TLS anyone on the network path could read "
            + "and modify the traffic; create certificates with `wiber cert`, or set allow_plaintext = true in [security]");
    }
}

using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;

namespace Wiber.Client.Lifecycle;

/// <summary>Rejects commands that an outdated cluster.toml would direct at the wrong nodes.</summary>
internal static class StaleConfig
{
    public static bool HasData(NodeConfig? node) => node is not null && File.Exists(NodeFiles.Identity(node.DataDirectory));

    /// <exception cref="NodeControlException">The node runs at another address than the configured one.</exception>
    public static void ThrowIfMoved(ClusterNodeStatus? node, string action)
    {
        if (node is { ConfiguredUrl: not null, Pid: null })
        {
            throw new NodeControlException(
                $"cannot {action}: {node.Id} runs at {node.Url}, but cluster.toml lists {node.ConfiguredUrl}; update the file");
        }
    }

    /// <exception cref="NodeControlException">This host has only retired nodes, or a member has moved.</exception>
    public static void RequireCurrentToStop(ClusterConfig config, ClusterStatus status)
    {
        ClusterNodeStatus[] own = status.Nodes.Where(node => HasData(config.FindNode(node.Id ?? ""))).ToArray();
        if (own.Length > 0 && Array.TrueForAll(own, node => node.Member == false || node.ConfiguredUrl is not null))
        {
            throw new NodeControlException(
                $"cannot stop the cluster from this host: its node {own[0].Id} was removed or replaced; stop only that node");
        }

        foreach (ClusterNodeStatus node in status.Nodes)
        {
            ThrowIfMoved(node, "stop the cluster");
        }
    }
}

using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Lifecycle;

/// <summary>Detects an outdated cluster.toml, which would direct commands at the wrong nodes.</summary>
internal static class StaleConfig
{
    public static bool HasData(NodeConfig? node) => node is not null && File.Exists(NodeFiles.Identity(node.DataDirectory));

    /// <summary>Describes the running nodes that the file omits: processes in its data directory, and members elsewhere.</summary>
    public static List<string> DescribeUnlisted(ClusterConfig config, ClusterStatus? status)
    {
        var running = new Dictionary<string, string>();
        foreach (ClusterNodeStatus node in status?.Nodes ?? [])
        {
            if (node is { Id: { } id, Role: not null })
            {
                running[id] = node.Url;
            }
        }

        // These options skip a directory that the caller cannot read.
        string[] folders = config.Addresses is null && Directory.Exists(config.DataDirectory)
            ? Directory.GetDirectories(config.DataDirectory, "*", new EnumerationOptions())
            : [];
        foreach (string folder in folders)
        {
            if (NodePidFile.FindCurrent(folder) is { } process && process.Cluster == config.Name)
            {
                running[process.Node] = $"pid {process.Pid}";
            }
        }

        return running.Where(each => config.FindNode(each.Key) is null)
            .Select(each => $"{each.Key} is still running ({each.Value}), because the configuration does not list it; "
                + "stop it with a configuration file that does, or end its process")
            .ToList();
    }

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

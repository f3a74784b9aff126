using System.Net;
using Wiber.Client.Configuration;

namespace Wiber.Client.Processes;

/// <summary>Inspects a cluster whose nodes all run on this machine.</summary>
public static class LocalCluster
{
    /// <summary>
    /// Determines whether every node is local and has no process. A node is local if it has a loopback address, or a data directory
    /// on this machine.
    /// </summary>
    public static bool IsStopped(ClusterConfig config)
    {
        ArgumentNullException.ThrowIfNull(config);
        try
        {
            return config.Nodes.All(node => IsLocal(node) && NodePidFile.TryReadCurrent(node.DataDirectory) is null);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The node may be running as another user.
            return false;
        }
    }

    private static bool IsLocal(NodeConfig node) =>
        node.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(node.Host, out IPAddress? address) && IPAddress.IsLoopback(address))
        || Directory.Exists(node.DataDirectory);
}

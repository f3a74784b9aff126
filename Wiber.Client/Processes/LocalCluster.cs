using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Wiber.Client.Configuration;

namespace Wiber.Client.Processes;

/// <summary>Determines which nodes of a cluster run on this machine.</summary>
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
            return config.Nodes.All(node => IsLocalWithoutLookup(node) && NodePidFile.TryReadCurrent(node.DataDirectory) is null);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The node may be running as another user.
            return false;
        }
    }

    /// <summary>
    /// Determines whether a node belongs to this machine: its data directory exists, or its host resolves to an address of this
    /// machine. The name lookup blocks.
    /// </summary>
    public static bool IsLocal(NodeConfig node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return IsLocalWithoutLookup(node) || FindOwnAddresses(node.Host).Length > 0;
    }

    /// <summary>Returns the addresses of a host name that belong to this machine; none if the name does not resolve.</summary>
    internal static IPAddress[] FindOwnAddresses(string host)
    {
        try
        {
            IPAddress[] own =
            [
                .. NetworkInterface.GetAllNetworkInterfaces()
                    .SelectMany(each => each.GetIPProperties().UnicastAddresses)
                    .Select(each => each.Address),
            ];
            return [.. Dns.GetHostAddresses(host).Where(address => IPAddress.IsLoopback(address) || own.Contains(address))];
        }
        catch (Exception error) when (error is SocketException or NetworkInformationException)
        {
            return [];
        }
    }

    private static bool IsLocalWithoutLookup(NodeConfig node) =>
        node.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(node.Host, out IPAddress? address) && IPAddress.IsLoopback(address))
        || Directory.Exists(node.DataDirectory);
}

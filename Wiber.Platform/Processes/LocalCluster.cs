using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;

namespace Wiber.Platform.Processes;

/// <summary>Determines which nodes of a cluster run on this machine.</summary>
internal static class LocalCluster
{
    /// <summary>
    /// Determines whether every node is local and does not run, neither from this configuration nor from another directory.
    /// A node is local if it has a loopback address, or a data directory on this machine.
    /// </summary>
    public static bool IsStopped(ClusterConfig config)
    {
        try
        {
            // Listeners come last, because finding them reads every socket of the machine.
            return config.Nodes.All(node => IsLocalWithoutLookup(node) && !IsInstalledElsewhere(node)
                    && NodePidFile.TryReadCurrent(node.DataDirectory) is null)
                && !config.Nodes.Any(HasListener);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The node may be running as another user.
            return false;
        }
    }

    /// <summary>
    /// Determines whether a node belongs to this machine: its data directory exists, or its host or listen address is an address
    /// of this machine. The name lookup blocks.
    /// </summary>
    public static bool IsLocal(NodeConfig node)
    {
        // A wildcard or loopback address exists on every machine.
        bool hasOwnListenAddress = IPAddress.TryParse(node.Listen, out IPAddress? listen) && !IPAddress.IsLoopback(listen)
            && !listen.Equals(IPAddress.Any) && !listen.Equals(IPAddress.IPv6Any) && FindOwnAddresses(node.Listen).Length > 0;
        return IsLocalWithoutLookup(node) || hasOwnListenAddress || FindOwnAddresses(node.Host).Length > 0;
    }

    /// <summary>
    /// Whether a node cannot run from this configuration, even if its host is this machine, because neither its certificate
    /// nor its data is here. That is so in an admin directory, a client's directory, and the installation of another node.
    /// </summary>
    internal static bool IsInstalledElsewhere(NodeConfig node) => node.CertificateFile is { } certificate
        && !File.Exists(certificate) && !File.Exists(NodeFiles.Identity(node.DataDirectory));

    /// <summary>
    /// Whether a process of this machine listens on the node's client port, even a suspended one. Unlike
    /// <see cref="PortState.IsTaken(string, int)"/>, it does not bind the port, which would disturb a node that is starting.
    /// </summary>
    internal static bool HasListener(NodeConfig node)
    {
        if (OperatingSystem.IsMacOS())
        {
            // From version 27, it lists only the listeners of this process (dotnet/runtime#133960).
            return FindOwnAddresses(node.Host).Any(address => PortState.AcceptsConnections(address, node.Port));
        }

        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Where(listener => listener.Port == node.Port)
                .Any(listener => listener.Address.Equals(IPAddress.Any) || listener.Address.Equals(IPAddress.IPv6Any)
                    || FindOwnAddresses(node.Host).Contains(listener.Address));
        }
        catch (NetworkInformationException)
        {
            return false;
        }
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
            return [.. Dns.GetHostAddresses(host).Where(address => own.Contains(address) || IsIPv4Loopback(address))];
        }
        catch (Exception error) when (error is SocketException or NetworkInformationException)
        {
            return [];
        }
    }

    /// <summary>An interface lists only 127.0.0.1, but all of 127.0.0.0/8 is local. ::1 is listed if it exists.</summary>
    private static bool IsIPv4Loopback(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork && IPAddress.IsLoopback(address);

    private static bool IsLocalWithoutLookup(NodeConfig node) =>
        node.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(node.Host, out IPAddress? address) && IPAddress.IsLoopback(address))
        || Directory.Exists(node.DataDirectory);
}

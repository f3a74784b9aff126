using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;

namespace Wiber.Node.Host;

/// <summary>
/// Resolves a node's own host name to the addresses that it listens on. After a boot or a move, the name may resolve late, or
/// still point to the previous address. The node waits then, because a service manager does not restart it after a usage error.
/// </summary>
/// <param name="configPath">The path of cluster.toml, for messages.</param>
/// <param name="cluster">Its content.</param>
/// <param name="node">This node.</param>
/// <param name="isDetached">
/// Whether a command such as <c>wiber up</c> started the node and waits for it. That command shows standard error if the start
/// times out, and it must fail at once for the nodes of other machines.
/// </param>
internal sealed class ListenAddresses(string configPath, ClusterConfig cluster, NodeConfig node, bool isDetached)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the addresses, or null if <paramref name="stopped"/> completes first.</summary>
    public async Task<IPAddress[]?> WaitAsync(Task stopped, ILogger logger)
    {
        string? logged = null;
        while (true)
        {
            Task<(IPAddress[] Addresses, string? Problem)> lookup = ResolveAsync();
            if (await Task.WhenAny(stopped, lookup) == stopped)
            {
                return null;
            }

            (IPAddress[] addresses, string? problem) = await lookup;
            if (problem is null)
            {
                return addresses;
            }

            if (problem != logged)
            {
                logged = problem;
                await ReportAsync(problem, logger);
            }

            await Task.WhenAny(stopped, Task.Delay(RetryDelay));
        }
    }

    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException exception)
        {
            // The listener reports any other error.
            return exception.SocketErrorCode is not (SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported);
        }
    }

    private async Task<(IPAddress[] Addresses, string? Problem)> ResolveAsync()
    {
        IPAddress[] addresses;
        try
        {
            addresses = await Dns.GetHostAddressesAsync(node.Host);
        }
        catch (SocketException exception)
        {
            return ([], $"{node.Host} cannot be resolved ({exception.Message})");
        }

        IPAddress[] local = [.. addresses.Where(IsLocal)];
        return local.Length > 0 ? (local, null)
            : isDetached || IPAddress.TryParse(node.Host, out _) ? (addresses, null)
            : ([], $"{node.Host} resolves to {string.Join(", ", addresses.Select(each => each.ToString()).Order(StringComparer.Ordinal))}, "
                + "which is not an address of this machine");
    }

    private async Task ReportAsync(string problem, ILogger logger)
    {
        int position = cluster.Nodes.TakeWhile(each => each.Id != node.Id).Count();
        string message = new ClusterConfigException(
            configPath,
            ClusterConfigLines.Find(configPath, position, "host"),
            $"node[{position}].host",
            $"{problem}; the node waits until the name resolves to this machine").Message;
        logger.LogWarning("[{Node}] {Message}", node.Id, message);
        if (isDetached)
        {
            await Console.Error.WriteLineAsync(message);
        }
    }
}

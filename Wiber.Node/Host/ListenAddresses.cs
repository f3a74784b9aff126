using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Protocol.Configuration;

namespace Wiber.Node.Host;

/// <summary>
/// Finds the addresses that a node listens on: its <c>listen</c> setting, or else those of its host name. After a boot or a move,
/// the machine may get its address late, and the name may resolve late or to the previous address. The node waits then, because a
/// service manager does not restart it after a usage error.
/// </summary>
/// <param name="configPath">The path of cluster.toml, for messages.</param>
/// <param name="cluster">Its content.</param>
/// <param name="node">This node.</param>
/// <param name="hasLauncher">
/// Whether a command such as <c>wiber up</c> started the node and waits for it. That command shows standard error if the start
/// times out, and it must fail at once for the nodes of other machines.
/// </param>
internal sealed class ListenAddresses(string configPath, ClusterConfig cluster, NodeConfig node, bool hasLauncher)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(2);

    /// <summary>Later addresses, as of a VPN or of IPv6 privacy extensions, are no reason to restart a node.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromMinutes(10);

    /// <summary>Called when the node has a new reason to wait.</summary>
    public Action? OnWaiting { get; init; }

    /// <summary>
    /// Whether the node is a Windows service. It can start before the network is up, and Windows resolves the machine's own name
    /// to the addresses that it has at that moment.
    /// </summary>
    public bool IsWindowsService { get; init; }

    public Func<string, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;

    public Func<IPAddress, bool> IsLocal { get; init; } = CanBind;

    private IPAddress? Literal => IPAddress.TryParse(node.Listen ?? node.Host, out IPAddress? address) ? address : null;

    /// <summary>Returns the addresses, or null if <paramref name="stopped"/> completes first.</summary>
    public async Task<IPAddress[]?> WaitAsync(Task stopped, ILogger logger)
    {
        if (Literal is { } literal)
        {
            // Waiting cannot correct this error.
            PlaintextRule.Require(configPath, cluster, node, [literal]);
        }

        string? logged = null;
        while (true)
        {
            Task<(IPAddress[] Addresses, string? Problem)> lookup = ResolveAsync(logger);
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
                OnWaiting?.Invoke();
            }

            await Task.WhenAny(stopped, Task.Delay(RetryDelay));
        }
    }

    /// <summary>Returns an address that the name of a Windows service gains soon after its start, or null.</summary>
    public async Task<IPAddress?> WatchAsync(IPAddress[] bound, CancellationToken stop)
    {
        for (TimeSpan time = default; IsWindowsService && Literal is null && time < WatchTime; time += WatchInterval)
        {
            await Task.Delay(WatchInterval, stop);
            if ((await TryResolveAsync(node.Host)).Except(bound).Where(IsRoutable).FirstOrDefault(IsLocal) is { } gained)
            {
                return gained;
            }
        }

        return null;
    }

    private static bool IsLinkLocal(IPAddress address) =>
        address.IsIPv6LinkLocal || address.GetAddressBytes() is [169, 254, _, _];

    private static bool IsRoutable(IPAddress address) => !IsLinkLocal(address) && !IPAddress.IsLoopback(address);

    private static bool CanBind(IPAddress address)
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

    private static bool IsMeantAsLoopback(string host) =>
        $".{host.TrimEnd('.')}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Returns the local address of the route to a peer, or null if there is no route. Connecting a UDP socket sends nothing.
    /// </summary>
    private static IPAddress? FindSourceAddress(IPAddress peer)
    {
        try
        {
            using var socket = new Socket(peer.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(peer, 1);
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private async Task<IPAddress[]> TryResolveAsync(string host)
    {
        try
        {
            return await Resolve(host);
        }
        catch (SocketException)
        {
            return [];
        }
    }

    /// <summary>
    /// Debian and Ubuntu map a machine's own name to 127.0.1.1 in /etc/hosts, where no other machine can connect. The node then
    /// also listens where its peers reach it, but not on all addresses, which could include a public network.
    /// </summary>
    private async Task<(IPAddress[] Addresses, string? Problem)> AddPeerFacingAsync(IPAddress[] loopback, ILogger logger)
    {
        IPAddress[][] peers = await Task.WhenAll(
            cluster.Nodes.Where(each => each.Id != node.Id).Select(each => TryResolveAsync(each.Host)));
        IPAddress[] facing =
        [
            .. peers.SelectMany(each => each).Where(each => !IPAddress.IsLoopback(each)).Select(FindSourceAddress)
                .OfType<IPAddress>().Distinct(),
        ];
        string cause = $"{node.Host} resolves only to the loopback address {loopback[0]} on this machine (see /etc/hosts)";
        if (facing.Length == 0 && peers.Length > 0 && !peers.SelectMany(each => each).Any(IPAddress.IsLoopback))
        {
            return ([], $"{cause}, and there is no route to any other node");
        }

        string result = facing.Length == 0
            ? "so other machines cannot connect"
            : $"so the node also listens on {string.Join<IPAddress>(", ", facing)}, which faces the other nodes";
        logger.LogWarning(
            "[{Node}] {Cause}, {Result}; set listen in its [[node]] table to choose the address", node.Id, cause, result);
        return ([.. loopback, .. facing], null);
    }

    private async Task<(IPAddress[] Addresses, string? Problem)> ResolveAsync(ILogger logger)
    {
        if (Literal is { } literal)
        {
            bool isFinal = hasLauncher || literal.Equals(IPAddress.IPv6Any) || IsLocal(literal);
            return isFinal ? ([literal], null) : ([], $"{literal} is not an address of this machine");
        }

        IPAddress[] addresses;
        try
        {
            addresses = await Resolve(node.Host);
        }
        catch (SocketException exception)
        {
            return ([], $"{node.Host} cannot be resolved ({exception.Message})");
        }

        IPAddress[] local = [.. addresses.Where(IsLocal)];
        if (IsWindowsService && local.Any(IsLinkLocal) && !local.Any(IsRoutable))
        {
            return ([], $"{node.Host} has only the link-local address {local.First(IsLinkLocal)} (set listen to use it)");
        }

        if (local.Length > 0 && local.All(IPAddress.IsLoopback) && !IsMeantAsLoopback(node.Host))
        {
            return await AddPeerFacingAsync(local, logger);
        }

        return local.Length > 0 ? (local, null)
            : hasLauncher ? (addresses, null)
            : ([], $"{node.Host} resolves to {string.Join(", ", addresses.Select(each => each.ToString()).Order(StringComparer.Ordinal))}, "
                + "which is not an address of this machine");
    }

    private async Task ReportAsync(string problem, ILogger logger)
    {
        int position = cluster.Nodes.TakeWhile(each => each.Id != node.Id).Count();
        string key = node.Listen is null ? "host" : "listen";
        string condition = Literal is null ? "the name resolves to this machine" : "the address is assigned";
        string message = new ClusterConfigException(
            configPath,
            ClusterConfigLines.Find(configPath, position, key),
            $"node[{position}].{key}",
            $"{problem}; the node waits until {condition}").Message;
        logger.LogWarning("[{Node}] {Message}", node.Id, message);
        if (hasLauncher)
        {
            await Console.Error.WriteLineAsync(message);
        }
    }
}

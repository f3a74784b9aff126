using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Protocol.Security;

namespace Wiber.Testing.Networks;

/// <summary>
/// Hosts in network namespaces, one for each node and one for clients, joined by a bridge on which the test process has an address
/// too. A host is disconnected from another one by a wrong hardware address in its neighbor table: its packets are dropped silently
/// and in one direction. Programs on the hosts resolve names with <see cref="Names"/>. Needs root and iproute2.
/// </summary>
public sealed class NodeNetwork : IDisposable
{
    /// <summary>The host for client processes, see <see cref="ProgramOn"/>.</summary>
    public const string ClientHost = "cl";

    /// <summary>The test process as a host, for <see cref="CutOneWay"/>. It also runs the name server.</summary>
    public const string TestProcess = "test";

    private const int ClientPort = 4000;
    private const int PeerPort = 5000;
    private const int BridgePlace = 254;
    private const int Subnets = 250;
    private const string Nowhere = "02:00:00:00:00:01";

    private static readonly string[] ResolverFiles = ["resolv.conf", "nsswitch.conf"];
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private readonly string _prefix;
    private readonly string _subnet;
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-network-").FullName;
    private readonly string[] _nodes;
    private readonly string[] _hosts;
    private readonly Dictionary<string, IPAddress> _addresses = [];
    private NameServer? _names;
    private LinkEmulatorProcess? _emulator;
    private int _lastPlace;

    private NodeNetwork(int nodes, int number)
    {
        _prefix = $"wb{number}";
        _subnet = $"10.213.{number}";
        _nodes = [.. Enumerable.Range(1, nodes).Select(place => $"n{place}")];
        _hosts = [.. _nodes, ClientHost];
    }

    /// <summary>Has a record for each host, see <see cref="NameOf"/>.</summary>
    public NameServer Names => _names!;

    /// <summary>For a <see cref="TestCluster"/> whose nodes run on these hosts, under their IP addresses.</summary>
    public NodeSurroundings Surroundings => new()
    {
        Addresses =
        [
            .. _nodes.Select(node => new NodeConfig { Id = node, Host = $"{AddressOf(node)}", Port = ClientPort, PeerPort = PeerPort }),
        ],
        ExecutableOf = node => ProgramOn(node, NodeExecutable.Locate()),
    };

    /// <summary>The DNS name of a host.</summary>
    public static string NameOf(string host) => $"{host}.wiber.test";

    /// <summary>Why there can be no such network here; null if there can.</summary>
    public static string? FindObstacle()
    {
        string probe = $"wbprobe{Environment.ProcessId}";
        if (!OperatingSystem.IsLinux())
        {
            return "network namespaces are a thing of Linux";
        }

        return SystemCommand.TryRun("ip", "netns", "add", probe) is { } problem
            ? $"no network namespaces here: {problem}"
            : SystemCommand.TryRun("ip", "netns", "delete", probe);
    }

    /// <summary>Why <see cref="Shape"/> cannot work here; null if it can.</summary>
    public static string? FindShapingObstacle() =>
        FindObstacle() ?? (File.Exists("/dev/net/tun") ? null : "no tap devices here: /dev/net/tun is missing");

    /// <summary>Makes namespaces, a bridge, and the cables between them.</summary>
    /// <exception cref="InvalidOperationException">The system refused; nothing is left behind.</exception>
    public static NodeNetwork Create(int nodes)
    {
        var network = new NodeNetwork(nodes, CreateBridge());
        try
        {
            network.Build();
            return network;
        }
        catch
        {
            network.Dispose();
            throw;
        }
    }

    /// <summary>The current address of a host.</summary>
    public IPAddress AddressOf(string host) => _addresses[host];

    /// <summary>Returns the path of a script that runs a program on a host.</summary>
    public string ProgramOn(string host, string program)
    {
        // `ip netns exec` gives the process its own mount namespace, so the machine's files stay as they are.
        string path = Path.Combine(_folder, $"{host}-{Path.GetFileName(program)}-{Guid.NewGuid():N}");
        string mounts = string.Concat(ResolverFiles.Select(file => $"mount --bind {_folder}/{file} /etc/{file} && "));
        ShellScript.Write(path, $"exec ip netns exec {NamespaceOf(host)} sh -c '{mounts}exec \"$@\"' sh '{program}' \"$@\"");
        return path;
    }

    /// <summary>Creates a client that resolves <see cref="Names"/>. It pools no connections, because hosts may move.</summary>
    /// <param name="authority">The file of the CA certificate to trust.</param>
    /// <param name="token">The token to send.</param>
    public HttpClient CreateHttpClient(string authority, string token) => new(new SocketsHttpHandler
    {
        SslOptions = TrustedAuthority.Load(authority).CreateClientOptions(),
        ConnectCallback = ConnectAsync,
        PooledConnectionLifetime = TimeSpan.Zero,
        UseProxy = false,
    })
    {
        Timeout = RequestTimeout,
        DefaultRequestHeaders = { Authorization = new AuthenticationHeaderValue("Bearer", token) },
    };

    /// <summary>Drops all packets from one host to another; the other direction is not affected.</summary>
    public void CutOneWay(string from, string to) => SystemCommand.Run(
        "ip", [.. OptionsFor(from), "neigh", "replace", $"{AddressOf(to)}", "lladdr", Nowhere, "nud", "permanent", "dev", DeviceOf(from)]);

    /// <summary>
    /// Gives a host a new address, and its name points there. Nothing responds at the old address, and the connections that used
    /// it are not closed: a process that is killed after the move cannot notify its peers.
    /// </summary>
    public void Move(string host)
    {
        SystemCommand.Run("ip", "-n", NamespaceOf(host), "address", "delete", $"{AddressOf(host)}/24", "dev", "eth0");
        AssignAddress(host);
    }

    /// <summary>Drops all packets between a node and the other nodes; clients still reach it.</summary>
    public void CutOff(string node)
    {
        foreach (string other in _nodes.Where(each => each != node))
        {
            CutOneWay(node, other);
            CutOneWay(other, node);
        }
    }

    /// <summary>Restores all paths between hosts. Links keep their shapes.</summary>
    public void Heal()
    {
        foreach (string host in _hosts.Append(TestProcess))
        {
            SystemCommand.Run("ip", [.. OptionsFor(host), "neigh", "flush", "dev", DeviceOf(host), "nud", "permanent"]);
        }
    }

    /// <summary>
    /// Sets the link of a host, also for open connections. A node's link carries its traffic with all other nodes, and the link of
    /// <see cref="ClientHost"/> its traffic with all nodes. Between two nodes, both rates and the larger delay and loss apply.
    /// Each direction queues 50 ms of traffic. The traffic of the test process is never limited.
    /// </summary>
    public void Shape(string host, LinkShape shape)
    {
        if (_emulator is null && shape == LinkShape.Unlimited)
        {
            return;
        }

        _emulator ??= new LinkEmulatorProcess(_prefix);
        _emulator.Set(NumberOf(host), shape);
        foreach (string node in _nodes.Where(each => each != host))
        {
            _emulator.Intercept(CableOf(host), NumberOf(node));
            _emulator.Intercept(CableOf(node), NumberOf(host));
        }
    }

    /// <summary>Calls <see cref="Shape"/> for every node.</summary>
    public void ShapeNodes(LinkShape shape) => Array.ForEach(_nodes, node => Shape(node, shape));

    /// <summary>The bytes that have reached a host from any other, with packet headers.</summary>
    public long BytesReceived(string host) => ReadCableCounter(host, "tx_bytes");

    /// <summary>The bytes that a host has sent, including those that a link dropped.</summary>
    public long BytesSent(string host) => ReadCableCounter(host, "rx_bytes");

    public void Dispose()
    {
        // What was not made cannot be removed, and that is no matter. With its namespace a cable would go too, but only some time
        // later, and the next network wants its name.
        foreach (string host in _hosts)
        {
            SystemCommand.TryRun("ip", "link", "delete", CableOf(host));
            SystemCommand.TryRun("ip", "netns", "delete", NamespaceOf(host));
        }

        _emulator?.Dispose();
        _names?.Dispose();
        SystemCommand.TryRun("ip", "link", "delete", _prefix);
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Creating the bridge reserves its number, so that concurrent test processes never share a network.</summary>
    private static int CreateBridge()
    {
        int number = Enumerable.Range(Environment.ProcessId, Subnets).Select(each => each % Subnets)
            .First(each => !Directory.Exists($"/sys/class/net/wb{each}"));
        SystemCommand.Run("ip", "link", "add", $"wb{number}", "type", "bridge");
        return number;
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(Names.Resolve(context.DnsEndPoint.Host), context.DnsEndPoint.Port, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private long ReadCableCounter(string host, string name) =>
        long.Parse(File.ReadAllText($"/sys/class/net/{CableOf(host)}/statistics/{name}"), CultureInfo.InvariantCulture);

    private int NumberOf(string host) => host == ClientHost ? 0 : Array.IndexOf(_nodes, host) + 1;

    private string NamespaceOf(string host) => _prefix + host;

    private string CableOf(string host) => $"{_prefix}v{host}";

    private string[] OptionsFor(string host) => host == TestProcess ? [] : ["-n", NamespaceOf(host)];

    private string DeviceOf(string host) => host == TestProcess ? _prefix : "eth0";

    private void AssignAddress(string host)
    {
        _addresses[host] = IPAddress.Parse($"{_subnet}.{++_lastPlace}");
        SystemCommand.Run("ip", "-n", NamespaceOf(host), "address", "add", $"{AddressOf(host)}/24", "dev", "eth0");
        Names.Set(NameOf(host), AddressOf(host));
    }

    private void Build()
    {
        IPAddress bridge = _addresses[TestProcess] = IPAddress.Parse($"{_subnet}.{BridgePlace}");
        SystemCommand.Run("ip", "address", "add", $"{bridge}/24", "dev", _prefix);

        // Without an address of its own, the bridge would take that of a new port. It learns nothing from emulated links, so it
        // must not forget where a host is.
        SystemCommand.Run("ip", "link", "set", _prefix, "address", LinkEmulatorProcess.HardwareAddressOf(BridgePlace), "up");
        SystemCommand.Run("ip", "link", "set", _prefix, "type", "bridge", "ageing_time", "100000000");
        _names = new NameServer(bridge);
        File.WriteAllText(Path.Combine(_folder, "resolv.conf"), $"nameserver {bridge}\noptions timeout:30\n");
        File.WriteAllText(Path.Combine(_folder, "nsswitch.conf"), "hosts: files dns\n");
        foreach (string host in _hosts)
        {
            string space = NamespaceOf(host);
            string cable = CableOf(host);
            SystemCommand.Run("ip", "netns", "add", space);
            SystemCommand.Run("ip", "link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns", space);
            SystemCommand.Run("ip", "link", "set", cable, "master", _prefix, "up");
            SystemCommand.Run("ip", "-n", space, "link", "set", "lo", "up");
            SystemCommand.Run("ip", "-n", space, "link", "set", "eth0", "address", LinkEmulatorProcess.HardwareAddressOf(NumberOf(host)), "up");
            AssignAddress(host);
        }
    }
}

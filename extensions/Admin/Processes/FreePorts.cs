using System.Net;
using System.Net.Sockets;
using Wiber.Admin.Configuration;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>
/// Finds unused ports for clusters that must not conflict with other programs. The ports are outside the ephemeral port range,
/// so an outgoing connection cannot take the port of a node that is briefly down.
/// </summary>
internal static class FreePorts
{
    private const int First = 15_000;
    private const int Last = 32_000;
    private const int TriesMax = 10_000;
    private const int ClaimsMax = 256;

    // A port that was picked is unused until its node has started, and again while the node is down. A UDP socket with the same
    // number tells every process that it was picked, does not prevent a TCP listener, and is closed when this process exits.
    private static readonly List<(int Port, Socket Socket)> Claims = [];

    /// <summary>
    /// Picks distinct free loopback ports. No process picks them again until this process exits, removes their ephemeral cluster,
    /// or has picked 256 more. Other programs can still take them, so bind them promptly.
    /// </summary>
    /// <exception cref="SocketException">Not enough ports are free.</exception>
    public static int[] Pick(int count)
    {
        var ports = new List<int>(count);
        for (int tries = 0; ports.Count < count; tries++)
        {
            int port = Random.Shared.Next(First, Last);
            if (!ports.Contains(port) && TryClaim(port))
            {
                ports.Add(port);
            }
            else if (tries >= TriesMax)
            {
                throw new SocketException((int)SocketError.AddressAlreadyInUse);
            }
        }

        return [.. ports];
    }

    /// <summary>Claims a port; returns false if it is already claimed or has a listener.</summary>
    internal static bool TryClaim(int port)
    {
        var address = new IPEndPoint(IPAddress.Loopback, port);
        var claim = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            claim.Bind(address);
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(address);

            // On some systems, only listening detects that another socket is bound to the port.
            probe.Listen();
        }
        catch (SocketException)
        {
            claim.Dispose();
            return false;
        }

        lock (Claims)
        {
            Claims.Add((port, claim));
            if (Claims.Count > ClaimsMax)
            {
                Release(Claims[0].Port);
            }
        }

        return true;
    }

    /// <summary>Allows a port to be picked again. Does nothing if this process has not claimed it.</summary>
    internal static void Release(int port)
    {
        lock (Claims)
        {
            if (Claims.FindIndex(claim => claim.Port == port) is >= 0 and var index)
            {
                Claims[index].Socket.Dispose();
                Claims.RemoveAt(index);
            }
        }
    }

    /// <summary>
    /// Chooses consecutive client ports for a new cluster.toml, starting at 9101 if those ports and their peer ports are free,
    /// and otherwise at the next free range. Nodes already running from the file's directory keep their ports.
    /// </summary>
    /// <param name="configPath">The path of the file to write.</param>
    /// <param name="nodeCount">The number of nodes.</param>
    /// <returns>The port of n1, for <see cref="ClusterConfigTemplate.Write"/>.</returns>
    public static int ChooseFirst(string configPath, int nodeCount) =>
        FindRunning(configPath, nodeCount) is var (node, url)
            ? new Uri(url).Port - node
            : FindRow(ClusterConfigTemplate.FirstPort, nodeCount);

    /// <summary>
    /// Chooses consecutive Kafka ports for a new cluster.toml, starting at 9092 or at the next free range that does not overlap
    /// the nodes' other ports.
    /// </summary>
    /// <param name="configPath">The path of the file to write.</param>
    /// <param name="nodeCount">The number of nodes.</param>
    /// <param name="firstPort">The result of <see cref="ChooseFirst"/>.</param>
    public static int ChooseFirstForKafka(string configPath, int nodeCount, int firstPort)
    {
        if (FindRunning(configPath, nodeCount) is var (node, _) && FindKafkaPort(configPath, node) is { } port)
        {
            return port - node;
        }

        int last = firstPort + nodeCount;
        return FindRow(KafkaAddress.PortDefault, nodeCount, ushort.MaxValue, candidate =>
            (candidate >= firstPort && candidate < last)
            || (candidate >= firstPort + NodeConfig.PeerPortOffset && candidate < last + NodeConfig.PeerPortOffset)
            || IsTaken(candidate));
    }

    /// <summary>The first port from which on so many are free, and those of the peers too; the given one if there is none.</summary>
    internal static int FindRow(int first, int count)
    {
        const int offset = NodeConfig.PeerPortOffset;
        return FindRow(first, count, ushort.MaxValue - offset, port => IsTaken(port) || IsTaken(port + offset));
    }

    private static int FindRow(int first, int count, int last, Func<int, bool> isTaken)
    {
        int row = first;
        for (int port = first; port < row + count && port <= last; port++)
        {
            row = isTaken(port) ? port + 1 : row;
        }

        return row + count - 1 <= last ? row : first;
    }

    private static bool IsTaken(int port) => PortState.IsTaken("127.0.0.1", port);

    /// <summary>The first node, from 0, that runs from the folder of a file, and its address; null if none does.</summary>
    private static (int Node, string Url)? FindRunning(string configPath, int nodeCount)
    {
        string data = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(configPath))!, ClusterConfigTemplate.DataDirectory);
        for (int i = 0; i < nodeCount; i++)
        {
            if (NodePidFile.FindCurrent(Path.Combine(data, $"n{i + 1}"))?.Url is { } url)
            {
                return (i, url);
            }
        }

        return null;
    }

    private static int? FindKafkaPort(string configPath, int node)
    {
        try
        {
            return ClusterConfig.Load(configPath).FindNode($"n{node + 1}")?.KafkaPort;
        }
        catch (ClusterConfigException)
        {
            // The file is to be replaced, whatever is wrong with it.
            return null;
        }
    }

    /// <summary>Creates the nodes <c>n1</c>, <c>n2</c> and so on with free loopback client and peer ports.</summary>
    public static NodeConfig[] PickNodes(int count)
    {
        int[] ports = Pick(count * 2);
        return Enumerable.Range(0, count).Select(i => new NodeConfig
        {
            Id = $"n{i + 1}",
            Host = "127.0.0.1",
            Port = ports[i * 2],
            PeerPort = ports[(i * 2) + 1],
        }).ToArray();
    }
}

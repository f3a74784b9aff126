using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;

namespace Wiber.Client.Processes;

/// <summary>
/// Finds unused ports for clusters that must not conflict with other programs. The ports are outside the ephemeral port range,
/// so an outgoing connection cannot take the port of a node that is briefly down.
/// </summary>
public static class FreePorts
{
    private const int First = 15_000;
    private const int Last = 32_000;
    private const int TriesMax = 10_000;

    // A node of one cluster may be down for a moment when another cluster is made.
    private static readonly HashSet<int> Given = [];

    /// <summary>
    /// Picks distinct free loopback ports, avoiding ports that this process picked before if possible. The ports are not
    /// reserved, so bind them promptly.
    /// </summary>
    /// <exception cref="SocketException">Not enough ports are free.</exception>
    public static int[] Pick(int count)
    {
        // All are held until the last is picked, or two calls at the same time might find the same ones.
        var holders = new List<Socket>(count);
        try
        {
            for (int tries = 0; holders.Count < count; tries++)
            {
                int port = Random.Shared.Next(First, Last);
                if (IsNew(port) && TryHold(port) is { } holder)
                {
                    holders.Add(holder);
                }
                else if (tries >= TriesMax)
                {
                    throw new SocketException((int)SocketError.AddressAlreadyInUse);
                }
            }

            return holders.Select(socket => ((IPEndPoint)socket.LocalEndPoint!).Port).ToArray();
        }
        finally
        {
            holders.ForEach(socket => socket.Dispose());
        }
    }

    private static bool IsNew(int port)
    {
        lock (Given)
        {
            if (Given.Count > (Last - First) / 2)
            {
                Given.Clear();
            }

            return Given.Add(port);
        }
    }

    private static Socket? TryHold(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));

            // Sockets that are only bound may share a port on some systems; one that listens has it alone.
            socket.Listen();
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>
    /// Chooses consecutive client ports for a new cluster.toml, starting at 9101 if those ports and their peer ports are free,
    /// and otherwise at the next free range. Nodes already running from the file's directory keep their ports.
    /// </summary>
    /// <param name="configPath">The path of the file to write.</param>
    /// <param name="nodeCount">The number of nodes.</param>
    /// <returns>The port of n1, for <see cref="ClusterConfigTemplate.Write(int, int)"/>.</returns>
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

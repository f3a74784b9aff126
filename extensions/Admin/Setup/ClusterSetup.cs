using System.Net.Sockets;
using System.Text;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Setup;
using Wiber.Platform;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Configuration;
using Wiber.Protocol.Security;

namespace Wiber.Admin.Setup;

/// <summary>Writes the files of a new cluster, and the bundles that install its nodes on their hosts.</summary>
internal static class ClusterSetup
{
    /// <summary>Writes a cluster.toml for nodes on this machine, on the default ports or the next free ones.</summary>
    /// <param name="path">The absolute path of the file.</param>
    /// <param name="nodeCount">The number of nodes.</param>
    /// <param name="servesKafka">True to give each node a Kafka port.</param>
    /// <param name="overwrite">True to replace an existing file.</param>
    /// <returns>A description of the ports.</returns>
    /// <exception cref="SetupException">The file exists.</exception>
    public static string CreateLocal(string path, int nodeCount, bool servesKafka, bool overwrite)
    {
        if (!overwrite && File.Exists(path))
        {
            throw SetupException.InvalidInput($"{path} already exists; add --force to overwrite it");
        }

        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        int firstPort = FreePorts.ChooseFirst(path, nodeCount);
        int? firstKafkaPort = servesKafka ? FreePorts.ChooseFirstForKafka(path, nodeCount, firstPort) : null;
        byte[] content = Encoding.UTF8.GetBytes(ClusterConfigTemplate.Write(nodeCount, firstPort, firstKafkaPort));
        if (overwrite)
        {
            DurableFile.Replace(path, content);
        }
        else
        {
            DurableFile.Create(path, content);
        }

        return ClusterConfigTemplate.DescribePorts(nodeCount, firstPort, firstKafkaPort);
    }

    /// <summary>
    /// Writes the admin directory of a cluster with TLS and tokens, and one node per host: cluster.toml, the CA, the token file, an
    /// admin login and the bundles. No file is overwritten.
    /// </summary>
    /// <param name="path">The path of the new cluster.toml. The other files are written next to it.</param>
    /// <param name="hosts">The host names or IP addresses, for the nodes n1, n2 and so on.</param>
    /// <param name="options">The settings of the cluster.</param>
    /// <exception cref="SetupException">An argument is invalid, or one of the files exists. Nothing was written.</exception>
    public static CreatedCluster Create(string path, IReadOnlyList<string> hosts, ClusterSetupOptions options)
    {
        ClusterConfig config = Describe(path, hosts, options);
        string login = ClientLogin.PathOf(config);
        string authority = config.Tls!.Authority;
        string authorityKey = AuthorityFiles.In(Path.GetDirectoryName(authority)!).Key;
        if (((string[])[config.FilePath, authority, authorityKey, config.Security.Tokens!, login]).FirstOrDefault(File.Exists) is { } used)
        {
            throw SetupException.InvalidInput($"{used} already exists; set up a new cluster in an empty directory");
        }

        config.Save();
        CertificateMaker.Open(Path.GetDirectoryName(authority)!, config.Name).Dispose();
        string token = TokenFile.Add(config.Security.Tokens!, "admin", ApiRole.Admin);
        DurableFile.Create(login, Encoding.ASCII.GetBytes(token + "\n"), isSecret: true);
        return new CreatedCluster(config.FilePath, authority, authorityKey, login, WriteBundles(config, config.Nodes, options.Days));
    }

    /// <summary>Writes bundles with the current cluster.toml and token file, and a new key and certificate for each node.</summary>
    /// <param name="config">The configuration in the admin directory.</param>
    /// <param name="nodes">The nodes.</param>
    /// <param name="days">The validity period of the certificates.</param>
    /// <exception cref="SetupException">The CA key is missing, or cluster.toml refers to a file outside its directory.</exception>
    public static IReadOnlyList<WrittenBundle> WriteBundles(ClusterConfig config, IEnumerable<NodeConfig> nodes, int days) =>
        [.. nodes.Select(node => HostBundle.Write(config, node, days))];

    /// <summary>Changes the host of a node in cluster.toml, and writes the bundle for the new host.</summary>
    /// <param name="config">The configuration in the admin directory.</param>
    /// <param name="client">A client of the cluster, to verify that the node has stopped on its previous host.</param>
    /// <param name="node">The node.</param>
    /// <param name="host">The new host name or IP address.</param>
    /// <param name="days">The validity period of the certificate.</param>
    /// <param name="warn">A callback that receives a warning if the node might still run.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="SetupException">The host is invalid, the node still runs, or the CA key is missing.</exception>
    public static async Task<WrittenBundle> ReplaceHostAsync(
        ClusterConfig config, WiberClient client, NodeConfig node, string host, int days, Action<string> warn,
        CancellationToken cancellationToken = default)
    {
        RequireHost(host);
        bool? isRunning =
            host == node.Host ? false : await FindRunningAsync(client, config, node, cancellationToken).ConfigureAwait(false);
        if (isRunning == true)
        {
            throw SetupException.InvalidInput(
                $"{node.Id} still runs on {node.Host}, and two nodes must not share an ID; stop it with `wiber stop {node.Id}` first");
        }

        if (isRunning is null)
        {
            // Not an error, because a host that has failed is the usual reason to replace it.
            warn($"{node.Id} does not respond on {node.Host}, so it may still be running, and two nodes must not share an ID; "
                + "make sure that it is stopped before you install the bundle");
        }

        ClusterConfigEdit edit = ClusterConfigEditor.SetHost(config.FilePath, node.Id, host);
        try
        {
            ClusterConfig changed = ClusterConfig.Load(config.FilePath);
            return HostBundle.Write(changed, changed.FindNode(node.Id)!, days);
        }
        catch
        {
            edit.TryUndo();
            throw;
        }
    }

    /// <summary>Whether a node runs at its address. One that rejects the client's token, or cannot check it yet, runs too.</summary>
    internal static async Task<bool> RespondsAsync(
        WiberClient client, ClusterConfig config, NodeConfig node, CancellationToken cancellationToken) =>
        await FindRunningAsync(client, config, node, cancellationToken).ConfigureAwait(false) == true;

    /// <summary>Like <see cref="RespondsAsync"/>, but returns null if nothing proves that the node is up or down.</summary>
    private static async Task<bool?> FindRunningAsync(
        WiberClient client, ClusterConfig config, NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            NodeStatus status = await client.GetStatusAsync(node.ClientUri, cancellationToken).ConfigureAwait(false);
            return status.Node == node.Id && status.Cluster == config.Name;
        }
        catch (WiberApiException error)
        {
            return error.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden or "not_ready" ? true
                : error.Code == WiberErrorCodes.OtherCluster
                    || error.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused } ? false
                : null;
        }
    }

    private static ClusterConfig Describe(string path, IReadOnlyList<string> hosts, ClusterSetupOptions options)
    {
        if (hosts.Count is 0 or > ClusterConfig.NodesMax)
        {
            throw SetupException.InvalidInput($"a cluster must have 1 to {ClusterConfig.NodesMax} hosts, not {hosts.Count}");
        }

        if (hosts.GroupBy(host => host, StringComparer.OrdinalIgnoreCase).FirstOrDefault(same => same.Count() > 1) is { } repeated)
        {
            throw SetupException.InvalidInput(
                $"{repeated.Key} is listed more than once; for several nodes on one machine, use `wiber init`");
        }

        if (IdentityRule.FindProblem(options.Name) is { } nameProblem)
        {
            throw SetupException.InvalidInput($"the cluster name \"{options.Name}\" {nameProblem}");
        }

        var nodes = new List<NodeConfig>();
        foreach (string host in hosts)
        {
            RequireHost(host);
            var node = new NodeConfig
            {
                Id = $"n{nodes.Count + 1}",
                Host = host,
                Port = options.Port,
                KafkaPort = options.ServesKafka ? KafkaAddress.PortDefault : null,
            };
            nodes.Add(node.FindProblem() is { } problem ? throw SetupException.InvalidInput(problem) : node);
        }

        return new ClusterConfig(options.Name, path, "data", new RaftOptions(), nodes)
        {
            Tls = new TlsOptions { Authority = AuthorityFiles.DefaultPath },
            Security = new SecurityOptions { Tokens = "api-tokens" },
        };
    }

    private static void RequireHost(string host)
    {
        if (HostRule.FindProblem(host) is { } problem)
        {
            throw SetupException.InvalidInput($"invalid host \"{host}\": {problem}");
        }
    }
}

/// <summary>Specifies the settings of a new cluster on several hosts.</summary>
internal sealed record ClusterSetupOptions
{
    /// <summary>Gets the cluster name. The default is <c>wiber</c>.</summary>
    public string Name { get; init; } = "wiber";

    /// <summary>Gets the client port on every host. The default is 9101.</summary>
    public int Port { get; init; } = ClusterConfigTemplate.FirstPort;

    /// <summary>Gets a value indicating whether every node serves Kafka clients on port 9092.</summary>
    public bool ServesKafka { get; init; }

    /// <summary>Gets the validity period of the node certificates, in days. The default is 825.</summary>
    public int Days { get; init; } = CertificateMaker.DaysDefault;
}

/// <summary>Represents the files of a new admin directory.</summary>
/// <param name="Config">The path of cluster.toml.</param>
/// <param name="Authority">The path of the CA certificate, which clients need.</param>
/// <param name="AuthorityKey">The path of the CA key, which must stay off the hosts.</param>
/// <param name="Login">The path of the admin token, which clients of this cluster.toml use by default.</param>
/// <param name="Bundles">The bundle of each node.</param>
internal sealed record CreatedCluster(
    string Config, string Authority, string AuthorityKey, string Login, IReadOnlyList<WrittenBundle> Bundles);

using System.Text;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Benchmarks.Pauses;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Testing;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Wiber: three nodes with default settings.</summary>
/// <param name="way">How messages come to them.</param>
/// <param name="program">The node executable, or null for that of this build.</param>
internal sealed class WiberSystem(WiberWay way, string? program = null) : IPauseSystem, IHostedSystem
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly string _program = program ?? NodeExecutable.Locate();

    /// <summary>Whether the nodes are native code; a portable one has its code in a file beside it.</summary>
    public bool IsNative => !File.Exists(Path.ChangeExtension(_program, ".dll"));

    /// <summary>Whether all connections use TLS, and clients need a token.</summary>
    public bool IsSecure { get; init; }

    public int NodeCount { get; init; } = 3;

    public string Name => way switch
    {
        WiberWay.Http => SystemNames.WiberHttp,
        WiberWay.Kafka => SystemNames.WiberKafka,
        WiberWay.Archive => SystemNames.WiberArchive,
        _ => IsSecure ? SystemNames.WiberTls : SystemNames.Wiber,
    };

    public string Description => way switch
    {
        WiberWay.Http => "the same nodes; one JSON POST per message, one connection per producer",
        WiberWay.Kafka => "the same nodes through `Confluent.Kafka` with its defaults; no linger in A and B",
        WiberWay.Archive => "the same nodes and client as wiber, after all messages have moved to the archive",
        _ when IsSecure => "the same as wiber, with TLS on all connections and a token. The other systems have neither",
        _ => $"{(IsNative ? "native" : "portable")} nodes. Acknowledged when synced to disk on a majority (group commit). "
            + "A and B: `WiberClient.PublishAsync`, one client for all producers. C: batches of up to 1,024 messages, four in flight. "
            + "D: `FetchBatchesAsync`. E: `TopicPublisher`, one request in flight. "
            + "H and I: `GroupConsumer` in queue mode, with `Parallel` 256 and 1. J: `GroupConsumer` in a consumer group",
    };

    public bool Measures(string workload) => way switch
    {
        WiberWay.Http => workload is "A" or "B",
        WiberWay.Kafka => workload is "A" or "B" or "C" or "D",
        WiberWay.Archive => workload is "D",
        _ => !IsSecure || workload is "A" or "B" or "C" or "F" or "J",
    };

    public string? FindObstacle() => null;

    public void Prepare(string folder)
    {
        string file = Path.Combine(folder, ClusterConfig.DefaultFileName);
        IEnumerable<NodeConfig> nodes = FreePorts.PickNodes(NodeCount);
        nodes = way == WiberWay.Kafka ? nodes.Zip(FreePorts.Pick(NodeCount), (node, port) => node with { KafkaPort = port }) : nodes;
        var config = new ClusterConfig("benchmark", file, "data", new RaftOptions(), [.. nodes]);
        (IsSecure ? Secure(config, folder) : config).Save();
    }

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        var options = new NodeProcessOptions { ExecutablePath = _program, StartTimeout = StartTimeout };
        var cluster = new WiberCluster(ClusterConfig.Load(Path.Combine(folder, ClusterConfig.DefaultFileName)), options, way);
        try
        {
            await cluster.StartAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public Task<IPauseCluster> StartAsync(PauseHosts hosts, CancellationToken cancellationToken) =>
        Task.FromResult<IPauseCluster>(new WiberPauseCluster(hosts, _program));

    public async Task<IBenchmarkCluster> StartOnHostsAsync(PauseHosts hosts, CancellationToken cancellationToken)
    {
        (ClusterConfig config, NodeProcess[] nodes) = Place(hosts, _program);
        var cluster = new WiberCluster(config, new NodeProcessOptions(), way);
        try
        {
            await Task.WhenAll(nodes.Select(node => node.StartAsync(cancellationToken)));
            await cluster.WaitForReplicasAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Writes the configuration of a cluster with one node on each host. No node runs yet.</summary>
    public static (ClusterConfig Config, NodeProcess[] Nodes) Place(PauseHosts hosts, string program)
    {
        string file = Path.Combine(hosts.Folder, ClusterConfig.DefaultFileName);
        new ClusterConfig("benchmark", file, PauseHosts.DataFolder, new RaftOptions(), hosts.Addresses)
        {
            // The other systems also run without TLS and authentication on these private networks.
            Security = new SecurityOptions { AllowPlaintext = true },
        }.Save();
        var config = ClusterConfig.Load(file);
        ClusterRequest.Submit(config.Nodes[0]);
        IEnumerable<NodeProcess> nodes = config.Nodes.Zip(hosts.Place(program), (node, site) => new NodeProcess(
            config, node, new NodeProcessOptions { ExecutablePath = site.Program, StartTimeout = StartTimeout }));
        return (config, [.. nodes]);
    }

    /// <summary>Writes certificates, a token file and the login that clients of the configuration use.</summary>
    private static ClusterConfig Secure(ClusterConfig config, string folder)
    {
        using CertificateMaker maker = CertificateMaker.Open(Path.Combine(folder, "tls"), config.Name);
        foreach (NodeConfig node in config.Nodes)
        {
            maker.MakeNode(config.Name, node.Id, [node.Host], CertificateMaker.DaysDefault);
        }

        string tokens = Path.Combine(folder, "tokens");
        byte[] login = Encoding.ASCII.GetBytes(TokenFile.Add(tokens, "benchmark", ApiRole.Admin));
        DurableFile.Create(Path.Combine(folder, WiberCluster.LoginFile), login, isSecret: true);
        return new ClusterConfig(config.Name, config.FilePath, config.DataDirectory, config.Raft, config.Nodes)
        {
            Tls = new TlsOptions { Authority = maker.AuthorityPath },
            Security = new SecurityOptions { Tokens = tokens },
        };
    }
}

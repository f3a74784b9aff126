using System.Net;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Admin.Processes;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Api.OpenApi;
using Wiber.Node.Api;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Host;
using Wiber.Node.Peers;
using Wiber.Node.Storage;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.OpenApi;

/// <summary>A cluster of one node within this process, and the OpenAPI document that it serves.</summary>
public class SingleNode : IAsyncLifetime
{
    // Other paths, such as those of older systems, are not of this API.
    private static readonly string[] Paths = ["/v1", "/healthz", "/readyz", "/metrics", "/openapi.json"];

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-openapi-").FullName;
    private CancellationTokenSource _stopping = new();
    private NodeSecurity? _security;
    private DaemonNode? _services;
    private NodeServer? _server;
    private OpenApiDocument? _document;
    private Exception? _failure;
    private OwnedDisk? _disk;

    /// <summary>Asks the node; leaves redirections and errors as they are.</summary>
    public HttpClient Http { get; } = new(new SocketsHttpHandler { AllowAutoRedirect = false });

    /// <summary>How much it takes at a time.</summary>
    internal LimitOptions Limits { get; init; } = new();

    /// <summary>Whether the node also listens for Kafka, line protocol and chat clients.</summary>
    internal bool HasAllPorts { get; init; }

    /// <summary>The setting <c>reserve_bytes</c> that the next reload reads.</summary>
    internal long? ReserveBytes { get; set; }

    /// <summary>How far the clock of the node is ahead of this machine.</summary>
    internal int ClockOffsetMs { get; init; }

    internal IClockSource ClockSource { get; init; } = new SystemClockSource();

    /// <summary>Makes this node one of several voters, which must be started concurrently.</summary>
    internal (NodeConfig[] Nodes, int Own)? Voters { get; init; }

    internal LogOptions LogOptions { get; init; } = new();

    /// <summary>Records requests to stop and restart, which this node does not carry out.</summary>
    internal RecordingLifetime Lifetime { get; } = new();

    /// <summary>What the node's services have logged.</summary>
    internal RecordedLog Log { get; } = new();

    internal List<string> RestoreWarnings { get; } = [];

    internal MessageBroker Broker => Get<MessageBroker>();

    internal ClusterConfig Cluster => Get<ClusterConfig>();

    internal ExpiryClock ExpiryClock => Get<ExpiryClock>();

    internal OpenApiDocument Document => _document ?? throw new InvalidOperationException("not started");

    /// <summary>What the node maps of the API: methods and path templates, such as <c>GET /v1/topics/{topic}</c>.</summary>
    internal IEnumerable<string> Routes => AllRoutes.Where(route =>
        Paths.Any(each => route.EndsWith($" {each}", StringComparison.Ordinal) || route.Contains($" {each}/", StringComparison.Ordinal)));

    /// <summary>What the node maps, paths of older systems too. HEAD, which goes with every GET, is left out.</summary>
    internal IEnumerable<string> AllRoutes =>
        from source in _server!.Routes.DataSources
        from route in source.Endpoints.OfType<RouteEndpoint>()
        from method in route.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods
        where method != "HEAD"
        select $"{method} {route.RoutePattern.RawText}";

    private int Own => Voters?.Own ?? 0;

    internal T Get<T>()
        where T : notnull => _server!.Services.GetRequiredService<T>();

    public async ValueTask InitializeAsync()
    {
        var raft = new RaftOptions { ElectionTimeoutMsMin = 100, ElectionTimeoutMsMax = 200, HeartbeatMs = 20 };
        raft = Voters is null ? raft : new RaftOptions();
        NodeConfig address = Voters?.Nodes[Own] ?? FreePorts.PickNodes(1)[0];
        if (HasAllPorts)
        {
            int[] ports = FreePorts.Pick(3);
            address = address with { KafkaPort = ports[0], LinePort = ports[1], ChatPort = ports[2] };
        }

        NodeConfig[] nodes = Voters?.Nodes ?? [address];
        var cluster = new ClusterConfig("openapi", Path.Combine(_folder, ClusterConfig.DefaultFileName), "data", raft, nodes)
        {
            Limits = Limits,
            Log = LogOptions,
            Security = Protect(_folder),
        };
        Http.BaseAddress = address.ClientUri;
        await StartAsync(cluster);
        _document = OpenApiDocument.Parse(await Http.GetStringAsync("/openapi.json"));
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await StopAsync();
        Directory.Delete(_folder, recursive: true);
        Assert.Null(_failure);
    }

    /// <summary>Stops the node and starts it again at the same addresses.</summary>
    /// <param name="keepsData">False to start with an empty folder.</param>
    /// <param name="backup">A backup to restore into the empty folder.</param>
    /// <param name="options">The options of the restore. Default: a replacement that keeps all tokens.</param>
    internal async Task RestartAsync(bool keepsData, string? backup = null, RestoreOptions? options = null)
    {
        ClusterConfig cluster = Cluster;
        await StopAsync();
        _stopping = new CancellationTokenSource();
        if (!keepsData)
        {
            Directory.Delete(cluster.Nodes[Own].DataDirectory, recursive: true);
            Directory.CreateDirectory(cluster.Nodes[Own].DataDirectory);
        }

        if (backup is not null)
        {
            options ??= TestRestore.Replacement;
            await new OfflineWork(cluster, cluster.Nodes[Own], NullLoggerFactory.Instance) { RestoreOptions = options }
                .RestoreAsync(backup, RestoreWarnings.Add, CancellationToken.None);
        }

        await StartAsync(cluster);
    }

    /// <summary>Returns the error of a restore into a new folder with this node's settings, and checks that it left no data.</summary>
    internal async Task<string> RejectRestoreAsync(string backup, RestoreOptions options)
    {
        var cluster = new ClusterConfig(Cluster.Name, Path.Combine(_folder, "new", "cluster.toml"), "data", Cluster.Raft, Cluster.Nodes)
        {
            Security = Cluster.Security,
        };
        string data = Directory.CreateDirectory(cluster.Nodes[0].DataDirectory).FullName;
        var work = new OfflineWork(cluster, cluster.Nodes[0], NullLoggerFactory.Instance) { RestoreOptions = options };
        BackupException error = await Assert.ThrowsAsync<BackupException>(() => work.RestoreAsync(backup, Assert.Fail, default));
        Assert.Empty(Directory.GetFileSystemEntries(data));
        return error.Message;
    }

    /// <summary>Writes what protects the node.</summary>
    private protected virtual SecurityOptions Protect(string folder) => new();

    private async Task StartAsync(ClusterConfig cluster)
    {
        NodeConfig node = cluster.Nodes[Own];
        Directory.CreateDirectory(node.DataDirectory);
        ILoggerFactory loggers = NullLoggerFactory.Instance;
        _security = NodeSecurity.Load(cluster, node, NullLogger.Instance);
        var physical = new PhysicalDisk(node.DataDirectory);
        _disk = OwnedDisk.Claim(physical, token: 1);
        _services = DaemonNode.Open(new DaemonParts(
            new LiveSettings(cluster, node, () => new ClusterConfig(cluster.Name, cluster.FilePath, "data", cluster.Raft, [node])
            {
                Limits = cluster.Limits,
                Security = cluster.Security,
                Log = LogOptions with { ReserveBytes = ReserveBytes },
            }),
            _disk,
            physical.Deleted,
            _security,
            new ShiftedClockSource(ClockSource, new ClockShift(ClockOffsetMs, DriftPpm: 0)),
            Log.CreateLogger(node.Id),
            exception => _failure = exception,
            _stopping.Token));
        _server = NodeWebServer.Build(
            api => _services.Export(api.AddSingleton(loggers).AddSingleton<INodeLifetime>(Lifetime)), [IPAddress.Loopback]);
        await _server.StartAsync();
        _services.Start(Get<TokenChanges>());
        await TestCluster.WaitUntilAsync(IsReadyAsync, "the node to be ready");
    }

    private async Task StopAsync()
    {
        await _stopping.CancelAsync();
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        if (_services is not null)
        {
            await _services.DisposeAsync();
        }

        _disk?.Dispose();
        if (_security is not null)
        {
            await _security.DisposeAsync();
        }

        _stopping.Dispose();
    }

    private async Task<bool> IsReadyAsync()
    {
        using HttpResponseMessage answer = await Http.GetAsync("/readyz");
        return answer.IsSuccessStatusCode;
    }
}

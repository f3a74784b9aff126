using Wiber.Client.Configuration;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Retention;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Clock;
using Wiber.Node.Host.Composition;
using Wiber.Node.Host.Metrics;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Files;

namespace Wiber.Node.Host;

/// <summary>Runs a <see cref="NodeRuntime"/> on real threads, sockets and files, and registers those for the API.</summary>
internal sealed class DaemonNode : IAsyncDisposable
{
    private readonly DaemonParts _parts;
    private readonly NodeData _data;
    private readonly SkewedClock _clock;
    private readonly PeerNetwork _network;
    private readonly PeerClient _client;
    private readonly HttpPeers _peers;
    private readonly ReplicaHost _replica;
    private readonly RaftEventRecord _raftEvents;
    private readonly JobRunner _jobs;
    private readonly AccessServices _access;
    private readonly NodeRuntime _runtime;

    private DaemonNode(DaemonParts parts, NodeData data)
    {
        (_parts, _data, ILogger logger) = (parts, data, parts.Logger);
        _clock = new SkewedClock(parts.Clock);
        var clocks = new NodeClocks(_clock, Cluster.Clock.DriftPpmMax);
        var addresses = new NodeAddresses(Cluster, () => parts.Settings.Nodes);
        (_network, _client) = Connect(addresses, clocks.Clock);
        _raftEvents = new RaftEventRecord(TimeProvider.System, TimeSpan.FromMilliseconds(3 * Cluster.Raft.ElectionTimeoutMsMax));
        var roles = new RoleLog(addresses, data.Self, _network.Contacts, _raftEvents, logger);
        _replica = new ReplicaHost(data, _network, roles, logger, parts.OnFatal, parts.Stopping);
        _jobs = new JobRunner(Loop.TryPropose, logger, parts.OnFatal);
        _peers = new HttpPeers(addresses, _network, _client, _clock, logger, _jobs.Stopping);
        _access = new AccessServices(parts, data, _replica, addresses, _client);
        var env = new NodeEnvironment(parts.Settings, parts.Disk, data, clocks, Random.Shared, _peers, _jobs, _replica, logger)
        {
            Tokens = _access.Tokens,
            Marker = MemberMarker.Find(Cluster, Config),
            BootstrapsOnStart = Cluster.BootstrapsOnStart,
            RebuildAllowedAtMs = parts.RebuildAllowedAtMs,
        };
        try
        {
            MaintainFiles((SqliteBrokerStore)data.Store);
            _runtime = new NodeRuntime(env);
        }
        catch
        {
            // The process can continue with a recovery, so the host's threads must end.
            _replica.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    public ReplicaLoop Loop => _replica.Loop;

    public MetricRegistry Metrics { get; } = new();

    private ClusterConfig Cluster => _parts.Settings.Cluster;

    private NodeConfig Config => _parts.Settings.Node;

    /// <exception cref="StorageException">The folder belongs to another node, or is corrupt.</exception>
    public static DaemonNode Open(DaemonParts parts)
    {
        (LiveSettings settings, OwnedDisk disk) = (parts.Settings, parts.Disk);
        var data = new NodeData(
            disk,
            Recovery.LogOptionsOf(settings.Cluster, settings.Node, RandomNumber.Next()) with { Space = CreateLedger(settings, disk) },
            log => SqliteBrokerStore.Open(
                Path.Combine(settings.Node.DataDirectory, StorageLayout.Broker), parts.Identity, log.LastIndex, parts.Logger, disk.Verify,
                () => StateCheckpoint.CanRebuildState(disk, log)),
            Random.Shared,
            parts.Logger);
        try
        {
            return new DaemonNode(parts, data);
        }
        catch
        {
            data.Dispose();
            throw;
        }
    }

    /// <summary>The ledger also counts the other nodes on this machine, including those that have not started yet.</summary>
    public static SpaceLedger CreateLedger(LiveSettings settings, IDisk disk) =>
        new(() => Volume.Measure(settings.Node.DataDirectory), () => settings.Log.ReserveBytes, disk)
        {
            MeasureNeighbors = () => settings.Nodes
                .Where(other => other.Id != settings.Node.Id && (other.Host == settings.Node.Host || Directory.Exists(other.DataDirectory)))
                .Select(other => Volume.Measure(other.DataDirectory)),
        };

    /// <inheritdoc cref="NodeRuntime.Export"/>
    public void Export(IServiceCollection services)
    {
        ExportProcess(services);
        ExportReplication(services);
        ExportFiles(services);
        _access.Export(services);
        _runtime.Export(services, Metrics);
    }

    public void Start(TokenChanges tokenChanges)
    {
        _parts.Logger.LogInformation(
            "log recovered: last index {Last}, term {Term}, applied {Applied}, {Torn} torn bytes cut",
            _data.Log.LastIndex, _data.State.HardState.Term, _replica.AppliedIndex, _data.Log.TornBytes);
        Loop.Start();
        _network.Start();
        _jobs.Start();
        _access.Start(stop => RestoreLogin.ReplicateAsync(_data.Broker, tokenChanges, _access.Tokens, stop), _parts.OnFatal);
    }

    /// <summary>Stops the producers of work first, then the write path, and closes the files last.</summary>
    public async ValueTask DisposeAsync()
    {
        _replica.Storage.Delay.Milliseconds = 0;
        await _access.DisposeAsync();
        await _jobs.DisposeAsync();
        _parts.Deleted.Stop();
        await _runtime.DisposeAsync();
        await _peers.Completion;
        _client.Dispose();
        await _replica.DisposeAsync();
        _data.Log.Finish();
        _data.Dispose();
    }

    private (PeerNetwork, PeerClient) Connect(NodeAddresses addresses, SynchronizedClock clock)
    {
        var self = new Member(_data.Self, MemberRole.Voter, Config.Host, Config.Port, Config.PeerPort);
        NodeEndpoints own = addresses.Own(self);
        addresses.NoteFound(Config.Id, own);
        var traffic = new PeerTraffic(self.Id, new PeerIsolation(), new PeerMessageLog(() => clock.Read().TimeUs, () => Environment.TickCount64));
        PeerLiveness liveness = PeerLiveness.For(Cluster.Raft.ElectionTimeoutMsMax);
        var network = new PeerNetwork(PeerProtocol.Group, self, addresses, traffic, _parts.Security, liveness, _parts.Logger, _parts.OnFatal);
        return (network, new PeerClient(self.Id, own, traffic.Isolation, network.Connector, _parts.Security.PeerSecret) { Claim = () => network.Claim() });
    }

    /// <summary>These jobs maintain SQLite, the file system and the heap, none of which the simulator has.</summary>
    private void MaintainFiles(SqliteBrokerStore store)
    {
        SpaceLedger space = _data.Options.Space;
        (store.Space, store.Deleted, store.OnCorruption) = (space, _parts.Deleted, _parts.OnFatal);
        _parts.Deleted.BytesMax = () => SpaceReleaseJob.BytesMaxOf(space.Measure());
        Salvage.CleanUp(Salvage.WorkFolderIn(Config.DataDirectory));
        _jobs.AddBlocking(new SpaceReleaseJob(_parts.Deleted));
        _jobs.AddBlocking(new StateShrinkJob(store));
        _jobs.AddBlocking(new CacheExpiryJob(BufferPool.Shared.Expire, _data.Archive.View.Cache.Expire, () => store.ExpireCache(), MallocArenas.Trim));
    }

    private void ExportProcess(IServiceCollection services)
    {
        services.AddSingleton(_parts.Settings).AddSingleton(Cluster).AddSingleton(Config).AddSingleton(_parts.Security);
        services.AddSingleton(typeof(NodeId), _data.Self).AddSingleton(typeof(CancellationToken), _parts.Stopping);
        services.AddSingleton(_parts.Logger).AddSingleton(Metrics).AddSingleton(_jobs).AddSingleton(new FatalErrors(_parts.OnFatal));
        services.AddSingleton(new NodeLimits(Cluster.Limits, OpenFiles.OfThisProcess()));
        Metrics.Add([.. ProcessMetrics.Of(Config.Id, Cluster.Name), .. TlsMetrics.Of(_parts.Security.Tls), JobMetrics.Of(_jobs)]);
    }

    private void ExportReplication(IServiceCollection services)
    {
        services.AddSingleton(_data.Broker).AddSingleton<IReplicaHost>(_replica).AddSingleton(Loop).AddSingleton(_replica.Applier);
        services.AddSingleton(_peers.Addresses).AddSingleton(_network).AddSingleton(_client).AddSingleton(_network.Traffic.Messages);
        services.AddSingleton(_clock).AddSingleton(_raftEvents);
        services.AddSingleton(new PeerEndpoint(Cluster.Name, PeerProtocol.Group, _data.Self, _network, Loop, _parts.Logger));
        services.AddSingleton(
            new IdentityEndpoint(Cluster, _data.Self, _peers.Addresses, Loop, _network, _data.State.RestoredTo, _runtime.Health.Health.IsDataMissing));
        Metrics.Add(RaftMetrics.Of(Loop, _replica.Applier, _network));
        Metrics.Add(BrokerMetrics.Of(_data.Broker, _runtime.Delivery.Delayed, _replica.Applier, () => _runtime.Clocks.Timestamps.Now));
    }

    private void ExportFiles(IServiceCollection services)
    {
        (StorageThread storage, BackupReports reports) = (_replica.Storage, new(Config.DataDirectory));
        services.AddSingleton(_parts.Disk).AddSingleton(storage).AddSingleton(storage.Delay).AddSingleton(reports);
        services.AddSingleton(new BackupSource(
            _data.Log, _data.Archive, _runtime.Storage.Archiver, storage, _data.Store, _data.Broker, _parts.Identity, _runtime.Retention.Parts.Backups));
        Metrics.Add(StorageMetrics.Of(_data.Log, storage, () => _replica.IsDiskFull));
        Metrics.Add(ProblemMetrics.OfTokensAndBackups(_data.Broker, _access.Tokens, reports));
    }
}

/// <summary>The resources that the process lends to a <see cref="DaemonNode"/>.</summary>
internal sealed record DaemonParts(
    LiveSettings Settings, OwnedDisk Disk, DeletedFiles Deleted, NodeSecurity Security, IClockSource Clock, ILogger Logger,
    Action<Exception> OnFatal, CancellationToken Stopping)
{
    /// <inheritdoc cref="NodeEnvironment.RebuildAllowedAtMs"/>
    public long RebuildAllowedAtMs { get; init; }

    public BrokerStoreIdentity Identity => new(Settings.Cluster.Name, Settings.Node.Id);
}

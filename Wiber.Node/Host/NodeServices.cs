using Wiber.Client.Configuration;
using Wiber.Client.Services;
using Wiber.Node.Api;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Health;
using Wiber.Node.Background.Leases;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Background.Retention;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Clock;
using Wiber.Node.Host.Metrics;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Host;

/// <summary>
/// The parts of a node below its HTTP surface, opened and tied together in the order in which they depend on each other.
/// </summary>
internal sealed class NodeServices : IAsyncDisposable
{
    private const int TickMs = 10;
    private const int ProposalTimeoutMs = 5_000;
    private const int HandoverMsMin = 2_000;

    // The core's own limits keep less under way than this, also while the disk hangs: one write for every proposal that may wait
    // for it.
    private static readonly StorageThreadOptions WriteOptions = new()
    {
        QueuedBatchesMax = 1_000_000,
        QueuedBytesMax = 512L * 1024 * 1024,
    };

    private readonly NodeData<SqliteBrokerStore> _data;
    private readonly ArchiveJob _archiving;
    private readonly PeerPoller _diskPoller;
    private readonly PeerPoller _digestPoller;
    private readonly PeerPoller _founderPoller;
    private readonly SqliteBrokerStore _brokerStore;
    private readonly BrokerCheckpointer _checkpointer;
    private readonly StorageThread _storage;
    private readonly RoleLog _roles;
    private readonly Founder _founder;
    private readonly SnapshotSource _snapshots;
    private readonly JobRunner _jobs;
    private readonly EntryAgeWatch _ages;
    private readonly DeletedFiles _deleted;
    private readonly ILogger _logger;
    private readonly DiskWatch _diskWatch;
    private readonly StallWatch _stall;
    private readonly Authenticator? _tokens;
    private readonly Action<Exception> _onFatal;
    private readonly object?[] _exported;

    private NodeServices(
        ClusterConfig cluster,
        NodeConfig node,
        LiveSettings settings,
        OwnedDisk disk,
        DeletedFiles deleted,
        SpaceLedger space,
        NodeData<SqliteBrokerStore> data,
        NodeSecurity security,
        IClockSource clockSource,
        long rebuildAllowedAtMs,
        ILoggerFactory loggers,
        Action<Exception> onFatal,
        CancellationToken stopping)
    {
        (LogStore log, ArchiveStore archive, SqliteBrokerStore store) = (data.Log, data.Archive, data.Store);
        (MessageBroker broker, PersistentState state) = (data.Broker, data.State);
        var addresses = new NodeAddresses(cluster, () => settings.Nodes);
        var self = new NodeId(node.Id, log.Recovered.Disk);
        var member = new Member(self, MemberRole.Voter, node.Host, node.Port, node.PeerPort);
        NodeAddress address = addresses.Own(member);
        addresses.NoteFound(node.Id, address);
        _logger = loggers.CreateLogger(node.Id);
        _data = data;
        _roles = new RoleLog(addresses, self, _logger);
        var room = new DiskFullState(_roles.WriteDiskFull);
        var identity = new BrokerStoreIdentity(cluster.Name, node.Id);
        _brokerStore = store;
        _brokerStore.Space = space;
        _brokerStore.Deleted = _deleted = deleted;
        _brokerStore.OnCorruption = onFatal;
        _checkpointer = new BrokerCheckpointer(broker, _brokerStore, onDiskFull: room.Note);
        _snapshots = new SnapshotSource(data.Reader, _brokerStore, () => unchecked((ulong)Random.Shared.NextInt64()));
        var installer = new SnapshotInstaller(log, broker, room.Note, _logger, stopping);
        Applier = new Applier(broker, log, installer.Install, onFatal);
        var isolation = new PeerIsolation();
        var messages = new PeerMessageLog(() => Clocks!.Clock.Read().TimeUs, () => Environment.TickCount64);
        var traffic = new PeerTraffic(self, isolation, messages);
        PeerLiveness liveness = PeerLiveness.For(cluster.Raft.ElectionTimeoutMsMax);
        Peers = new PeerNetwork(PeerProtocol.Group, member, addresses, traffic, security, liveness, _logger, onFatal)
        {
            Claim = () => _founder!.Claim,
        };
        PeerClient = new PeerClient(self, address, isolation, Peers.Connector, security.PeerSecret) { Claim = Peers.Claim };
        _jobs = new JobRunner(proposals => Loop!.TryPropose(proposals), _logger, onFatal);
        var recovery = new RecoveryServices<SqliteBrokerStore>(
            new RecoveryPorts(disk, new LogPeers(addresses, PeerClient, _jobs.Stopping).Ask, () => settings.Nodes, ReadWallMs, _logger),
            data,
            cluster.Raft.ElectionTimeoutMsMax);
        if (store.IsNew && log.LastIndex > LogIndex.Zero)
        {
            recovery.Repairs.Record();
        }

        var output = new NodeOutput(log, _snapshots, Applier, Peers, _roles, _logger, onFatal);
        var synchronized = new SynchronizedClock(clockSource, new DriftLimit(cluster.Clock.DriftPpmMax))
        {
            MayStep = () => broker.Supports(ClusterFeature.TimeGaps),
        };
        HybridClock clock = Recovery.CreateClock(log, synchronized.Read, () => ElapsedTime.Of(clockSource), () => synchronized.IsConfirmed);
        Clocks = CreateClocks(cluster, self, synchronized, clock, addresses);
        ExpiryClock = new ExpiryClock(disk, synchronized, synchronized.Read, () => Clocks.Elapsed, () => clock.LatestUs)
        {
            HasLeader = () => Loop?.Status.Leader is not null,
        };
        var delaySignal = new JobSignal();
        var delays = new DelayedDelivery(() => synchronized.ReadCalendar(broker.Supports(ClusterFeature.CalendarSteps)), delaySignal.Set)
        {
            Late = new LateDelays(disk),
        };
        var digestParts = new DigestParts(self, broker)
        {
            Status = () => Loop!.Status,
            IsConnected = Peers.IsConnected,
            Poll = (voter, request, onEnd) => _digestPoller!.Poll(voter, request, onEnd),
            RebuildAllowedAtMs = rebuildAllowedAtMs,
        };
        var digests = new DigestJob(digestParts, _logger);
        var replica = new Node.Replica.Replica(
            CreateCore(cluster, self, state, clock, through => _archiving!.TryCover(through), () => recovery.LimitVotes(Loop!.Status)),
            output,
            clock,
            recovery.WithHealth(CreateReplicaOptions(cluster.Raft), digests) with
            {
                IsDiskFull = () => room.IsFull,
                OnHandover = _roles.WriteHandover,
            },
            change =>
            {
                _roles.Write(change);
                Clocks.NoteRole(change);
                log.ExpectsReaders = change.Role == Role.Leader;
                delays.Wake();
            });
        Loop = new ReplicaLoop(replica, TimeSpan.FromMilliseconds(TickMs), EndRound, GoOn, onFatal);
        _storage = new StorageThread(log, WriteOptions, Loop.ReportDurable, onFatal, room.Note, Loop.ReportPrefixRemoved);
        output.Attach(Loop, _storage);
        _archiving = new ArchiveJob(
            recovery.CreateArchiverParts(),
            Loop,
            new ArchivePeers(self, Loop, Peers, addresses, PeerClient, _logger),
            _jobs.Stopping);
        var groupSessions = new GroupSessions(
            broker.Groups, () => Environment.TickCount64, (long)GroupSessionWatch.PauseMax.TotalMilliseconds);
        var budget = new DiskBudget(space);
        _diskPoller = new PeerPoller(PeerClient, addresses, _jobs.Stopping);
        _digestPoller = new PeerPoller(PeerClient, addresses, _jobs.Stopping);
        var usage = new UsageMeter(broker, log, _archiving.Archiver, () => _brokerStore.DiskBytes);
        var diskParts = new DiskWatchParts(self, space, broker, _archiving.Archiver, usage)
        {
            Status = () => Loop.Status,
            IsWaitingForSpace = () => room.IsFull,
            IsConnected = Peers.IsConnected,
            Poll = _diskPoller.Poll,
        };
        var diskWatch = new DiskWatch(diskParts, budget, _logger);
        Salvage.CleanUp(Salvage.WorkFolderIn(node.DataDirectory));
        var backups = new BackupSource(log, archive, _archiving.Archiver, _storage, _brokerStore, broker, identity);
        var leadership = new Leadership(Loop, addresses, cluster.Raft.ElectionTimeoutMsMax);
        var admission = new AdmissionControl(
            security.Tokens is not null, settings, broker, new ClusterLimits(cluster.Limits, broker), budget, _logger, delays.Tally,
            new QuotaClocks(() => Environment.TickCount64, () => clock.Now));
        var gate = new ReadGate(Loop, leadership, Applier, stopping);
        var stall = new StallWatch(() => Loop.Status, () => Applier.AppliedIndex, cluster.Raft.ElectionTimeoutMsMax);
        var tokenPeers = new TokenPeers(self, Loop, addresses, PeerClient);
        var tokenLoader = new TokenLoader(broker, Loop, gate, tokenPeers, settings);
        var versionSignal = new JobSignal();
        RecoveryJob recoveryJob = recovery.AddJobs(AddBlockingJob, () => Loop.Status, _archiving.Archiver, digests, _snapshots, store.Scrub);
        var marker = new MarkerJob(MemberMarker.FromEnvironment(node.DataDirectory), self, () => Loop.Status, _logger);
        _jobs.Add([marker]);
        var health = new NodeHealth(self, broker, _archiving.Archiver, diskWatch, digests, recovery.Repairs)
        {
            Status = () => Loop.Status,
            IsDataMissing = marker.IsDataMissing,
            RecoveryWait = () => recoveryJob.Wait?.Reason,
        };
        var failingWorkers = new FailingWorkers(broker.Groups, () => Loop.Status.Role == Role.Leader);
        var progress = new ProgressTable();
        var consumers = new ConsumerWatch(broker.Groups);
        var gapRisks = new GapRiskWatch(broker, ExpiryClock, () => settings.Log.RetentionMs, () => log.Segments[^1].First.Previous);
        var skips = new SkipWatch(broker);
        var backupReports = new BackupReports(node.DataDirectory);
        (_diskWatch, _stall, _onFatal) = (diskWatch, stall, onFatal);
        _tokens = security.Tokens is { } tokenStore
            ? new Authenticator(tokenStore, tokenLoader, stall, admission.Audit, cluster.Raft.ElectionTimeoutMsMax)
            : null;
        _exported =
        [
            cluster, node, self, settings, security, disk, broker, addresses, Peers, PeerClient, messages, Loop, Applier, _storage,
            _storage.Delay, room, leadership, gate, stall, _tokens, tokenPeers, backups, backupReports, _jobs, Metrics, stopping,
            new FatalErrors(onFatal),
            new NodeLimits(cluster.Limits, OpenFiles.OfThisProcess()),
            new VersionGate(() => VersionGate.IsRaising(broker, Loop, Peers), versionSignal),
            new PeerEndpoint(cluster.Name, PeerProtocol.Group, self, Peers, Loop, _logger),
            new IdentityEndpoint(cluster, self, addresses, Loop, Peers, state.RestoredTo, marker.IsDataMissing),
            Clocks, synchronized, ExpiryClock,
            diskWatch, usage, _archiving.Archiver,
            health, digests, recoveryJob, recovery.Retirement,
            admission, admission.Quotas.Clients, delays, skips, groupSessions, failingWorkers, progress, consumers, gapRisks,
        ];
        var transactions = new TransactionWatch(broker, () => Loop.Status, _logger);
        Metrics.Add(
        [
            .. ProcessMetrics.Of(node.Id, cluster.Name),
            .. RaftMetrics.Of(Loop, Applier, Peers),
            .. StorageMetrics.Of(log, _storage, () => room.IsFull),
            .. DiskMetrics.Of(space, budget, node.DataDirectory),
            .. UsageMetrics.Of(usage, _archiving.Archiver, broker),
            .. BrokerMetrics.Of(broker, Applier, () => clock.Now),
            .. TransactionMetrics.Of(broker, transactions),
            .. ScheduleMetrics.Of(broker, delays, skips),
            .. ProblemMetrics.Of(broker, failingWorkers, consumers, gapRisks, backupReports, _tokens),
            .. ClockMetrics.Of(Clocks, delays),
            .. TlsMetrics.Of(security.Tls),
            JobMetrics.Of(_jobs),
            .. HealthMetrics.Of(health),
        ]);
        _ages = new EntryAgeWatch(disk, broker, log, clock, ExpiryClock, synchronized.Read);
        var retention = new RetentionParts(broker, log, _snapshots, backups.Hold, _ages, _logger)
        {
            Status = () => Loop.Status,
            Limits = () => new RetentionLimits(settings.Log.RetentionBytes, settings.Log.RetentionMs),
            FlushState = _brokerStore.Flush,
            Archived = () => _archiving.Archiver.Removable,
            IsReclaiming = () => _archiving.Archiver.IsReclaiming,
            IsAtReserve = () => space.Level >= SpaceLevel.Reserve,
            MayHoldLog = diskWatch.MayHoldLog,
            IsDiskFull = () => budget.FullDisk is not null,
            IsStateConfirmed = () => digests.IsConfirmed,
            IsTopicConfirmed = digests.IsTopicConfirmed,
            RequestRemovePrefix = _storage.RequestRemovePrefix,
        };
        _jobs.Add([diskWatch], _diskPoller.Responded);
        _jobs.Add(retention.CreateJobs());
        _jobs.Add([new KeyIndexJob(retention)]);
        deleted.BytesMax = () => SpaceReleaseJob.BytesMaxOf(space.Measure());
        _jobs.AddOnDedicatedThread(new SpaceReleaseJob(deleted), new JobSignal());
        _jobs.AddOnDedicatedThread(_archiving, _archiving.Signal);
        _jobs.AddOnDedicatedThread(new StateShrinkJob(_brokerStore), new JobSignal());
        var cacheExpiry = new CacheExpiryJob(
            BufferPool.Shared.Expire, archive.View.Cache.Expire, () => _brokerStore.ExpireCache(), MallocArenas.Trim);
        _jobs.AddOnDedicatedThread(cacheExpiry, new JobSignal());
        _jobs.Add([new PacedJob(usage, () => broker.PartitionCount)]);
        _jobs.Add([new GroupSessionWatch(broker, groupSessions, () => Loop.Status, _logger)]);
        _jobs.Add([transactions]);
        _jobs.Add([failingWorkers, progress]);
        _jobs.Add(
        [
            new HealthLog(() => health.Verdict, _logger),
            new PacedJob(consumers, () => consumers.ScannedCount),
            new PacedJob(gapRisks, () => broker.PartitionCount + broker.Groups.Count),
            new PacedJob(skips, () => broker.Schedules.Count),
        ]);
        _jobs.Add([digests], _digestPoller.Responded);
        _jobs.Add(
            [new VersionRaiser(broker, () => Loop.Status, () => VersionRaiser.AllowedBy(Peers.CommonVersion), _logger)], versionSignal);
        var deliveryJob = new DelayedDeliveryJob(
            broker,
            () => Loop.Status,
            delays,
            budget,
            _logger,
            schedule => admission.Quotas.IsFull(schedule.Topic) || ScheduleOwner.HasLostAccess(delays, _tokens, schedule));
        _jobs.Add([deliveryJob], delaySignal);
        _founderPoller = new PeerPoller(PeerClient, addresses, _jobs.Stopping);
        var founderParts = new FounderParts(cluster, self, addresses, recovery.Retirement)
        {
            Status = () => Loop.Status,
            TryBring = Loop.TryBring,
            Connect = Peers.Update,
            IsConnected = Peers.IsConnected,
            TakeFenced = Peers.TakeFenced,
            Identify = _founderPoller.Identify,
            Join = _founderPoller.Join,
        };
        _founder = recovery.CreateFounder(founderParts, marker.IsDataMissing);
        _jobs.Add([_founder], _founderPoller.Responded);
        _jobs.Add([Clocks], Clocks.Signal);
    }

    public ReplicaLoop Loop { get; }

    public Applier Applier { get; }

    public PeerNetwork Peers { get; }

    public PeerClient PeerClient { get; }

    public ClockSynchronizer Clocks { get; }

    public ExpiryClock ExpiryClock { get; }

    public MetricRegistry Metrics { get; } = new();

    /// <summary>Opens a node's folder and recovers what is in it.</summary>
    /// <exception cref="StorageException">The folder is another node's, or damaged.</exception>
    public static NodeServices Open(
        ClusterConfig cluster,
        NodeConfig node,
        LiveSettings settings,
        OwnedDisk disk,
        DeletedFiles deleted,
        NodeSecurity security,
        IClockSource clockSource,
        long rebuildAllowedAtMs,
        ILoggerFactory loggers,
        Action<Exception> onFatal,
        CancellationToken stopping)
    {
        ILogger logger = loggers.CreateLogger(node.Id);
        SpaceLedger space = CreateLedger(node, settings, disk);
        var data = new NodeData<SqliteBrokerStore>(
            disk,
            Recovery.LogOptionsOf(cluster, node, RandomNumber.Next()) with { Space = space },
            log => SqliteBrokerStore.Open(
                Path.Combine(node.DataDirectory, StorageLayout.Broker),
                new BrokerStoreIdentity(cluster.Name, node.Id),
                log.LastIndex,
                logger,
                disk.Verify,
                () => StateCheckpoint.CanRebuildState(disk, log)),
            logger);
        try
        {
            return new NodeServices(
                cluster, node, settings, disk, deleted, space, data, security, clockSource, rebuildAllowedAtMs, loggers, onFatal, stopping);
        }
        catch
        {
            data.Dispose();
            throw;
        }
    }

    public static SpaceLedger CreateLedger(NodeConfig node, LiveSettings settings, IDisk disk) =>
        new(() => Volume.Measure(node.DataDirectory), () => settings.Log.ReserveBytes, disk)
        {
            MeasureNeighbors = () => FindNeighbors(node, settings.Nodes).Select(Volume.Measure),
        };

    public static long ReadWallMs() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public void AddTo(IServiceCollection services)
    {
        services.AddSingleton(_logger);
        foreach (object service in _exported.OfType<object>())
        {
            services.AddSingleton(service.GetType(), service);
        }
    }

    public void Start(TokenChanges tokenChanges)
    {
        _logger.LogInformation(
            "log recovered: last index {Last}, term {Term}, applied {Applied}, {Torn} torn bytes cut",
            _data.Log.LastIndex, _data.State.HardState.Term, Applier.AppliedIndex, _data.Log.TornBytes);
        Loop.Start();
        Peers.Start();
        _diskWatch.Update(Environment.TickCount64);
        _jobs.Start();
        _stall.Start();
        _tokens?.Start(stop => RestoreLogin.ReplicateAsync(_data.Broker, tokenChanges, _tokens, stop), _onFatal);
    }

    /// <summary>
    /// Stops from the outside in: what is under way is still made durable and applied, then the files are closed.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _storage.Delay.Milliseconds = 0;
        await (_tokens?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _stall.DisposeAsync();
        await _jobs.DisposeAsync();
        _deleted.Stop();
        _ages.Save();
        ExpiryClock.Save();
        await _founderPoller.Completion;
        await _diskPoller.Completion;
        await _digestPoller.Completion;
        await Loop.DisposeAsync();
        await Clocks.DisposeAsync();
        PeerClient.Dispose();
        await Peers.DisposeAsync();
        _storage.Dispose();
        await Applier.DisposeAsync();
        _checkpointer.Dispose();
        _snapshots.Dispose();
        _data.Log.Finish();
        _data.Dispose();
    }

    private Action AddBlockingJob(IJob job)
    {
        var signal = new JobSignal();
        _jobs.AddOnDedicatedThread(job, signal);
        return signal.Set;
    }

    /// <summary>Messages go first: while they are on their way, this node's disk works.</summary>
    private void EndRound()
    {
        Peers.Flush();
        _storage.Begin();
    }

    /// <summary>Clients of a leader wait for what is applied, the leader of a follower for what is written.</summary>
    private void GoOn()
    {
        if (Loop.Status.Role == Role.Leader)
        {
            ApplyQueued();
            _storage.Write();
        }
        else
        {
            _storage.Write();
            Applier.RunQueued();
        }
    }

    /// <summary>Applies what is queued, and tells all who wait for it before anything that this leads to is written.</summary>
    private void ApplyQueued()
    {
        if (DiskWait.OfThisThread is not { IsHeld: false } wait)
        {
            Applier.RunQueued();
            return;
        }

        wait.IsHeld = true;
        try
        {
            Applier.RunQueued();
        }
        finally
        {
            wait.IsHeld = false;
        }
    }

    /// <summary>The folders of the other nodes on this machine, including those that have not started yet.</summary>
    private static IEnumerable<string> FindNeighbors(NodeConfig self, IEnumerable<NodeConfig> nodes) => nodes
        .Where(other => other.Id != self.Id && (other.Host == self.Host || Directory.Exists(other.DataDirectory)))
        .Select(other => other.DataDirectory);

    private static RaftCore CreateCore(
        ClusterConfig cluster,
        NodeId self,
        PersistentState state,
        HybridClock clock,
        Func<LogIndex, bool> hasMessagesThrough,
        Func<VoteLimit> voteLimit)
    {
        var options = new Node.Raft.RaftOptions
        {
            Group = PeerProtocol.Group,
            Self = self,
            ElectionTimeoutTicksMin = Ticks(cluster.Raft.ElectionTimeoutMsMin),
            ElectionTimeoutTicksMax = Ticks(cluster.Raft.ElectionTimeoutMsMax),
            HeartbeatTicks = Ticks(cluster.Raft.HeartbeatMs),
            Random = new Random(),
            Now = clock.NextTime,
            HasMessagesThrough = hasMessagesThrough,
            VoteLimit = voteLimit,
        };
        return new RaftCore(options, state);
    }

    private ClockSynchronizer CreateClocks(
        ClusterConfig cluster,
        NodeId self,
        SynchronizedClock clock,
        HybridClock times,
        NodeAddresses addresses)
    {
        var options = new DisciplineOptions
        {
            WallErrorUs = cluster.Clock.WallErrorMs * 1_000L,
            SkewUsMax = cluster.Clock.SkewMsMax * 1_000L,
            IntervalUs = cluster.Clock.SyncIntervalMs * 1_000L,
        };
        var parts = new ClockSynchronizerParts(
            self,
            clock,
            times,
            options,
            Peers,
            new ClockPeers(addresses, PeerClient, clock.Source),
            new NtpCheck(cluster.Clock.NtpServers, clock, _logger));
        return new ClockSynchronizer(parts, new ClockLog(self.Value, _logger));
    }

    private static ReplicaOptions CreateReplicaOptions(Wiber.Client.Configuration.RaftOptions raft) => new()
    {
        ProposalTimeoutTicks = Ticks(ProposalTimeoutMs),
        ProposalTimeoutAfterLossTicks = Ticks(raft.ElectionTimeoutMsMax),
        HandoverTicks = Ticks(Math.Max(HandoverMsMin, raft.ElectionTimeoutMsMax)),
        FirstReadId = (ulong)Random.Shared.NextInt64(),
    };

    private static int Ticks(int milliseconds) => Math.Max(1, milliseconds / TickMs);
}

using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node;
using Wiber.Node.Background;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Host;
using Wiber.Node.Host.Composition;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Members;
using Wiber.Simulation.Runs;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// A machine that runs the daemon's <see cref="NodeRuntime"/>, with events in place of threads and sockets. It can lose its process,
/// its power, its disk or time, and restarts from the contents of its disk.
/// </summary>
internal sealed partial class SimulatedNode
{
    private const int ReadBytesMax = 64 * 1024;

    private readonly World _world;
    private readonly SafetyChecker _checker;
    private readonly NodeProfile _profile;
    private readonly Network.SimulatedNetwork _network;

    private SimulatedDisk _disk;
    private MemoryBrokerStore _brokerStore = new();
    private NodeData? _data;
    private SimulatedStorage? _storage;
    private Applier? _applier;
    private Replica? _replica;
    private TimerWatch? _timerWatch;
    private QuorumWatch? _quorumWatch;

    public SimulatedNode(World world, SafetyChecker checker, NodeProfile profile, Network.SimulatedNetwork network)
    {
        _world = world;
        _checker = checker;
        _profile = profile;
        _network = network;
        _disk = NewDisk();
        Id = new NodeId(profile.Name);
        Record = new DurableRecord(profile.Name);
        _archiveRecord = new ArchiveRecord(profile.Name);
        Clock = new SimulatedClock(world.Events, world.Load.SynchronizesClocks ? profile.DriftPpm % SimulatedReadings.DriftPpmMax : profile.DriftPpm);
    }

    public string Name => _profile.Name;

    public int Number => _profile.Number;

    /// <summary>The machine's name and its disk; the number is 0 until the disk was used.</summary>
    public NodeId Id { get; private set; }

    public bool IsUp { get; private set; }

    /// <summary>Grows with every start and every stop: what an earlier process had begun does not reach a later one.</summary>
    public int Life { get; private set; }

    /// <inheritdoc cref="SafetyChecker.IsForked"/>
    public bool IsForked => _checker.IsForked;

    public SimulatedClock Clock { get; }

    public DurableRecord Record { get; private set; }

    public MessageBroker Broker => _data!.Broker;

    /// <summary>The services of the current or the last process.</summary>
    public NodeRuntime Runtime { get; private set; } = null!;

    public RaftCore Core => Runtime.Replication.Core;

    /// <summary>A disk that was repaired often stays unreliable for days, and the node keeps serving.</summary>
    public bool IsHealthy => GetStatus().KnowsCommitIndex && Runtime.Health.Health.Verdict.IsReady();

    /// <summary>
    /// Reads may lack messages up to this entry if a later one removes them. It is 0 when the node would allow a backup.
    /// </summary>
    public LogIndex IncompleteThrough =>
        Broker.HasArchive && Broker.AppliedIndex >= View.Marks.OmittedAt ? LogIndex.Zero : Log.PreviousIndex;

    public LogIndex AppliedIndex => _applier!.AppliedIndex;

    /// <summary>The cluster.toml that the process read when it started.</summary>
    public ClusterConfig? Config { get; private set; }

    /// <summary>The host's own cluster.toml, which is never updated; null if it uses the operator's current file.</summary>
    public ClusterConfig? InstalledConfig { get; set; }

    /// <summary>Null if the host keeps no marker.</summary>
    public SimulatedMarker? Marker { get; set; }

    private LogStore Log => _data!.Log;

    /// <summary>Some nodes have a file system that reserves no space. Background work sometimes finds a file locked.</summary>
    private SimulatedDisk NewDisk() => new()
    {
        ReservesSpace = Number % 2 == 1,
        IsLocked = path => IsUp && (path is ArchiveManifest.Path or StorageLayout.Checkpoint || _storage!.IsRemoving) && _world.Chance(20),
    };

    /// <summary>Starts the process. Returns false if it has ended at once.</summary>
    public bool Start(ClusterConfig config)
    {
        if (TakePowerLoss())
        {
            _disk.PowerLossAt = _disk.Operations + _world.Random.Next(1, 12);
        }

        (Config, _lifecycle) = (config, new NodeLifecycle());
        RunPhase();
        return IsRunning;
    }

    /// <summary>The process is killed: what it wrote stays written, synced or not.</summary>
    public void Kill()
    {
        Stop();
        _disk.RestartProcess();
    }

    /// <summary>The process ends gracefully as far as its log can tell.</summary>
    public void Exit()
    {
        if (IsUp)
        {
            Guard(Log.Finish);
        }

        Kill();
    }

    /// <summary>Ends the process and gives all that the broker has stored, in the form of its snapshots.</summary>
    public byte[] EndWithState()
    {
        Stop();
        FinishCheckpoint();
        using IBrokerSnapshot snapshot = _brokerStore.CreateSnapshot();
        byte[] state = new byte[snapshot.Length];
        Check.That(snapshot.Read(0, state) == state.Length, $"{Name}: its snapshot ends early");
        return state;
    }

    /// <summary>Does something in this life of the node, later if it stands still then, never if it ended.</summary>
    public void After(long delayUs, Action action)
    {
        int life = Life;
        _world.Events.After(delayUs, () => Do(life, action));
    }

    /// <summary>Does something now if the node still lives the same life, later if it stands still.</summary>
    public void Do(int life, Action action)
    {
        if (life != Life)
        {
            return;
        }

        if (_world.Events.NowUs < _resumeUs)
        {
            _world.Events.After(_resumeUs - _world.Events.NowUs, () => Do(life, action));
            return;
        }

        Guard(action);
    }

    /// <summary>Does something for a client. False if the node went down over it, or its archive is corrupt.</summary>
    public bool TryServe(Action action)
    {
        int life = Life;
        bool isRead = false;
        Guard(() => isRead = TryRead(action));
        return isRead && life == Life;
    }

    /// <summary>What a daemon does when something fails: it goes down, and says why.</summary>
    private void Guard(Action action)
    {
        try
        {
            action();
        }
        catch (PowerLossException)
        {
            _world.Tally.Add("power losses while writing");
            LosePower();
        }
        catch (ForeignFolderException) when (_mount?.Mounted is not null)
        {
            _world.Tally.Add("stops after a swapped folder");
            Kill();
        }
        catch (Exception exception) when (IsExplained(exception))
        {
            Fail(exception);
        }
        catch (StorageException exception) when (_isFailureExpected)
        {
            _world.Tally.Add("stops after a failed disk");
            _world.Trace.Line(Name, $"stops: {exception.Message}");
            Kill();
        }
        catch (Exception exception) when (exception is InvariantException or StorageException)
        {
            throw new SimulationException($"{Name} stopped itself: {exception.Message}", exception);
        }
    }

    private static List<LogEntry> ReadAll(LogStore store)
    {
        var entries = new List<LogEntry>();
        for (LogIndex next = store.PreviousIndex.Next; next <= store.LastIndex; next = entries[^1].Index.Next)
        {
            entries.AddRange(store.Read(next, store.LastIndex, ReadBytesMax));
        }

        return entries;
    }

    private void Open()
    {
        (_delta, _altered, _reclaimedAt, _isFenced) = (null, null, LogIndex.Zero, false);
        int life = Life;
        var disk = new ArchiveDisk(LyingDisk.Over(_owned!, _world.Mutant), _world.Mutant, () => life != Life);
        LogIndex stored = StoredIndex;
        _data = new NodeData(
            disk, CreateLogOptions(), OpenState, _world.Random, NullLogger.Instance, DigestRowsPerSlice, _world.Load.JobBounds);
        _world.Tally.Add("state stores restored from a checkpoint", Broker.AppliedIndex > stored ? 1 : 0);
        CheckRecovered(_data);
        _storage = new SimulatedStorage(_world, this, _disk, Log, Record);
        _applier = new Applier(Broker, Log, Install, exception => throw new SimulationException($"{Name} could not apply", exception));
        _timerWatch = new TimerWatch(Name, _profile.ElectionTimeoutTicksMax);
        _quorumWatch = new QuorumWatch(Name, _profile.ElectionTimeoutTicksMin);
        (Addresses, Dispatcher) = (new NodeAddresses(Config!), new SimulatedDispatcher(_world, Broker));
        Assemble(_data, life);
        Check.That(Core.VotedFor == _data.State.HardState.VotedFor, $"{Name} has forgotten its vote");
        (Membership, _commitBefore, IsUp) = (Core.Membership, Core.CommitIndex, true);
        OpenCoordinator();
        After(_world.Random.Next(World.TickUs), Tick);
        After(_profile.CheckpointUs, Freeze);
    }

    private void Assemble(NodeData data, int life)
    {
        var settings = new LiveSettings(Config!, ClusterFile.EntryOf(Name), () => Config!);
        var clocks = new SimulatedReadings(_world, Clock);
        Runtime = new NodeRuntime(new NodeEnvironment(settings, _owned!, data, clocks, _world.Random, this, this, this, NullLogger.Instance)
        {
            Marker = Marker,

            // Outside the bootstrap drill, all nodes run from one file, as on a developer's machine.
            BootstrapsOnStart = InstalledConfig is null || _world.Mutant == Mutant.SilenceMeansFirst,
            RebuildAllowedAtMs = _lifecycle.RebuildAllowedAtMs,
            Decorator = options => Decorate(options, life),
        });
        if (_world.Mutant == Mutant.CutWriteForgotten)
        {
            Runtime.Health.Votes.LowerUncertain(default);
        }
    }

    private void CheckRecovered(NodeData data)
    {
        Record.Recover(Log.Recovered with { State = data.State }, ReadAll(Log));
        Identify(data.Self.Disk);

        // A corrupt checkpoint is discarded as on a full disk.
        _archiveRecord.Recover(View, _disk, Log.PreviousIndex);
        _archiveRecord.NoteDisk(_isDamaged);
        _archiveRecord.CheckRebuildable(data.Checkpoint.Applied, Broker.AppliedIndex, Log.PreviousIndex);
        _checker.Restored(Id, Broker);
        CheckDigest();
        Check.That(
            Broker.AppliedIndex >= Log.PreviousIndex || Record.AwaitsState,
            $"{Name}: its log starts after {Log.PreviousIndex}, but its state is that of {Broker.AppliedIndex}");
        _world.Tally.Add("starts");
        _world.Tally.Add("last writes cut at startup", Log.TornBytes > 0 ? 1 : 0);
        _world.Trace.Line(
            Name,
            $"starts on disk {Id.Disk:x}: {data.State.HardState}, log {Log.PreviousIndex} to {Log.LastIndex}, "
            + $"applied {Broker.AppliedIndex}, {Log.TornBytes} torn bytes");
    }

    private LogStoreOptions CreateLogOptions() => new()
    {
        ClusterName = NodeProfile.ClusterName,
        NodeId = Id,
        NewDisk = Id.Disk != 0 ? Id.Disk : (ulong)_world.Random.NextInt64(1, long.MaxValue),
        Group = NodeProfile.Group,
        SegmentBytes = _profile.SegmentBytes,
        StartsSegment = Reclaim.IsIn,
        Space = _space,
        ReadApplied = () => StoredIndex,
    };

    /// <summary>Like the real store, this one is rejected if it is ahead of the log.</summary>
    private MemoryBrokerStore OpenState(LogStore log)
    {
        if (log.Recovered.State.Snapshot is { IsWhole: true } whole)
        {
            // The start drops a snapshot that the state includes.
            Record.BeginDrop(whole.SnapshotId);
        }

        return StoredIndex <= log.LastIndex ? _brokerStore : throw StorageException.Corrupt($"disk/log: ends before entry {StoredIndex}");
    }

    /// <summary>A disk has one number, from its first use on.</summary>
    private void Identify(ulong disk)
    {
        Check.That(Id.Disk == 0 || Id.Disk == disk, $"{Name}: its disk {Id.Disk:x} now has the number {disk:x}");
        Id = new NodeId(Name, disk);
        _checker.Attach(Id, Record);
    }

    private void Stop()
    {
        Life++;
        IsUp = false;
        _recovery = null;
        Unmount();
        _inbox.Clear();
        _applyJobs.Clear();
        _prefixRemoved = null;
        _isTurnDue = false;
        _isApplying = false;
        _isTickQueued = false;
        _durableSequence = 0;
        _resumeUs = 0;
        _isFailureExpected = false;
        _lanes.Clear();
        _data?.Snapshots.Dispose();
    }

    void IReplicaHost.OnEvent(Wiber.Client.Api.RaftEvent happened)
    {
    }

    void IReplicaHost.OnRoleChanged(RoleChange change)
    {
        _timerWatch!.Changed(change);
        _world.Trace.Line(Name, $"is {change.Role} in term {change.Term}: {change.Reason}");
        _world.Trace.Mix((ulong)change.Role);
        _world.Tally.Add($"became {change.Role}");
    }
}

using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Clock;
using Wiber.Node.Host;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Checks;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

/// <summary>
/// A whole node: the real core, replica, log store and broker, with a queue of events in place of the daemon's loop and simulated
/// time in place of its threads. It can lose its process, its power, its disk, or time, and starts again from what its disk then
/// holds.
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
    private LogStore? _store;
    private SimulatedStorage? _storage;
    private MessageBroker? _broker;
    private SnapshotSource? _snapshots;
    private Applier? _applier;
    private RaftCore? _core;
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
        Clock = new SimulatedClock(world.Events, world.Load.SynchronizesClocks ? profile.DriftPpm % DriftPpmMax : profile.DriftPpm);
    }

    public string Name => _profile.Name;

    public int Number => _profile.Number;

    /// <summary>The machine's name and its disk; the number is 0 until the disk was used.</summary>
    public NodeId Id { get; private set; }

    public bool IsUp { get; private set; }

    /// <summary>Grows with every start and every stop: what an earlier process had begun does not reach a later one.</summary>
    public int Life { get; private set; }

    public SimulatedClock Clock { get; }

    public DurableRecord Record { get; private set; }

    public MessageBroker Broker => _broker!;

    public RaftCore Core => _core!;

    /// <summary>
    /// Reads may lack messages up to this entry if a later one removes them. It is 0 when the node would allow a backup.
    /// </summary>
    public LogIndex IncompleteThrough =>
        _broker!.HasArchive && _broker.AppliedIndex >= _archive!.View.Marks.OmittedAt ? LogIndex.Zero : _store!.PreviousIndex;

    public LogIndex AppliedIndex => _applier!.AppliedIndex;

    /// <summary>The cluster.toml that the process read when it started.</summary>
    public ClusterConfig? Config { get; private set; }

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
            Guard(_store!.Finish);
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
        _delta = null;
        int life = Life;
        var disk = new ArchiveDisk(LyingDisk.Over(_owned!, _world.Mutant), _world.Mutant, () => life != Life);
        LogIndex stored = StoredIndex;
        var data = new NodeData<MemoryBrokerStore>(disk, CreateLogOptions(), OpenState, NullLogger.Instance, DigestRowsPerSlice);
        (_store, _archive, _broker) = (data.Log, data.Archive, data.Broker);
        _world.Tally.Add("state stores restored from a checkpoint", _broker.AppliedIndex > stored ? 1 : 0);
        IReadOnlyList<LogEntry> entries = ReadAll(_store);
        RecoveredLog recovered = _store.Recovered with { State = data.State };
        Record.Recover(recovered, entries);
        Identify(recovered.Disk);
        recovered = StorageMutants.Change(_world.Mutant, recovered, entries);
        OpenRecoveryServices(data);
        OpenArchiver(data.Checkpoint);
        _checker.Restored(Id, _broker);
        CheckDigest();
        OpenDigests();
        Check.That(
            _broker.AppliedIndex >= _store.PreviousIndex || Record.AwaitsState,
            $"{Name}: its log begins behind {_store.PreviousIndex}, but its broker's state is that of {_broker.AppliedIndex}");
        _snapshots = new SnapshotSource(data.Reader, _brokerStore, () => (ulong)_world.Random.NextInt64());
        _storage = new SimulatedStorage(_world, this, _disk, _store, Record);
        _applier = new Applier(
            _broker, _store, Install, exception => throw new SimulationException($"{Name} could not apply", exception));
        OpenCoordinator();
        _timerWatch = new TimerWatch(Name, _profile.ElectionTimeoutTicksMax);
        _quorumWatch = new QuorumWatch(Name, _profile.ElectionTimeoutTicksMin);
        HybridClock clock = OpenClocks();
        clock.Observe(recovered.LatestHybridTime);
        _core = new RaftCore(_profile.Raft(Id, clock.NextTime, HasMessagesThrough) with { VoteLimit = GetVoteLimit }, recovered.State);
        _replica = new Replica(_core, this, clock, WithFaults(_services!.WithHealth(_profile.Replica(_world.Random), Digests)), NoteRole);
        Membership = _core.Membership;
        _commitBefore = _core.CommitIndex;
        IsUp = true;
        _world.Tally.Add("starts");
        _world.Tally.Add("last writes cut at startup", _store.TornBytes > 0 ? 1 : 0);
        _world.Trace.Line(
            Name,
            $"starts on disk {Id.Disk:x}: {recovered.State.HardState}, log {recovered.State.Previous.Index} to {recovered.State.Last.Index}, "
                + $"applied {_broker.AppliedIndex}, {_store.TornBytes} torn bytes, members {_core.Membership}");
        After(_world.Random.Next(World.TickUs), Tick);
        After(_profile.CheckpointUs, Freeze);
        StartJobs(clock);
        _recoveryJob = _services!.AddJobs(AddRecoveryJob, ReadStatus, _archiver!, Digests, _snapshots, scrubState: _ => { });
        StartFounder();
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
        _snapshots?.Dispose();
    }

    private void NoteRole(RoleChange change)
    {
        _timerWatch!.Changed(change);
        _synchronizer?.Wake();
        WakeDelayedDelivery();
        _world.Trace.Line(Name, $"is {change.Role} in term {change.Term}: {change.Reason}");
        _world.Trace.Mix((ulong)change.Role);
        _world.Tally.Add($"became {change.Role}");
    }
}

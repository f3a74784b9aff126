using System.Threading.Channels;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Host.Composition;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Host;

/// <summary>Carries out the replica's output with the daemon's threads and sockets.</summary>
internal sealed class ReplicaHost : IReplicaHost, IAsyncDisposable
{
    // The core's limits keep less than this in flight, even while the disk hangs.
    private static readonly StorageThreadOptions WriteOptions = new() { QueuedBatchesMax = 1_000_000, QueuedBytesMax = 512L * 1024 * 1024 };

    private readonly NodeData _data;
    private readonly PeerNetwork _network;
    private readonly RoleLog _roles;
    private readonly ILogger _logger;
    private readonly Action<Exception> _onFatal;
    private readonly DiskFullState _diskFull;
    private readonly BrokerCheckpointer _checkpointer;

    public ReplicaHost(NodeData data, PeerNetwork network, RoleLog roles, ILogger logger, Action<Exception> onFatal, CancellationToken stopping)
    {
        (_data, _network, _roles, _logger, _onFatal) = (data, network, roles, logger, onFatal);
        _diskFull = new DiskFullState(roles.WriteDiskFull);
        _checkpointer = new BrokerCheckpointer(data.Broker, data.Store, onDiskFull: _diskFull.Note);
        var installer = new SnapshotInstaller(data.Log, data.Broker, _diskFull.Note, logger, stopping);
        Applier = new Applier(data.Broker, data.Log, installer.Install, onFatal);
        Loop = new ReplicaLoop(TimeSpan.FromMilliseconds(ReplicationServices.TickMs), EndRound, GoOn, onFatal);
        Storage = new StorageThread(data.Log, WriteOptions, Loop.ReportDurable, onFatal, _diskFull.Note, Loop.ReportPrefixRemoved);
    }

    public ReplicaLoop Loop { get; }

    public StorageThread Storage { get; }

    public Applier Applier { get; }

    public LogIndex AppliedIndex => Applier.AppliedIndex;

    public bool IsDiskFull => _diskFull.IsFull;

    public void Attach(Replica.Replica replica) => Loop.Attach(replica);

    public ReplicaStatus GetStatus() => Loop.Status;

    public bool TryBring(ReplicaEvent next) => Loop.TryBring(next);

    public void RequestRemovePrefix(LogIndex lastRemoved) => Storage.RequestRemovePrefix(lastRemoved);

    public void OnRoleChanged(RoleChange change) => _roles.Write(change);

    public void OnHandover(NodeId target, string reason) => _roles.WriteHandover(target, reason);

    public void Persist(PersistBatch batch)
    {
        // Only a storage thread that has failed rejects a write.
        if (!Storage.TryEnqueue(batch))
        {
            _onFatal(new StorageException($"the storage queue rejected write {batch.Sequence}"));
        }
    }

    public void Send(NodeId to, RaftMessage message) => _network.Send(to, message);

    public void Reconnect(NodeId peer) => _network.DiscardBacklog(peer);

    public void Load(LoadRequest request) => _ = Task.Run(() => LoadAsync(request));

    public void Apply(ApplyJob job)
    {
        // The log store rejects a truncation of committed entries.
        _data.Log.RaiseFloor(job.To);
        Applier.Enqueue(job);
    }

    public void LoadSnapshot(SnapshotLoad request) => _ = Task.Run(() => LoadSnapshotAsync(request));

    public void Install(InstallJob job) => Applier.Enqueue(job);

    public void MembersChanged(Membership membership)
    {
        _roles.WriteMembers(membership);
        _network.Update(membership);
    }

    /// <summary>Writes and applies the entries in flight.</summary>
    public async ValueTask DisposeAsync()
    {
        await Loop.DisposeAsync();
        await _network.DisposeAsync();
        Storage.Dispose();
        await Applier.DisposeAsync();
        _checkpointer.Dispose();
    }

    /// <summary>Messages go first: while they are on their way, this node's disk works.</summary>
    private void EndRound()
    {
        _network.Flush();
        Storage.Begin();
    }

    /// <summary>Clients of a leader wait for what is applied, the leader of a follower for what is written.</summary>
    private void GoOn()
    {
        if (Loop.Status.Role == Role.Leader)
        {
            ApplyQueued();
            Storage.Write();
        }
        else
        {
            Storage.Write();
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

    private Task LoadSnapshotAsync(SnapshotLoad request) => ReportAsync(
        () => Loop.BringAsync(new ReplicaEvent.SnapshotLoaded(request.Peer, ReadSnapshot(request))));

    private SnapshotPiece? ReadSnapshot(SnapshotLoad request)
    {
        try
        {
            return _data.Snapshots.Read(request.SnapshotId, request.Offset, request.BytesMax, request.StateIndexMin);
        }
        catch (Exception exception) when (exception is BrokerStoreException or IOException)
        {
            // The follower waits; the leader itself needs no copy of its state.
            _logger.LogError("cannot create a snapshot for {Peer}: {Reason}", request.Peer, exception.Message);
            return null;
        }
    }

    private Task LoadAsync(LoadRequest request) => ReportAsync(async () =>
    {
        IReadOnlyList<LogEntry>? entries = _data.Log.TryLoad(request);
        if (entries is null)
        {
            await Task.Delay(LogStore.ReloadMs);
        }

        await Loop.BringAsync(new ReplicaEvent.Loaded(request.Peer, entries ?? []));
    });

    private async Task ReportAsync(Func<ValueTask> report)
    {
        try
        {
            await report();
        }
        catch (Exception exception) when (exception is ObjectDisposedException or ChannelClosedException)
        {
            // The node is stopping.
        }
        catch (Exception exception) when (exception is StorageException or IOException or InvariantException)
        {
            _onFatal(exception);
        }
    }
}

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

/// <summary>
/// Carries out the replica's output with the daemon's threads and sockets. A publish takes these steps:
/// <list type="number">
/// <item>The client connection's thread admits it, and runs a round of the <see cref="ReplicaLoop"/>, which sends it to the followers.
/// During an earlier write, it only queues it, for the round that follows that write.</item>
/// <item>On each follower, the peer connection's thread runs a round, which appends it.</item>
/// <item>On every node, the <see cref="StorageThread"/> writes and syncs it, and runs a round. A follower's round sends its response.</item>
/// <item>On the leader, a follower's response or its own sync commits it. That thread then runs the <see cref="Applier"/>, which
/// responds to the client. Large batches, and responses that need more work, move to the thread pool.</item>
/// </list>
/// </summary>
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
        Loop = new ReplicaLoop(TimeSpan.FromMilliseconds(ReplicationServices.TickMs), FlushOutput, Applier.RunQueued, onFatal);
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

    public void OnEvent(RaftEvent happened) => _roles.Write(happened);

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

    /// <summary>Writes the queued entries. Those that are not applied yet are applied at the next start.</summary>
    public async ValueTask DisposeAsync()
    {
        await Loop.DisposeAsync();
        await _network.DisposeAsync();
        Storage.Dispose();
        await Applier.DisposeAsync();
        _checkpointer.Dispose();
    }

    /// <summary>Sends before it writes, so that the followers' syncs overlap with this node's.</summary>
    private void FlushOutput()
    {
        _network.Flush();
        Storage.Wake();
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

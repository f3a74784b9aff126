using System.Threading.Channels;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Host;

/// <summary>What the replica decides, carried out by the daemon's threads and sockets.</summary>
internal sealed class NodeOutput(
    LogStore store,
    SnapshotSource snapshots,
    Applier applier,
    PeerNetwork network,
    RoleLog roles,
    ILogger logger,
    Action<Exception> onFatal) : IReplicaOutput
{
    private StorageThread? _storage;
    private ReplicaLoop? _loop;

    public LogIndex AppliedIndex => applier.AppliedIndex;

    /// <summary>Closes the circle: the loop needs this output, and what it starts reports back to the loop.</summary>
    public void Attach(ReplicaLoop loop, StorageThread storage)
    {
        _loop = loop;
        _storage = storage;
    }

    public void Persist(PersistBatch batch)
    {
        // The core's own limits keep less under way than the queue takes, unless the thread has stopped; then the failure is
        // reported already.
        if (!_storage!.TryEnqueue(batch))
        {
            onFatal(new StorageException($"the storage queue rejected write {batch.Sequence}"));
        }
    }

    public void Send(NodeId to, RaftMessage message) => network.Send(to, message);

    public void Reconnect(NodeId peer) => network.DiscardBacklog(peer);

    public void Load(LoadRequest request) => _ = Task.Run(() => LoadAsync(request));

    public void Apply(ApplyJob job)
    {
        // What is applied is committed; the store itself watches that no such entry is ever removed.
        store.RaiseFloor(job.To);
        applier.Enqueue(job);
    }

    public void LoadSnapshot(SnapshotLoad request) => _ = Task.Run(() => LoadSnapshotAsync(request));

    public void Install(InstallJob job) => applier.Enqueue(job);

    public void MembersChanged(Membership membership)
    {
        roles.WriteMembers(membership);
        network.Update(membership);
    }

    private Task LoadSnapshotAsync(SnapshotLoad request) => ReportAsync(
        () => _loop!.BringAsync(new ReplicaEvent.SnapshotLoaded(request.Peer, ReadSnapshot(request))));

    private SnapshotPiece? ReadSnapshot(SnapshotLoad request)
    {
        try
        {
            return snapshots.Read(request.SnapshotId, request.Offset, request.BytesMax, request.StateIndexMin);
        }
        catch (Exception exception) when (exception is BrokerStoreException or IOException)
        {
            // The follower waits; the leader itself needs no copy of its state.
            logger.LogError("cannot create a snapshot for {Peer}: {Reason}", request.Peer, exception.Message);
            return null;
        }
    }

    private Task LoadAsync(LoadRequest request) => ReportAsync(async () =>
    {
        IReadOnlyList<LogEntry>? entries = store.TryLoad(request);
        if (entries is null)
        {
            await Task.Delay(LogStore.ReloadMs);
        }

        await _loop!.BringAsync(new ReplicaEvent.Loaded(request.Peer, entries ?? []));
    });

    private async Task ReportAsync(Func<ValueTask> report)
    {
        try
        {
            await report();
        }
        catch (Exception exception) when (exception is ObjectDisposedException or ChannelClosedException)
        {
            // The node stops; nobody waits for the entries any more.
        }
        catch (Exception exception) when (exception is StorageException or IOException or InvariantException)
        {
            onFatal(exception);
        }
    }
}

/// <summary>
/// Puts a snapshot that was received whole into the broker. Called by the applying thread, between two entries.
/// </summary>
internal sealed class SnapshotInstaller(
    LogStore log, MessageBroker broker, Action<bool> onDiskFull, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan FullDiskPause = TimeSpan.FromSeconds(1);

    /// <summary>Installs it and removes it.</summary>
    /// <exception cref="OperationCanceledException">The node stops; it is installed at the next start.</exception>
    /// <exception cref="InvalidSnapshotException">It cannot be used; it is removed, so that the next start asks for
    /// another.</exception>
    public void Install(InstallJob job)
    {
        for (bool wasFull = false; ; wasFull = true)
        {
            try
            {
                Read(job);
                log.DropReceivedSnapshot(job.SnapshotId);
                if (wasFull)
                {
                    onDiskFull(false);
                }

                return;
            }
            catch (InvalidSnapshotException)
            {
                log.DropReceivedSnapshot(job.SnapshotId);
                throw;
            }
            catch (BrokerStoreFullException exception)
            {
                if (!wasFull)
                {
                    logger.LogError("not enough disk space to install the snapshot: {Reason}; retrying", exception.Message);
                    onDiskFull(true);
                }

                stopping.WaitHandle.WaitOne(FullDiskPause);
                stopping.ThrowIfCancellationRequested();
            }
        }
    }

    private void Read(InstallJob job)
    {
        using Stream? snapshot = log.OpenReceivedSnapshot(job.SnapshotId);
        Invariant.Require(snapshot is not null, "the snapshot to install is missing");
        broker.Install(snapshot!, stopping);
        logger.LogInformation(
            "SNAPSHOT -> installed the snapshot at entry {Index}, {Bytes} bytes", job.StateIndex, snapshot!.Length);
    }
}

/// <summary>Lets the broker read messages from the log and the archive.</summary>
internal sealed class StoreLogReader(LogStore store, ArchiveStore archive) : ILogReader
{
    public LogIndex PreviousIndex => store.PreviousIndex;

    public ArchiveView Archive => archive.View;

    public SelectedEntries? Read(LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]>? allocate = null)
    {
        store.NoteReader();
        try
        {
            return store.Read(from, to, tags, bytesMax, allocate);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            // The node keeps serving while it repairs the record, as it does for an archive block.
            throw new ArchiveCorruptException(exception.Message, exception);
        }
    }
}

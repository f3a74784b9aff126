using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Host;

/// <summary>The open files of a node, and the state that it starts from. The daemon and the simulator share it.</summary>
internal sealed class NodeData : IDisposable
{
    /// <summary>Opens a node's folder, or sets up a new one.</summary>
    /// <exception cref="StorageException">The folder belongs to another node, or needs a <see cref="FolderRecovery"/>.</exception>
    public NodeData(
        IDisk disk,
        LogStoreOptions options,
        Func<LogStore, IBrokerStore> openState,
        Random random,
        ILogger logger,
        int digestRowsPerSlice = Node.Broker.StateMachine.StateDigest.RowsPerSlice,
        JobBounds? jobBounds = null)
    {
        if (ConflictMark.Read(disk) is { } conflict)
        {
            throw conflict.ToException(disk);
        }

        Options = options with { RepairsFromPeers = true };
        Log = LogStore.Open(disk, Options);
        try
        {
            Archive = ArchiveStore.Open(disk, options.Space, Log.PreviousIndex, Log.Recovered.Disk);
            Store = openState(Log);
            var reader = new StoreLogReader(Log, Archive);
            Snapshots = new SnapshotSource(reader, Store, () => (ulong)random.NextInt64());
            LogIndex restoredTo = RestoredMark.Read(disk);
            Broker = new MessageBroker(Store, reader, jobBounds)
            {
                RestoredTo = restoredTo,
                Origin = Log.Origin,
                DigestRowsPerSlice = digestRowsPerSlice,
            };
            Checkpoint = new StateCheckpoint(disk);
            if (Checkpoint.TryRestore(Broker, Log))
            {
                logger.LogWarning("restored the state store from the checkpoint at entry {Index}", Broker.AppliedIndex);
            }

            FlushIfLogIsTrimmed();
            State = Recovery.TakeState(Log, Broker, restoredTo);
            Uncertain = UncertainEnd.Read(disk);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public LogStoreOptions Options { get; }

    public NodeId Self => new(Options.NodeId.Value, Log.Recovered.Disk);

    public LogStore Log { get; }

    public ArchiveStore Archive { get; }

    public IBrokerStore Store { get; }

    public SnapshotSource Snapshots { get; }

    public MessageBroker Broker { get; }

    public StateCheckpoint Checkpoint { get; }

    public PersistentState State { get; }

    /// <summary>See <see cref="UncertainEnd"/>.</summary>
    public LogEnd Uncertain { get; }

    public void Dispose()
    {
        using (Log)
        using (Archive)
        using (Store)
        {
            Snapshots?.Dispose();
        }
    }

    /// <summary>
    /// A repair can move the start of the log past the last flush. The node then counts as a copy of a state that a power loss would
    /// take from it, and that its log cannot rebuild.
    /// </summary>
    private void FlushIfLogIsTrimmed()
    {
        try
        {
            if (Log.PreviousIndex > LogIndex.Zero)
            {
                Store.Flush();
            }
        }
        catch (BrokerStoreFullException)
        {
            // A node must start on a full disk. If it then loses the state, it fetches it from a peer.
        }
    }
}

using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Host;

/// <summary>The open files of a node, and the state that it starts from. The daemon and the simulator share it.</summary>
internal sealed class NodeData<TStore> : IDisposable
    where TStore : IBrokerStore
{
    /// <summary>Opens a node's folder, or sets up a new one.</summary>
    /// <exception cref="StorageException">The folder belongs to another node, or needs a <see cref="FolderRecovery"/>.</exception>
    public NodeData(
        IDisk disk,
        LogStoreOptions options,
        Func<LogStore, TStore> openState,
        ILogger logger,
        int digestRowsPerSlice = Node.Broker.StateMachine.StateDigest.RowsPerSlice)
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
            Reader = new StoreLogReader(Log, Archive);
            LogIndex restoredTo = RestoredMark.Read(disk);
            Broker = new MessageBroker(Store, Reader) { RestoredTo = restoredTo, Origin = Log.Origin, DigestRowsPerSlice = digestRowsPerSlice };
            Checkpoint = new StateCheckpoint(disk);
            if (Checkpoint.TryRestore(Broker, Log))
            {
                logger.LogWarning("restored the state store from the checkpoint at entry {Index}", Broker.AppliedIndex);
            }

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

    public LogStore Log { get; }

    public ArchiveStore Archive { get; }

    public TStore Store { get; }

    public StoreLogReader Reader { get; }

    public MessageBroker Broker { get; }

    public StateCheckpoint Checkpoint { get; }

    public PersistentState State { get; }

    /// <summary>See <see cref="UncertainEnd"/>.</summary>
    public LogEnd Uncertain { get; }

    public void Dispose()
    {
        using (Log)
        using (Archive)
        {
            Store?.Dispose();
        }
    }
}

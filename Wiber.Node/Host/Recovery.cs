using Wiber.Client.Configuration;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Clock;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>What a node takes over from its folder when it starts.</summary>
internal static class Recovery
{
    /// <summary>How a node's log is opened.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="node">The node.</param>
    /// <param name="newDisk">The number that its folder gets if it is made now.</param>
    public static LogStoreOptions LogOptionsOf(ClusterConfig cluster, NodeConfig node, ulong newDisk) => new()
    {
        ClusterName = cluster.Name,
        NodeId = new NodeId(node.Id),
        NewDisk = newDisk,
        Group = PeerProtocol.Group,
        SegmentBytes = cluster.Log.SegmentBytes,
        StartsSegment = Reclaim.IsIn,
        ReadApplied = () => SqliteFileCheck.ReadApplied(
            Path.Combine(node.DataDirectory, StorageLayout.Broker), new BrokerStoreIdentity(cluster.Name, node.Id)),
    };

    /// <summary>
    /// The state to start from. A crash between taking a snapshot over and removing it leaves it behind, and members that a
    /// restored log names are those of another cluster.
    /// </summary>
    public static PersistentState TakeState(LogStore log, MessageBroker broker, LogIndex restoredTo)
    {
        PersistentState state = log.Recovered.State;
        if (broker.AppliedIndex < log.PreviousIndex
            && state is { Snapshot: null, Memberships: [.., { Membership.Members: [var only] }] }
            && only.Id.Disk == log.Recovered.Disk)
        {
            throw new StorageException(
                $"{StorageLayout.Broker} and {StorageLayout.Checkpoint} are corrupt or missing, the log starts at entry "
                + $"{log.PreviousIndex.Next}, and no other node has the state; keep the data folder, and restore a backup");
        }

        if (restoredTo > LogIndex.Zero && state.Last.Index == restoredTo)
        {
            return state with { Memberships = [], RestoredTo = restoredTo };
        }

        if (state.Snapshot is { IsWhole: true } whole && whole.StateIndex <= broker.AppliedIndex)
        {
            log.DropReceivedSnapshot(whole.SnapshotId);
            return state with { Snapshot = null };
        }

        return state;
    }

    /// <summary>
    /// A clock that is ahead of everything in the log; hybrid times grow from entry to entry, so the last one says it all.
    /// </summary>
    public static HybridClock CreateClock(
        LogStore log, Func<ClockReading> physical, Func<ElapsedTime> elapsed, Func<bool>? isConfirmed = null)
    {
        var clock = new HybridClock(physical, elapsed, isConfirmed);
        clock.Observe(log.Recovered.LatestHybridTime);
        return clock;
    }
}

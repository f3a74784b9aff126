using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;

namespace Wiber.Simulation.Cluster;

// Copies of the data folder, as in the snapshot of a virtual machine.
internal sealed partial class SimulatedNode
{
    private FolderCopy? _copy;

    public bool HasCopy => _copy?.Id == Id;

    /// <summary>The time since the last blind vote of any node; null if there was none.</summary>
    public long? SinceBlindVoteUs => _world.Events.NowUs - _checker.Blind.VotedUs;

    /// <summary>The next start takes a new copy.</summary>
    public void DropCopy() => _copy = null;

    /// <summary>The node was reverted, and a leader may still demote it.</summary>
    public bool IsReverted { get; set; }

    /// <summary>Replaces the data folder with its copy. The node must be down.</summary>
    public void Revert()
    {
        Check.That(!IsUp && HasCopy, $"{Name} is up, or has no copy");
        bool isFull = _disk.CapacityBytes == 0;
        _copy!.Disk.IsLocked = _disk.IsLocked;
        (_, _disk, _brokerStore, Record, _archiveRecord) = _copy;
        _copy = null;
        SetDiskFull(isFull);
        IsReverted = true;
        _checker.Reverted(Id, Record);
        _world.Trace.Line(Name, $"is reverted to a copy whose log ends with {Record.LastIndex}");
    }

    /// <summary>Runs right after recovery, when no write is in flight.</summary>
    private void TakeCopy()
    {
        if ((_world.Plan.RevertInterval > 0 || _world.IsHealed) && !HasCopy && IsWhole && !_isDamaged && !IsReverted
            && !Record.AwaitsState && Record.LastIndex > LogIndex.Zero)
        {
            _copy = new FolderCopy(Id, _disk.Copy(), _brokerStore.Copy(), Record.Copy(), _archiveRecord.Copy());
        }
    }

    private sealed record FolderCopy(NodeId Id, SimulatedDisk Disk, MemoryBrokerStore State, DurableRecord Log, ArchiveRecord Archive);
}

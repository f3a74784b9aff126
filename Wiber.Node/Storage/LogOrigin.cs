using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// Where this node's cluster begins in the log. After a restore, the earlier entries are those of the backup's cluster, and only the
/// first node has a <see cref="RestoredMark"/>. One thread writes, and any thread reads.
/// </summary>
internal sealed class LogOrigin
{
    private readonly ulong _diskNumber;
    private ulong _restoredTo;
    private volatile bool _hasJoined;

    public LogOrigin(ulong diskNumber, PersistentState state)
    {
        _diskNumber = diskNumber;
        foreach (PlacedMembership placed in state.Memberships)
        {
            Note(placed, startsTerm: state.Terms.Any(start => start.FirstIndex == placed.Index && start.Term > state.Previous.Term));
        }
    }

    /// <summary>The entry before the last bootstrap in the log; 0 if there is none.</summary>
    public LogIndex RestoredTo => new(Volatile.Read(ref _restoredTo));

    /// <summary>Whether the log has listed this node. Until then, the bootstrap of its cluster may be yet to come.</summary>
    public bool HasJoined => _hasJoined;

    /// <summary>Only a bootstrap starts a term with a membership. Every other leader first commits a no-op.</summary>
    public void Note(PlacedMembership placed, bool startsTerm)
    {
        if (startsTerm)
        {
            Volatile.Write(ref _restoredTo, placed.Index.Previous.Value);
        }

        _hasJoined |= placed.Membership.Members.Any(member => member.Id.Disk == _diskNumber);
    }
}

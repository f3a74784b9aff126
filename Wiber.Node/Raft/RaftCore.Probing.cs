namespace Wiber.Node.Raft;

public sealed partial class RaftCore
{
    /// <summary>
    /// Appends a no-op, whose commit shows that the disks of a majority work. It ignores the limit on uncommitted bytes, which a
    /// leader with a hanging disk soon reaches.
    /// </summary>
    internal LogIndex AppendDiskProbe()
    {
        Invariant.Require(Role == Role.Leader && !IsTransferring);
        return AppendProposal(CreateProposal(EntryKind.NoOp, []));
    }
}

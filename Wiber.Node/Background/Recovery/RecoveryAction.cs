using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>A decision of the <see cref="RecoveryRule"/>.</summary>
internal abstract record RecoveryAction
{
    /// <summary>Open the files, and join the cluster.</summary>
    public sealed record Serve : RecoveryAction;

    /// <summary>Change nothing, and decide again later.</summary>
    /// <param name="Reason">The data at stake and the remedy, without paths or topic names.</param>
    /// <param name="Loss">The entry after which an operator can accept a loss; null if that is not possible.</param>
    public sealed record Wait(string Reason, LogIndex? Loss = null) : RecoveryAction;

    /// <summary>Write intact copies of the entries into the gap.</summary>
    public sealed record Patch(LogGap Gap, IReadOnlyList<LogEntry> Entries) : RecoveryAction;

    /// <summary>Start the log after a committed entry. The node then fetches the earlier messages from the other archives.</summary>
    public sealed record Rebase(LogReset Start) : RecoveryAction;

    /// <summary>Remove the gap and all later entries, and vote only for logs that reach an end.</summary>
    public sealed record Cut(LogGap Gap, LogEnd Required) : RecoveryAction;

    /// <summary>Set a file aside. The node then fetches what it needs again.</summary>
    public sealed record SetAside(string Path) : RecoveryAction;

    /// <summary>Write a new manifest for the archive's files, which omit only messages that are dead at an entry.</summary>
    public sealed record Relist(LogIndex OmittedAt) : RecoveryAction;

    /// <summary>Write the identity again, with the disk number of the commit mark.</summary>
    public sealed record RestoreIdentity : RecoveryAction;

    /// <summary>Write a vote that is at least as strict as the lost one.</summary>
    public sealed record RestoreVote(HardState State) : RecoveryAction;

    /// <summary>Fetch the state from a node that cannot send it as a leader.</summary>
    public sealed record FetchState(NodeId Source) : RecoveryAction;

    /// <summary>Set all data aside, and rejoin like a node with a lost disk.</summary>
    public sealed record Rebuild : RecoveryAction;

    /// <summary>Exit, and leave the files in place, because waiting cannot help.</summary>
    public sealed record Stop(string Obstacle) : RecoveryAction;
}

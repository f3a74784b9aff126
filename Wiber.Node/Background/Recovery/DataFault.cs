using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>The first thing that is wrong with a node's data.</summary>
/// <param name="Cause">For the node's log. It can contain paths and topic names.</param>
internal abstract record DataFault(string Cause)
{
    /// <summary>Whether a read has failed, so that the data may be intact.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>Log entries are corrupt or missing.</summary>
    /// <param name="Gap">The entries.</param>
    /// <param name="Committed">The node's own entries are known to be committed up to here.</param>
    public sealed record Entries(LogGap Gap, LogIndex Committed) : DataFault(Gap.Cause);

    /// <summary>The link or the membership at the entry before the log is lost, or the whole log is.</summary>
    public sealed record LogStart(LogIndex Previous, LogLink? Link, string Cause) : DataFault(Cause)
    {
        /// <summary>The entry of the lost membership; 0 if that is lost too.</summary>
        public LogIndex MembershipIndex { get; init; }
    }

    /// <summary>The list of the archive's files is lost.</summary>
    public sealed record Manifest(string Cause) : DataFault(Cause);

    /// <summary>A file that the node can do without is corrupt, such as a snapshot that the leader can send again.</summary>
    public sealed record Dispensable(string Path, string Cause) : DataFault(Cause);

    /// <summary>The identity file is corrupt or missing.</summary>
    public sealed record Identity(string Cause) : Unusable(Cause);

    /// <summary>The vote file is corrupt, missing or older than the log.</summary>
    public sealed record Vote(string Cause) : Unusable(Cause);

    /// <summary>The node must not vote: the identity or the vote is lost, the state has diverged, or the files do not belong together.</summary>
    public record Unusable(string Cause) : DataFault(Cause);

    /// <summary>The node and the leader have committed different entries.</summary>
    public sealed record Conflict(ConflictMark Mark, string Cause) : DataFault(Cause);
}

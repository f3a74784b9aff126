using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Archiving;

/// <summary>
/// Selects the live messages of a range of the log, in the order of an archive file: by partition, then by index. It names no file,
/// so any node can serve it, and a copy can continue on another node or after the files were rewritten.
/// </summary>
/// <param name="After">The range starts after this entry.</param>
/// <param name="Through">The last entry of the range.</param>
internal sealed record CopyRequest(LogIndex After, LogIndex Through)
{
    /// <summary>Where to start. Default: at the first partition.</summary>
    public CopyPosition From { get; init; }

    /// <summary>The last partition to include. Default: all.</summary>
    public ArchivedPartition Last { get; init; } = ArchivedPartition.Last;

    /// <summary>Only a node that has applied this entry may serve the request. Others could return reclaimed messages.</summary>
    public LogIndex AppliedMin { get; init; }

    /// <summary>Whether the request includes a partition.</summary>
    public bool Includes(ArchivedPartition partition) => partition.Order >= From.Partition.Order && partition.Order <= Last.Order;
}

/// <summary>A position in a copy: earlier partitions are complete, and so is this one up to an entry.</summary>
internal readonly record struct CopyPosition(ArchivedPartition Partition, LogIndex After);

/// <summary>The result of a <see cref="CopyRequest"/>.</summary>
/// <param name="Rest">Where to continue; null if the copy is complete.</param>
/// <param name="Failure">Why this node cannot continue there; null if only the size limit was reached.</param>
internal readonly record struct CopyResult(CopyPosition? Rest, string? Failure);

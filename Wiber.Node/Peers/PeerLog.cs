using Wiber.Node.Raft;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Peers;

/// <summary>The body of <c>POST /raft/v1/log</c>.</summary>
/// <param name="At">The entry whose <see cref="PeerLog.Base"/> is wanted.</param>
/// <param name="Checksum">If it is set, the response includes that entry and its predecessors, provided that the checksum matches.</param>
/// <param name="After">Only the predecessors after this entry are wanted.</param>
internal readonly record struct PeerLogRequest(LogIndex At, uint? Checksum = null, LogIndex After = default)
{
    /// <summary>Requests <see cref="PeerLog.Messages"/>.</summary>
    public MessageSearch? Messages { get; init; }

    /// <summary>Requests a chunk of a <see cref="PeerLog.State"/> that has applied at least <see cref="After"/>.</summary>
    public (ulong SnapshotId, long Offset)? State { get; init; }

    /// <summary>Whether the response can be large.</summary>
    public bool IsTransfer => Checksum is not null || Messages is not null || State is not null;
}

/// <summary>A node's account of its log. It also responds while it recovers, and without a leader.</summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Id">The node. The disk is 0 if its identity is lost.</param>
/// <param name="Members">The newest membership that it knows.</param>
internal sealed record PeerLog(string Cluster, NodeId Id, PlacedMembership Members)
{
    public PeerTraits Traits { get; init; }

    public Term Term { get; init; }

    /// <summary>The end of its log. On a node that recovers, it is the last entry before the first gap.</summary>
    public LogEnd End { get; init; }

    /// <summary>If it is past <see cref="End"/>, the node has synced entries up to here, and lost some.</summary>
    public LogEnd Synced { get; init; }

    /// <summary>If it is past <see cref="End"/>, the node may have acknowledged entries up to here.</summary>
    public LogEnd Possible { get; init; }

    /// <summary>An entry that is known to be committed. The term is 0 if it is unknown.</summary>
    public LogEnd Committed { get; init; }

    /// <summary>The entry before its log; null if that is lost.</summary>
    public LogReset? Start { get; init; }

    /// <summary>The requested entry; null if the node cannot read it.</summary>
    public LogReset? Base { get; init; }

    /// <summary>The requested entries, newest first.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <summary>The requested messages; null if no more files can have them.</summary>
    public FoundMessages? Messages { get; init; }

    /// <summary>The requested chunk of a snapshot; null if the node cannot supply its state.</summary>
    public SnapshotPiece? State { get; init; }

    /// <summary>Whether the node has entries in doubt, but no record that it has synced any of them.</summary>
    public bool IsOnlyTorn => Possible > End && Synced <= End && Committed.Index <= End.Index;

    public bool Is(PeerTraits traits) => (Traits & traits) == traits;

    /// <summary>Whether the membership has a node. One whose identity is lost is recognized by its name.</summary>
    public bool Lists(NodeId id) => Members.Membership.FindName(id.Value) is { } member && (id.Disk == 0 || member.Id == id);

    /// <summary>A restored or recreated cluster has the same names, but other disks, and its log proves nothing about this one.</summary>
    public bool SharesClusterWith(PeerLog other) => Lists(other.Id) || other.Lists(Id);
}

/// <summary>The properties of a node that a recovery depends on.</summary>
[Flags]
internal enum PeerTraits
{
    None = 0,
    Leader = 1,

    /// <summary>Its own membership lets it campaign.</summary>
    Electable = 2,

    /// <summary>It has its state and all archived messages, and knows of no corruption.</summary>
    Complete = 4,

    /// <summary>It has a leader, can write, and a majority has confirmed its state.</summary>
    Healthy = 8,

    /// <summary>Its files are closed, so it does not vote.</summary>
    Recovering = 32,

    /// <summary>Its state machine can continue only from a snapshot.</summary>
    AwaitsState = 64,
}

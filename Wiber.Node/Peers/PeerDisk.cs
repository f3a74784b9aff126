namespace Wiber.Node.Peers;

/// <summary>The response to <c>GET /raft/v1/disk</c>: how much more of the log a node can store.</summary>
internal sealed record PeerDisk
{
    /// <summary>The node's name.</summary>
    public required string Node { get; init; }

    /// <summary>
    /// The bytes of all entries that the node has applied, including removed ones. This position is the same on every node, so
    /// the report stays valid while more entries are appended.
    /// </summary>
    public long LogBytes { get; init; }

    /// <summary>The last entry that the node has applied.</summary>
    public ulong AppliedIndex { get; init; }

    /// <summary>The free space of its disk, including the reserve.</summary>
    public long FreeBytes { get; init; }

    /// <summary>The reserve of all nodes on the disk; 0 if it is turned off or the disk cannot be measured.</summary>
    public long ReserveBytes { get; init; }

    /// <summary>The node's share of <see cref="ReserveBytes"/>.</summary>
    public long ReserveBytesPerNode { get; init; }

    /// <summary>The bytes by which the node lets its log grow; negative inside the reserve.</summary>
    public long HeadroomBytes { get; init; }

    /// <summary>Whether the reserve is near.</summary>
    public bool IsLow { get; init; }

    /// <summary>Whether the reserve is gone, or a write is waiting for space.</summary>
    public bool IsExhausted { get; init; }

    /// <summary>Whether the node's state has an archive, from which a voter that falls behind can catch up.</summary>
    public bool CanFallBehind { get; init; }

    /// <summary>The space that the node's readable messages take; null if it is unknown.</summary>
    public long? LiveBytes { get; init; }

    /// <summary>Whether a part of the node's archive is missing or known to be corrupt, or its state is in doubt.</summary>
    public bool IsArchiveIncomplete { get; init; }

    /// <summary>Whether the node does not count as margin, even if it replicates.</summary>
    public bool IsUnreliable { get; init; }
}

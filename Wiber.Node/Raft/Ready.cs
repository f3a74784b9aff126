namespace Wiber.Node.Raft;

/// <summary>
/// What the core wants done after a round of input. Messages whose <see cref="Outgoing.AfterSequence"/> is not durable yet must
/// be held back; the rest may leave
/// at once, so a leader's disk and its followers' disks work at the same time.
/// </summary>
public sealed class Ready
{
    /// <summary>
    /// Number of this round's write, or 0 when nothing has to be written. Report it with <see cref="RaftCore.Persisted"/>.
    /// </summary>
    public required ulong PersistSequence { get; init; }

    /// <summary>The new term and vote, if they changed.</summary>
    public HardState? HardState { get; init; }

    /// <summary>Pieces of a snapshot to be written, before the log is touched.</summary>
    public required IReadOnlyList<SnapshotChunk> Chunks { get; init; }

    /// <summary>The log is to be emptied and to begin anew here; <see cref="Entries"/> follow it.</summary>
    public LogReset? Reset { get; init; }

    /// <summary>Entries from here on are to be removed before the new ones are written.</summary>
    public LogIndex? TruncateFrom { get; init; }

    public required IReadOnlyList<LogEntry> Entries { get; init; }

    public required IReadOnlyList<Outgoing> Messages { get; init; }

    public required IReadOnlyList<LoadRequest> Loads { get; init; }

    public required IReadOnlyList<SnapshotLoad> SnapshotLoads { get; init; }

    /// <summary>The peers whose connections are to be replaced, which discards the messages in flight.</summary>
    public required IReadOnlyList<NodeId> Reconnects { get; init; }

    /// <summary>The membership that is in force from now on, if it changed.</summary>
    public Membership? Membership { get; init; }

    public required IReadOnlyList<ConfirmedRead> Reads { get; init; }

    public required IReadOnlyList<RoleChange> RoleChanges { get; init; }

    /// <summary>The steps of this round that people may ask about, still without a time.</summary>
    public required IReadOnlyList<RaftEvent> Events { get; init; }

    /// <summary>Entries up to here are committed and on this node's disk: they may be applied.</summary>
    public required LogIndex ApplicableIndex { get; init; }
}

/// <summary>A message to a peer and what must be on this node's disk before it may leave.</summary>
/// <param name="To">The receiver.</param>
/// <param name="Message">The message.</param>
/// <param name="AfterSequence">The persist sequence that must be durable first; 0 for none.</param>
public readonly record struct Outgoing(NodeId To, RaftMessage Message, ulong AfterSequence);

/// <summary>
/// A linearizable read that may be answered once <paramref name="Index"/> is applied; no index means it could not be confirmed
/// and must be asked again.
/// </summary>
public readonly record struct ConfirmedRead(ulong RequestId, LogIndex? Index);

/// <summary>
/// Entries that a follower needs and that are no longer in memory: read them and give them to <see
/// cref="RaftCore.EntriesLoaded"/>. A follower that reads its own log specifies itself as the peer.
/// </summary>
public readonly record struct LoadRequest(NodeId Peer, LogIndex From, LogIndex To, int BytesMax);

/// <summary>
/// The whole log is to be replaced by one that begins behind a committed entry, because the entries before it are gone.
/// </summary>
/// <param name="Link">The entry in front of the new log.</param>
/// <param name="Membership">The membership in force there.</param>
public sealed record LogReset(LogLink Link, PlacedMembership Membership)
{
    /// <summary>The known terms of the entries up to <see cref="Link"/>. Only a snapshot's first chunk carries them.</summary>
    internal TermHistory Terms { get; init; } = TermHistory.Empty;
}

/// <summary>A piece of a snapshot that comes from the leader, to be written to this node's disk.</summary>
/// <param name="SnapshotId">Which snapshot: pieces of different ones never fit together.</param>
/// <param name="StateIndex">The snapshot is the state machine after this entry.</param>
/// <param name="StateTerm">The term of that entry.</param>
/// <param name="TotalBytes">The size of the whole snapshot.</param>
/// <param name="Offset">Where this piece belongs; 0 begins a snapshot, whatever was received before.</param>
/// <param name="Data">Its bytes.</param>
public sealed record SnapshotChunk(
    ulong SnapshotId, LogIndex StateIndex, Term StateTerm, long TotalBytes, long Offset, ReadOnlyMemory<byte> Data);

/// <summary>
/// A piece of this node's snapshot is needed for a follower: read it and give it to <see cref="RaftCore.SnapshotLoaded"/>.
/// </summary>
/// <param name="Peer">The follower.</param>
/// <param name="SnapshotId">The snapshot whose next piece is wanted; 0, or one that is gone, begins with a new one.</param>
/// <param name="Offset">Where the piece begins.</param>
/// <param name="BytesMax">Its size at most.</param>
/// <param name="StateIndexMin">An older state is no use to the follower: if this snapshot is of one, a new one is wanted.</param>
public readonly record struct SnapshotLoad(NodeId Peer, ulong SnapshotId, long Offset, int BytesMax, LogIndex StateIndexMin);

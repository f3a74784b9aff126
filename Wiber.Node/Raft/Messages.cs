namespace Wiber.Node.Raft;

/// <summary>
/// A message between two nodes of a group. Which node sent it is known from the connection, not from the message.
/// </summary>
/// <param name="Term">The sender's term; for a pre-vote and its grant, the term that the candidate would use.</param>
public abstract record RaftMessage(Term Term);

/// <summary>Asks for a vote (Raft figure 2, RequestVote RPC).</summary>
/// <param name="Term">The candidate's term, or with <paramref name="IsPreVote"/> the one it would use.</param>
/// <param name="LastLogIndex">The candidate's last entry.</param>
/// <param name="LastLogTerm">The term of that entry.</param>
/// <param name="IsPreVote">Only asks whether the vote would be given; changes no state (thesis §9.6).</param>
/// <param name="IsLeaderTransfer">The leader itself asked for this election, so its lease does not count (thesis §3.10).</param>
public sealed record RequestVote(Term Term, LogIndex LastLogIndex, Term LastLogTerm, bool IsPreVote, bool IsLeaderTransfer)
    : RaftMessage(Term);

/// <summary>
/// The answer to <see cref="RequestVote"/>. A granted pre-vote carries the term that was asked about, every other answer the
/// voter's own.
/// </summary>
public sealed record RequestVoteReply(Term Term, bool IsGranted, bool IsPreVote) : RaftMessage(Term);

/// <summary>Replicates entries; without entries it is the heartbeat (Raft figure 2, AppendEntries RPC).</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="PreviousIndex">The entry in front of the new ones.</param>
/// <param name="PreviousTerm">The term of that entry.</param>
/// <param name="Entries">New entries, without a gap.</param>
/// <param name="CommitIndex">The leader's commit index.</param>
/// <param name="ReadRound">Echoed in the reply: proves to the leader that it still led when the round began (thesis
/// §6.4).</param>
public sealed record AppendEntries(
    Term Term,
    LogIndex PreviousIndex,
    Term PreviousTerm,
    IReadOnlyList<LogEntry> Entries,
    LogIndex CommitIndex,
    ulong ReadRound)
    : RaftMessage(Term);

/// <summary>The answer to <see cref="AppendEntries"/>.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="IsSuccess">The entry in front matched and all new entries are on the follower's disk.</param>
/// <param name="Index">On success the last entry known to match the leader's; on refusal the <c>PreviousIndex</c> that did not
/// match.</param>
/// <param name="HintIndex">On refusal, the last place where the logs may still agree.</param>
/// <param name="HintTerm">On refusal, the follower's term at the hint; together they let the leader skip whole terms (Raft
/// §5.3).</param>
/// <param name="ReadRound">The round of the request.</param>
/// <param name="NeedsState">The follower's log is fine, but its state machine lacks entries that are gone: it needs a
/// snapshot.</param>
public sealed record AppendEntriesReply(
    Term Term, bool IsSuccess, LogIndex Index, LogIndex HintIndex, Term HintTerm, ulong ReadRound, bool NeedsState)
    : RaftMessage(Term);

/// <summary>
/// A piece of the leader's state machine for a follower that needs entries which are gone (Raft §7; the pieces as in figure 13).
/// The follower takes over the state at <see cref="SnapshotChunk.StateIndex"/>, and the log from <see cref="LogReset.Link"/> on,
/// because the log is where the messages are: the entries between the two come as usual and are stored, but not applied again.
/// </summary>
public sealed record InstallSnapshot(Term Term, SnapshotChunk Chunk, LogReset Base) : RaftMessage(Term);

/// <summary>The answer to <see cref="InstallSnapshot"/>.</summary>
/// <param name="Term">The follower's term.</param>
/// <param name="SnapshotId">The snapshot that the answer is about.</param>
/// <param name="NextOffset">So much of it is on the follower's disk; it goes on from there.</param>
/// <param name="StateIndexMin">
/// Where the follower's log begins, if the snapshot is of an older state and no use therefore; else 0.
/// </param>
public sealed record InstallSnapshotReply(Term Term, ulong SnapshotId, long NextOffset, LogIndex StateIndexMin)
    : RaftMessage(Term);

/// <summary>A follower asks the leader from which index on a linearizable read may be answered (thesis §6.4).</summary>
public sealed record ReadIndex(Term Term, ulong RequestId) : RaftMessage(Term);

/// <summary>The answer to <see cref="ReadIndex"/>: the read may be answered once <paramref name="Index"/> is applied.</summary>
public sealed record ReadIndexReply(Term Term, ulong RequestId, LogIndex Index) : RaftMessage(Term);

/// <summary>The leader asks a follower whose log is complete to campaign at once (thesis §3.10).</summary>
public sealed record TimeoutNow(Term Term) : RaftMessage(Term);

/// <summary>
/// More bytes of the leader's next <see cref="AppendEntries"/> or <see cref="InstallSnapshot"/> have arrived. No node sends this
/// message: the receiving transport creates it from the header of an incomplete frame.
/// </summary>
internal sealed record Arriving(Term Term) : RaftMessage(Term);

/// <summary>
/// The reply to <see cref="Arriving"/>. It acknowledges no entry and confirms no read, because the bytes may have left the leader
/// long ago.
/// </summary>
/// <param name="Term">The follower's term.</param>
/// <param name="NeedsState">As in <see cref="AppendEntriesReply"/>.</param>
internal sealed record Receipt(Term Term, bool NeedsState) : RaftMessage(Term);

/// <summary>A heartbeat that may overtake the entries in flight, and therefore does not check the follower's log.</summary>
/// <param name="Term">The leader's term.</param>
/// <param name="CommitIndex">The last committed entry that the follower has acknowledged.</param>
/// <param name="ReadRound">As in <see cref="AppendEntries"/>.</param>
internal sealed record Heartbeat(Term Term, LogIndex CommitIndex, ulong ReadRound) : RaftMessage(Term);

/// <summary>The reply to <see cref="Heartbeat"/>.</summary>
internal sealed record HeartbeatReply(Term Term, ulong ReadRound) : RaftMessage(Term);

namespace Wiber.Node.Raft;

// The core's account of its steps and their reasons. Nothing here decides anything, and a follower that keeps up reports nothing.
public sealed partial class RaftCore
{
    private readonly List<RaftEvent> _events = [];

    private NodeId? _lastLeader;
    private Term _notedTerm;

    /// <summary>The reason why this node has had no leader since it last knew one.</summary>
    private string? _electionCause;

    /// <summary>
    /// Set by a new leader or a rejected request, until this follower has all committed entries. A follower that only trails a
    /// burst of writes does not count as catching up.
    /// </summary>
    private bool _mayLag;

    /// <summary><c>entries</c> or <c>snapshot</c> while this follower catches up. For status only.</summary>
    internal string? CatchUpSource { get; private set; }

    /// <summary>The election timer, or a leader's timer of check-quorum. For status only.</summary>
    internal (int Ticks, int TimeoutTicks) Timer =>
        Role == Role.Leader ? (_ticksWithoutQuorum + _ticksSinceQuorumCheck, QuorumCheckTicks) : (_ticksSinceHeard, _electionTimeoutTicks);

    /// <inheritdoc cref="RaftLog.LatestTerms"/>
    internal IReadOnlyList<TermStart> LatestTerms => _log.LatestTerms;

    private void NoteRole(string reason)
    {
        _roleChanges.Add(new RoleChange(Role, CurrentTerm, Leader, reason));
        bool wasLeader = _lastLeader == Self && _electionCause is null;
        (string kind, string text) = Role switch
        {
            Role.PreCandidate => (RaftEventKinds.PreCandidate, $"starts a pre-vote for term {CurrentTerm.Next}"),
            Role.Candidate => (RaftEventKinds.Candidate, $"requests votes in term {CurrentTerm}"),
            Role.Leader => (RaftEventKinds.Leader, $"leads in term {CurrentTerm}"),
            _ when wasLeader => (RaftEventKinds.Follower, Leader is null ? "steps down" : $"steps down and follows {Leader}"),
            _ when Leader is not null => (RaftEventKinds.Follower, $"follows {Leader} in term {CurrentTerm}"),
            _ when CurrentTerm > _notedTerm => (RaftEventKinds.Follower, $"adopts term {CurrentTerm}"),
            _ => (RaftEventKinds.Follower, $"has no leader in term {CurrentTerm}"),
        };
        _events.Add(CreateEvent(kind, _lastLeader, text, Role == Role.Leader ? $"{_electionCause}; {reason}" : reason));
        _electionCause = Leader is null ? _electionCause ?? reason : null;
        (_lastLeader, _notedTerm) = (Leader ?? _lastLeader, CurrentTerm);
        (_mayLag, CatchUpSource) = (true, null);
    }

    private void NoteVote(NodeId candidate, RequestVote request, string? refusal)
    {
        string logs = $"the log of {candidate} is up to date";
        _events.Add((refusal, request.IsPreVote) switch
        {
            (null, true) => CreateEvent(RaftEventKinds.PreVote, candidate, $"pre-votes for {candidate}", logs),
            (null, false) => CreateEvent(RaftEventKinds.Vote, candidate, $"votes for {candidate} in term {request.Term}", logs),
            ({ } reason, true) => CreateEvent(RaftEventKinds.Refusal, candidate, $"refuses {candidate} a pre-vote", reason),
            ({ } reason, false) => CreateEvent(RaftEventKinds.Refusal, candidate, $"refuses {candidate} its vote", reason),
        });
    }

    /// <summary>Call it before the entries from an index on are removed.</summary>
    private void NoteDiscard(LogIndex from)
    {
        Term first = _log.TermAt(from)!.Value;
        string terms = first == _log.LastTerm ? $"term {first}" : $"terms {first}-{_log.LastTerm}";
        RaftEvent discard = CreateEvent(
            RaftEventKinds.Discard,
            Leader,
            $"discards {DescribeRange(from, LastIndex)} of {terms}",
            $"uncommitted; conflict with {Leader?.Value ?? "the leader"}");
        _events.Add(discard with
        {
            FirstIndex = (long)from.Value,
            LastIndex = (long)LastIndex.Value,
            Entries = DiscardedEntries.Describe(_log, from),
        });
    }

    /// <summary>A follower that may lag has accepted a request, so its log matches the leader's up to the request's last entry.</summary>
    private void NoteCatchUp(AppendEntries request, LogIndex verified)
    {
        if (CatchUpSource != "entries" && !IsStateMissing && request.Entries is [var first, ..] && first.Index <= request.CommitIndex)
        {
            CatchUpSource = "entries";
            LogIndex last = LogIndex.Max(verified, request.CommitIndex);
            RaftEvent start = CreateEvent(
                RaftEventKinds.CatchUp, Leader, $"catches up on {DescribeRange(first.Index, last)}", $"its log is behind that of {Leader}");
            _events.Add(start with { FirstIndex = (long)first.Index.Value, LastIndex = (long)last.Value });
        }

        if (verified < request.CommitIndex || IsStateMissing)
        {
            return;
        }

        if (CatchUpSource is not null)
        {
            RaftEvent end = CreateEvent(
                RaftEventKinds.CaughtUp, Leader, $"has caught up to entry {verified}", $"it has all that {Leader} committed");
            _events.Add(end with { LastIndex = (long)verified.Value });
        }

        (_mayLag, CatchUpSource) = (false, null);
    }

    private void NoteSnapshot(SnapshotChunk chunk, bool hasLog)
    {
        if (CatchUpSource != "snapshot")
        {
            (_mayLag, CatchUpSource) = (true, "snapshot");
            string reason = hasLog ? "its state store lacks entries that it has deleted" : $"{Leader} has deleted the entries it needs";
            RaftEvent start = CreateEvent(RaftEventKinds.Snapshot, Leader, "catches up by a snapshot", reason);
            _events.Add(start with { LastIndex = (long)chunk.StateIndex.Value });
        }
    }

    private RaftEvent CreateEvent(string kind, NodeId? peer, string text, string reason) => new()
    {
        Node = Self.Value,
        Kind = kind,
        Term = (long)CurrentTerm.Value,
        Leader = Leader?.Value,
        Peer = peer?.Value,
        Text = text,
        Reason = reason,
    };

    private static string DescribeRange(LogIndex first, LogIndex last) => first == last ? $"entry {first}" : $"entries {first}-{last}";
}

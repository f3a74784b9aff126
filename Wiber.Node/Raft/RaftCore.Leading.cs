namespace Wiber.Node.Raft;

// The leader's side of replication: Raft §5.3 and §5.4.2, check-quorum (thesis §6.2).
public sealed partial class RaftCore
{
    private Progress[] _followers = [];
    private LogIndex _firstIndexOfTerm;
    private int _ticksSinceHeartbeat;
    private int _ticksSinceQuorumCheck;
    private int _ticksWithoutQuorum;
    private bool _isFirstPeriod;
    private long _uncommittedBytes;

    /// <summary>Counts how often the commit index advanced, and is halved at every tick, so it peaks at twice the rate.</summary>
    private int _recentCommits;
    private LogIndex _releasedIndex;

    /// <summary>On a leader, the bytes of the entries that it has appended and that cannot be applied yet.</summary>
    public long UncommittedBytes => _uncommittedBytes;

    private int QuorumCheckTicks => _options.QuorumCheckTicks ?? _options.ElectionTimeoutTicksMin;

    /// <summary>What the leader knows of its followers; empty elsewhere. For status only.</summary>
    public IEnumerable<FollowerStatus> Followers => _followers.Select(each =>
        new FollowerStatus(each.Id, each.Match, each.IsRecentlyActive, each.Transfer?.Offset, each.Transfer?.TotalBytes)
        {
            IsLagKnown = each.Match > LogIndex.Zero || each.IsReplicating || each.Transfer is not null,
        });

    /// <summary>Whether a proposal would be taken now.</summary>
    public ProposeResult CanPropose
    {
        get
        {
            if (Role != Role.Leader || _transferTarget is not null)
            {
                return ProposeResult.NotLeader;
            }

            return _uncommittedBytes >= _options.UncommittedBytesMax ? ProposeResult.Overloaded : ProposeResult.Accepted;
        }
    }

    /// <summary>
    /// Appends a proposal to the leader's log and gives it its place. It is sent with the next <see cref="TakeReady"/>, together
    /// with all others.
    /// </summary>
    public ProposeResult Propose(Proposal proposal, out LogIndex index)
    {
        ProposeResult result = CanPropose;
        index = result == ProposeResult.Accepted ? Propose([proposal]) : LogIndex.Zero;
        return result;
    }

    /// <summary>Appends proposals one behind the other. <see cref="CanPropose"/> must be asked first.</summary>
    /// <returns>The place of the first.</returns>
    public LogIndex Propose(ReadOnlySpan<Proposal> proposals)
    {
        Invariant.Require(CanPropose == ProposeResult.Accepted);
        LogIndex first = _log.LastIndex.Next;
        foreach (Proposal proposal in proposals)
        {
            AppendProposal(proposal);
        }

        return first;
    }

    /// <summary>Entries that <see cref="LoadRequest"/> asked for were read from disk.</summary>
    public void EntriesLoaded(NodeId peer, IReadOnlyList<LogEntry> entries)
    {
        if (peer == Self && entries is [var first])
        {
            TruncateDivergentSuffix(first);
            return;
        }

        Progress? follower = FindFollower(peer);
        if (follower is null)
        {
            return;
        }

        follower.IsLoading = false;
        if (entries.Count > 0
            && entries[0].Index == follower.Next
            && !IsBehindLog(follower)
            && follower.IsReplicating
            && _log.TermAt(entries[^1].Index) == entries[^1].Term)
        {
            SendAppend(follower, entries);
        }
    }

    /// <summary>Timed like every entry, so that whoever takes it over takes over the time of all before it.</summary>
    private Proposal CreateProposal(EntryKind kind, ReadOnlySpan<byte> body)
    {
        Proposal proposal = Proposal.Of(kind, body);
        proposal.Time = _options.Now();
        return proposal;
    }

    private void EndLeadership()
    {
        _followers = [];
        _transferTarget = null;
        _uncommittedBytes = 0;
        _recentCommits = 0;
        _transitTick = null;
        FailPendingReads();
    }

    /// <summary>
    /// Sends new entries to every follower that has capacity. Under light load, it also sends a new commit index immediately, so
    /// that the follower's readers need not wait for the next tick. Under heavy load, the next entries carry it soon enough.
    /// Pipelined entries share one such message.
    /// </summary>
    private void Replicate()
    {
        foreach (Progress follower in _followers)
        {
            SendEntries(follower);
            if (_recentCommits < 2 * _options.LightLoadCommitsPerTick
                && CommitIndex == _log.LastIndex
                && follower.IsReplicating
                && follower.CommitSent < LogIndex.Min(CommitIndex, follower.Next.Previous))
            {
                SendAppend(follower, []);
            }
        }
    }

    private LogIndex AppendProposal(Proposal proposal)
    {
        LogEntry entry = LogEntry.Seal(proposal, _log.LastIndex.Next, CurrentTerm, _options.Group, _log.LastChecksum);
        _uncommittedBytes += entry.Record.Length;
        AppendToLog(entry);
        return entry.Index;
    }

    private void TickLeader()
    {
        _leaderTick++;
        if (!TickTransit())
        {
            Resign("its entries reach the majority too slowly");
            return;
        }

        _recentCommits /= 2;
        TickTransfer();
        DemoteReverted();
        TickJoiners();
        TickSnapshots();
        if (++_ticksSinceQuorumCheck >= _options.ElectionTimeoutTicksMin)
        {
            _ticksSinceQuorumCheck = 0;
            _isFirstPeriod = false;
            bool hasQuorum = ReachedByMajority(1, follower => follower.IsActive ? 1UL : 0) == 1;
            Array.ForEach(_followers, follower => follower.EndPeriod());
            _ticksWithoutQuorum = hasQuorum ? 0 : _ticksWithoutQuorum + _options.ElectionTimeoutTicksMin;
            if (_ticksWithoutQuorum >= QuorumCheckTicks && !Has(RaftDefects.NoCheckQuorum))
            {
                Resign("no majority responds");
                return;
            }
        }

        if (++_ticksSinceHeartbeat >= _options.HeartbeatTicks)
        {
            SendHeartbeats();
            return;
        }

        // After a burst, the followers would otherwise learn of its last commit only with the next heartbeat.
        foreach (Progress follower in _followers)
        {
            if (follower.InflightCount == 0 && AwaitsCommit(follower))
            {
                SendAppend(follower, []);
            }
        }
    }

    private bool AwaitsCommit(Progress follower) =>
        follower.IsReplicating && follower.CommitSent < LogIndex.Min(CommitIndex, follower.Match);

    private int LeaderTicksUntilDue()
    {
        foreach (Progress follower in _followers)
        {
            if (AwaitsCommit(follower) || follower.Transfer is not null || follower.Role == MemberRole.Joiner || follower.AwaitsDemotion)
            {
                return 1;
            }
        }

        return IsTransferring || _leaderTick + _options.HeartbeatTicks - _transitTick >= _options.TransitTicksMax
            ? 1
            : Math.Min(_options.HeartbeatTicks - _ticksSinceHeartbeat, _options.ElectionTimeoutTicksMin - _ticksSinceQuorumCheck);
    }

    private void SendHeartbeats()
    {
        _ticksSinceHeartbeat = 0;
        foreach (Progress follower in _followers)
        {
            SendAppend(follower, []);
            SendOvertakingHeartbeat(follower);
        }
    }

    private void SendEntries(Progress follower)
    {
        if (follower.NeedsState || IsBehindLog(follower))
        {
            ContinueSnapshot(follower);
        }
        else
        {
            follower.Transfer = null;
        }

        if (!follower.IsReplicating)
        {
            if (!follower.IsProbeSent)
            {
                follower.IsProbeSent = true;
                SendAppend(follower, []);
            }

            return;
        }

        while (follower.Next <= _log.LastIndex && !IsBehindLog(follower) && !follower.IsLoading && IsWindowOpen(follower))
        {
            if (!_log.IsInTail(follower.Next))
            {
                follower.IsLoading = true;
                _loads.Add(new LoadRequest(follower.Id, follower.Next, _log.TailFirst.Previous, _options.AppendBytesMax));
                return;
            }

            SendAppend(follower, _log.TakeFromTail(follower.Next, _log.LastIndex, _options.AppendBytesMax));
        }
    }

    /// <summary>
    /// One large entry can fill the window, which leaves the link idle for a round trip. A lagging follower would also wait for a disk
    /// read, and so fall further behind a follower that shares the leader's link. Its oldest request therefore does not count.
    /// </summary>
    private bool IsWindowOpen(Progress follower) =>
        follower.InflightCount < _options.InflightMax
        && follower.InflightBytes - (_log.IsInTail(follower.Next) ? 0 : follower.OldestInflightBytes) < _options.InflightBytesMax;

    private void SendAppend(Progress follower, IReadOnlyList<LogEntry> entries)
    {
        // A follower that needs entries which are gone is asked about the one that the log begins with, to keep in touch.
        LogIndex previous = LogIndex.Max(follower.Next.Previous, _log.PreviousIndex);
        Term previousTerm = _log.TermAt(previous)
            ?? throw new InvariantException(
                $"internal error: cannot replicate to {follower.Id}: log entry {previous} has no known term");
        if (entries.Count > 0)
        {
            Invariant.Require(entries[0].Index == previous.Next, "the entries to send do not follow the previous index");
            follower.Sent(entries[^1].Index, LogEntry.MeasureBytes(entries));
        }

        follower.CommitSent = CommitIndex;
        Send(follower.Id, new AppendEntries(CurrentTerm, previous, previousTerm, entries, CommitIndex, _readRound));
    }

    private void OnAppendEntriesReply(NodeId from, AppendEntriesReply reply)
    {
        Progress? follower = FindFollower(from);
        if (Role != Role.Leader || follower is null || reply.ReadRound < follower.FirstRound)
        {
            return;
        }

        if (ProvesRevert(follower, reply))
        {
            OnReverted(follower);
            return;
        }

        NoteReached(follower);
        follower.NeedsState = reply.NeedsState;
        if (!Contradicts(reply, follower.Match))
        {
            AnswerReadRound(follower, reply.ReadRound);
        }

        if (reply.IsSuccess && reply.Index > _log.LastIndex)
        {
            // The follower has committed another history, which it recognizes when the next heartbeat presents the last entry.
            follower.Probe(_log.LastIndex.Next);
            follower.IsProbeSent = true;
        }
        else if (reply.IsSuccess)
        {
            if (follower.Matched(reply.Index))
            {
                NoteAcknowledged(follower);
                AdvanceCommit();
                ContinueTransfer(follower);
            }
        }
        else if (reply.Index > follower.Match && reply.Index < follower.Next)
        {
            Probe(follower, reply);
        }
    }

    private void Probe(Progress follower, AppendEntriesReply refusal)
    {
        // What the log no longer holds is committed. A follower without the last such entry gets it by a snapshot.
        bool isBehind = refusal.Index == _log.PreviousIndex || refusal.HintIndex < _log.PreviousIndex;

        // The follower's hint says how far its log may agree; ours says how far it can (Raft §5.3, "can back up by terms").
        follower.Probe(
            isBehind ? LogIndex.Min(refusal.HintIndex.Next, _log.PreviousIndex)
                : _log.FindAgreement(refusal.HintIndex, refusal.HintTerm).Index.Next);
    }

    private void AdvanceCommit()
    {
        var reached = new LogIndex(ReachedByMajority(_durableIndex.Value, follower => follower.Match.Value));
        if (reached <= CommitIndex
            || (_log.TermAt(reached) != CurrentTerm && !Has(RaftDefects.CommitsEarlierTerms)))
        {
            return;
        }

        CommitIndex = reached;
        _recentCommits++;
        _transitTick = null;
        NoteProgress();
        StartDeferredReads();
        ResignIfRemoved();
    }

    /// <summary>
    /// The highest value that a majority of the voters has reached; this node counts only if it is one of them.
    /// </summary>
    private ulong ReachedByMajority(ulong own, Func<Progress, ulong> reached)
    {
        Span<ulong> values = stackalloc ulong[Membership.MembersMax];
        int count = 0;
        if (IsVoter)
        {
            values[count++] = own;
        }

        foreach (Progress follower in _followers)
        {
            if (follower.IsVoter)
            {
                values[count++] = follower.AwaitsDemotion ? 0 : reached(follower);
            }
        }

        Invariant.Require(count == Membership.Voters.Count);
        return Quorum.Reached(values[..count]);
    }

    private Progress? FindFollower(NodeId id) => Array.Find(_followers, each => each.Id == id);

    /// <summary>
    /// Gives back the bytes of what is committed and on this disk. Committed alone is not enough: a leader whose own disk hangs
    /// must run into its limit,
    /// for it can answer nobody.
    /// </summary>
    private void ReleaseSettledBytes()
    {
        for (; _releasedIndex < ApplicableIndex; _releasedIndex = _releasedIndex.Next)
        {
            _uncommittedBytes -= _log.InTail(_releasedIndex.Next).Record.Length;
        }
    }
}

namespace Wiber.Node.Raft;

// Elections: Raft §5.2 and §5.4.1, pre-vote (thesis §9.6), leader stickiness (thesis §4.2.3).
public sealed partial class RaftCore
{
    // How often a follower that saw its leader go asks again before it falls back to election timeouts.
    private const int HurriedTriesMax = 4;

    // A set, not a count: an answer that arrives twice is one vote.
    private readonly HashSet<NodeId> _granted = [];
    private readonly HashSet<NodeId> _refused = [];

    private bool _isTransferCampaign;
    private int _hurriedTries;
    private int _hurriedTicks;

    /// <summary>Who asked last whether this node would vote for it, and was not answered because a leader was there.</summary>
    private (NodeId From, RequestVote Request)? _unanswered;

    /// <summary>Starts an election now instead of waiting for a timeout; for tests and for a node that is alone.</summary>
    public void Campaign()
    {
        if (Role != Role.Leader && MayCampaign)
        {
            StartPreVote("an election was requested");
        }
    }

    /// <summary>
    /// The connection to a node broke, as it does when its process dies. If it was the leader, this follower campaigns soon: the
    /// others, who see the same, will
    /// no longer be bound to it; if only this connection broke, they still are and refuse.
    /// </summary>
    /// <param name="peer">The node at the other end.</param>
    /// <param name="delayTicksPerRank">All followers see a crash at the same moment; each waits this long for every node before
    /// it in order, so they do not split the vote. The first one does not wait.</param>
    public void Disconnected(NodeId peer, int delayTicksPerRank)
    {
        if (Role != Role.Follower || Leader != peer)
        {
            return;
        }

        string reason = $"lost connection to {peer}";
        if (!MayCampaign)
        {
            ForgetLeader(reason);
            return;
        }

        Leader = null;
        FailForwardedReads();

        // The others may notice a moment later and still hold to the leader, so a refusal is no reason to wait for a whole
        // timeout. The pause keeps the order of ranks.
        _hurriedTries = HurriedTriesMax;
        _hurriedTicks = Math.Max(1, (Membership.Voters.Count - 1) * delayTicksPerRank);
        int rank = Membership.Voters.Count(voter => voter != peer && voter.CompareTo(Self) < 0);
        if (rank > 0)
        {
            NoteRole(reason);
            _ticksSinceHeard = Math.Max(_ticksSinceHeard, _electionTimeoutTicks - 1 - (rank * delayTicksPerRank));
        }
        else
        {
            StartPreVote(reason);
            if (Role is Role.PreCandidate)
            {
                // Whoever had not noticed when it was asked has a moment later.
                _electionTimeoutTicks = 1;
            }
        }

        AnswerLate();
    }

    /// <summary>Another node saw the leader go first and asked for votes; it need not ask again.</summary>
    private void AnswerLate()
    {
        if (_unanswered is { } waiting && waiting.Request.Term > CurrentTerm)
        {
            OnRequestVote(waiting.From, waiting.Request);
        }

        _unanswered = null;
    }

    private void StartPreVote(string reason)
    {
        Role = Role.PreCandidate;
        Leader = null;
        FailForwardedReads();
        NoteRole(reason);
        AskForVotes(CurrentTerm.Next, isPreVote: true);
    }

    private void StartElection(string reason, bool isTransfer)
    {
        Role = Role.Candidate;
        Leader = null;
        FailForwardedReads();
        _isTransferCampaign = isTransfer;
        SetTerm(CurrentTerm.Next, Self);
        NoteRole(reason);
        AskForVotes(CurrentTerm, isPreVote: false);
    }

    private void AskForVotes(Term term, bool isPreVote)
    {
        ResetElectionTimer();
        if (isPreVote && _hurriedTries > 0)
        {
            _hurriedTries--;
            _electionTimeoutTicks = Math.Min(_electionTimeoutTicks, _hurriedTicks);
        }

        _granted.Clear();
        _refused.Clear();
        if (MayVoteFor(EndAt(_log.LastIndex), term))
        {
            _granted.Add(Self);
        }

        var request = new RequestVote(term, _log.LastIndex, _log.LastTerm, isPreVote, !isPreVote && _isTransferCampaign);
        foreach (NodeId voter in Membership.Voters)
        {
            if (voter != Self)
            {
                Send(voter, request);
            }
        }

        CountVotes();
    }

    private void OnRequestVote(NodeId from, RequestVote request)
    {
        string? refusal = FindRefusal(from, request);
        bool isGranted = refusal is null;
        NoteVote(from, request, refusal);
        if (request.IsPreVote)
        {
            Send(from, new RequestVoteReply(isGranted ? request.Term : CurrentTerm, isGranted, true));
            if (isGranted && Role == Role.PreCandidate && _hurriedTries > 0 && from.CompareTo(Self) < 0)
            {
                // Two that saw their leader go and ask each other at the same moment would both be told that they win, and split
                // the vote. The later one in order gives way; its timer runs on, in case the other does not win.
                BecomeFollower(CurrentTerm, null, $"{from} is also requesting votes");
            }
            else if (!IsUpToDate(request) && Role == Role.Follower && Leader is null
                && (_hurriedTries > 0 || (MayCampaign && _options.VoteLimit().End == EndAt(_log.LastIndex))))
            {
                // The candidate cannot win: the leader has failed, or the other restarted nodes wait for this log.
                StartPreVote($"{from} is requesting votes with an outdated log");
            }

            return;
        }

        if (isGranted)
        {
            SetTerm(CurrentTerm, from);

            // Only a granted vote resets the timer: refusing a hopeless candidate must not delay one that can win.
            ResetElectionTimer();
        }

        if (Has(RaftDefects.RefusalResetsTimer))
        {
            ResetElectionTimer();
        }

        Send(from, new RequestVoteReply(CurrentTerm, isGranted, false));
    }

    /// <summary>Returns why this node does not vote for a candidate, or null if it does.</summary>
    private string? FindRefusal(NodeId from, RequestVote request)
    {
        bool isFree = request.IsPreVote
            ? request.Term > CurrentTerm || VotedFor == from
            : VotedFor is null || VotedFor == from;
        if (!isFree)
        {
            return VotedFor is { } voted ? $"{Self} voted for {voted} in term {CurrentTerm}" : $"{Self} is already in term {CurrentTerm}";
        }

        if (!request.IsLeaderTransfer && HasLeaderLease())
        {
            return DescribeLease();
        }

        if (!IsUpToDate(request) && !Has(RaftDefects.VotesForShortLogs))
        {
            return $"the log of {from} is behind";
        }

        return MayVoteFor(new LogEnd(request.LastLogTerm, request.LastLogIndex), request.Term)
            ? null
            : $"it cannot rule out that {from} lacks a committed entry, or that it has voted in term {request.Term}";
    }

    /// <summary>Whether the candidate's log is at least as complete as this node's (Raft §5.4.1).</summary>
    private bool IsUpToDate(RequestVote request) =>
        request.LastLogTerm > _log.LastTerm
        || (request.LastLogTerm == _log.LastTerm && request.LastLogIndex >= _log.LastIndex);

    private void OnRequestVoteReply(NodeId from, RequestVoteReply reply)
    {
        bool isAwaited = reply.IsPreVote
            ? Role == Role.PreCandidate && (!reply.IsGranted || reply.Term == CurrentTerm.Next)
            : Role == Role.Candidate && reply.Term == CurrentTerm;
        if (!isAwaited)
        {
            return;
        }

        (reply.IsGranted ? _granted : _refused).Add(from);
        CountVotes();
    }

    private void CountVotes()
    {
        int majority = Quorum.Size(Membership.Voters.Count);
        if (CountVoters(_granted) >= majority)
        {
            if (Role == Role.PreCandidate)
            {
                StartElection("won the pre-vote", isTransfer: false);
            }
            else
            {
                BecomeLeader();
            }
        }
        else if (CountVoters(_refused) >= majority)
        {
            BecomeFollower(CurrentTerm, null, "a majority rejected its vote request");
        }
    }

    private int CountVoters(HashSet<NodeId> nodes) => Membership.Voters.Count(nodes.Contains);

    private void BecomeLeader()
    {
        Invariant.Require(Role == Role.Candidate);
        Role = Role.Leader;
        Leader = Self;
        _isTransferCampaign = false;
        _hurriedTries = 0;
        _ticksSinceHeartbeat = 0;
        _ticksSinceQuorumCheck = 0;
        _ticksWithoutQuorum = 0;
        _isFirstPeriod = true;
        _uncommittedBytes = 0;
        _followers = [];
        UpdateFollowers();
        NoteRole($"elected by {string.Join(", ", Membership.Voters.Where(_granted.Contains))}");

        // Entries of earlier terms are committed only through one of the leader's own term (Raft §5.4.2, figure 8). The first
        // leader ever puts the membership that it was founded with into the log.
        _releasedIndex = _log.LastIndex;
        bool isFounder = _memberships.Current.Index == _foundsBehind;
        _firstIndexOfTerm = AppendProposal(
            isFounder ? CreateProposal(EntryKind.Membership, Membership.Encode()) : CreateProposal(EntryKind.NoOp, []));
    }

    /// <summary>A node that may not campaign can only wait for the next leader.</summary>
    private void ForgetLeader(string reason)
    {
        ResetElectionTimer();
        if (Leader is not null)
        {
            BecomeFollower(CurrentTerm, null, reason);
        }

        FailForwardedReads();
    }

    private string DescribeTimeout() => (Leader, Role) switch
    {
        ({ } leader, _) => $"no heartbeat from {leader}",
        (_, Role.Follower) => "no leader was known",
        _ => "no majority agreed",
    };

    private string DescribeLease() => Role == Role.Leader ? $"{Self} is the leader" : $"{Self} still hears {Leader}";

    /// <summary>This node heard from a leader so recently that no majority can want another one.</summary>
    private bool HasLeaderLease() =>
        Role == Role.Leader || (Leader is not null && _ticksSinceHeard < _options.ElectionTimeoutTicksMin);
}

/// <summary>What a node is in its term (Raft figure 4, with the pre-candidate of the thesis, §9.6).</summary>
public enum Role
{
    Follower,

    /// <summary>Asks whether an election could be won before it raises the term.</summary>
    PreCandidate,

    Candidate,
    Leader,
}

/// <summary>One step in a node's life, for logs and monitors.</summary>
public readonly record struct RoleChange(Role Role, Term Term, NodeId? Leader, string Reason);

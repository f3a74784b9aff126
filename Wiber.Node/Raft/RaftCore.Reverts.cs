namespace Wiber.Node.Raft;

// Followers that lack entries which they have acknowledged. See "Reverted followers" in docs/internals/architecture.md.
public sealed partial class RaftCore
{
    /// <summary>The newest committed entry that this node has rejected for not having it.</summary>
    private LogEnd _missedCommit;

    /// <summary>
    /// Set if a leader's log contradicts an entry that this node cannot give up, which only an undetected revert can cause. The
    /// core then ignores all messages and ticks, so that both histories remain.
    /// </summary>
    internal HistoryConflict? Conflict { get; private set; }

    internal LogEnd EndAt(LogIndex index) => new(_log.TermAt(index) ?? Term.Zero, index);

    /// <summary>Whether a rejection shows that the follower's log did not match up to an index when it replied.</summary>
    private static bool Contradicts(AppendEntriesReply reply, LogIndex match) =>
        !reply.IsSuccess && match > LogIndex.Zero && (reply.Index == match || (reply.Index > match && reply.HintIndex < match));

    private void NoteRejected(AppendEntries request)
    {
        if (request.PreviousIndex <= request.CommitIndex && request.PreviousIndex > _missedCommit.Index)
        {
            _missedCommit = new LogEnd(request.PreviousTerm, request.PreviousIndex);
        }
    }

    /// <summary>
    /// A candidate that lacks a committed entry could win only with the vote of a node that has lost the entry, so denying it the
    /// vote never blocks a legitimate election.
    /// </summary>
    private bool MayVoteFor(LogEnd candidate, Term term) =>
        _options.VoteLimit() is var limit && candidate >= LogEnd.Max(_missedCommit, limit.End) && term > limit.Term;

    /// <summary>Candidates learn from this node's term that they need a later one.</summary>
    private void SkipForgottenTerms()
    {
        if (_options.VoteLimit().Term is var term && term > CurrentTerm)
        {
            BecomeFollower(term, null, $"another node is in term {term}");
        }
    }

    private bool ContradictsCommitted(LogIndex index, Term term) =>
        index <= CommitIndex && (_log.TermAt(index) is { } own ? own != term : term > _log.Previous.Term);

    /// <summary>Two entries with the same index and term differ only if a node has voted twice in that term.</summary>
    private bool ContradictsLog(LogEntry entry) => ContradictsCommitted(entry.Index, entry.Term)
        || (_log.ChecksumAt(entry.Index.Previous) is { } chain && chain != entry.Header.Chain)
        || (_log.ChecksumAt(entry.Index) is { } own && own != entry.Header.Checksum && _log.TermAt(entry.Index) == entry.Term);

    /// <summary>A received snapshot proves that its entry was committed. Its state must never be combined with another history's log.</summary>
    private void CompareSnapshotWithLog()
    {
        if (Conflict is null && _received is { IsWhole: true } whole && ContradictsCommitted(whole.StateIndex, whole.StateTerm))
        {
            EnterConflict();
        }
    }

    private void EnterConflict(LogIndex agreed = default)
    {
        Conflict = new HistoryConflict(Leader ?? Self, agreed);
        BecomeFollower(CurrentTerm, null, $"the log of {Conflict.Leader} conflicts with its own");
        FailForwardedReads();
    }

    /// <summary>
    /// A rejection that contradicts an acknowledgement may only be late, so it starts a new read round. A reply that echoes this
    /// round was created after the acknowledgement, and decides.
    /// </summary>
    private bool ProvesRevert(Progress follower, AppendEntriesReply reply)
    {
        if (follower.Doubt is { } doubt && reply.ReadRound >= doubt.Round)
        {
            follower.Doubt = null;
            if (Contradicts(reply, doubt.Match))
            {
                return true;
            }
        }

        if (Contradicts(reply, follower.Match) && !Has(RaftDefects.IgnoresRevert))
        {
            follower.Doubt ??= (++_readRound, follower.Match);
            return Has(RaftDefects.TrustsLateRejection);
        }

        return false;
    }

    /// <summary>Discards all that the follower has reported, including the replies that are still in flight.</summary>
    private void OnReverted(Progress follower)
    {
        _followers[Array.IndexOf(_followers, follower)] = new Progress(follower.Id, follower.Role, CommitIndex.Next)
        {
            FirstRound = ++_readRound,
            AwaitsDemotion = follower.IsVoter,
        };

        // A successor would not know of the revert.
        _transferTarget = null;
        DemoteReverted();
    }

    /// <summary>
    /// Turns a reverted voter into a joiner. Unlike other changes, this one is appended even if the remaining voters are
    /// unreachable: the cluster must then wait for them, because they may have a newer leader that the follower has forgotten.
    /// </summary>
    private void DemoteReverted()
    {
        if (!IsChangePending && Array.Find(_followers, each => each.AwaitsDemotion) is { } follower)
        {
            follower.AwaitsDemotion = false;
            Membership next = Membership.With(Membership.Find(follower.Id)! with { Role = MemberRole.Joiner });
            AppendProposal(CreateProposal(EntryKind.Membership, next.Encode()));
        }
    }
}

/// <summary>A leader whose history differs from this node's.</summary>
/// <param name="Leader">The leader.</param>
/// <param name="Agreed">An entry that is known to be in both histories.</param>
internal sealed record HistoryConflict(NodeId Leader, LogIndex Agreed);

namespace Wiber.Node.Raft;

// Followers that lack entries which they have acknowledged. See "Reverted followers" in docs/internals/architecture.md.
public sealed partial class RaftCore
{
    /// <summary>The newest committed entry that this node has rejected for not having it.</summary>
    private (Term Term, LogIndex Index) _missedCommit;

    /// <summary>Whether a rejection shows that the follower's log did not match up to an index when it replied.</summary>
    private static bool Contradicts(AppendEntriesReply reply, LogIndex match) =>
        !reply.IsSuccess && match > LogIndex.Zero && (reply.Index == match || (reply.Index > match && reply.HintIndex < match));

    private void NoteRejected(AppendEntries request)
    {
        if (request.PreviousIndex <= request.CommitIndex && request.PreviousIndex > _missedCommit.Index)
        {
            _missedCommit = (request.PreviousTerm, request.PreviousIndex);
        }
    }

    /// <summary>
    /// Whether a log ends before an entry that is known to be committed. Such a candidate could win only with the vote of a node
    /// that has lost the entry, so denying it the vote never blocks a legitimate election.
    /// </summary>
    private bool LacksCommitted(Term lastTerm, LogIndex lastIndex) => (lastTerm, lastIndex).CompareTo(_missedCommit) < 0;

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

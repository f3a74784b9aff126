using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>A change of members and the one who waits for its end.</summary>
internal sealed class PendingMembershipChange(MembershipChange change)
    : TaskCompletionSource<MembershipResult>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public MembershipChange Change { get; } = change;

    /// <summary>Its place in the log, once it has one.</summary>
    internal LogIndex Index { get; set; }

    /// <summary>The term it was appended in.</summary>
    internal Term Term { get; set; }

    /// <summary>The tick at which waiting ends with an unknown outcome.</summary>
    internal long DeadlineTick { get; set; }
}

/// <summary>The end of a change of members.</summary>
/// <param name="Status">Committed, or why not.</param>
/// <param name="Leader">Who leads, when this node does not and knows it.</param>
/// <param name="Index">The entry that holds the change, when it is committed.</param>
internal readonly record struct MembershipResult(MembershipStatus Status, NodeId? Leader = null, LogIndex Index = default);

/// <summary>The changes of members that were appended and have not ended yet.</summary>
internal sealed class MembershipChangeTable(RaftCore core, ReplicaOptions options)
{
    private readonly List<PendingMembershipChange> _pending = [];

    /// <summary>How many wait.</summary>
    public int Count => _pending.Count;

    /// <summary>Appends a change if this node leads and may change its members now; ends it if not.</summary>
    public void Propose(PendingMembershipChange pending, long nowTick)
    {
        MembershipStatus status = core.ProposeMembership(pending.Change, out LogIndex index);
        if (status != MembershipStatus.Accepted)
        {
            pending.TrySetResult(new MembershipResult(status, core.Leader == core.Self ? null : core.Leader));
            return;
        }

        pending.Index = index;
        pending.Term = core.CurrentTerm;
        pending.DeadlineTick = nowTick + options.ProposalTimeoutTicks;
        _pending.Add(pending);
    }

    /// <summary>Ends those in whose place an entry is committed by now: theirs, or another.</summary>
    public void EndCommitted()
    {
        for (int i = _pending.Count - 1; i >= 0; i--)
        {
            PendingMembershipChange pending = _pending[i];
            if (pending.Index <= core.CommitIndex)
            {
                _pending.RemoveAt(i);
                Term? term = core.TermAt(pending.Index);
                pending.TrySetResult(new MembershipResult(
                    term == pending.Term ? MembershipStatus.Committed
                    : term is null ? MembershipStatus.OutcomeUnknown
                    : MembershipStatus.NotLeader,
                    null,
                    pending.Index));
            }
        }
    }

    /// <summary>Replication has advanced.</summary>
    public void ExtendDeadlines(long nowTick)
    {
        foreach (PendingMembershipChange pending in _pending.Where(each => each.Term == core.CurrentTerm))
        {
            pending.DeadlineTick = nowTick + options.ProposalTimeoutTicks;
        }
    }

    /// <summary>Leadership is lost: mostly the next leader settles what waits within an election.</summary>
    public void ShortenDeadlines(long nowTick)
    {
        foreach (PendingMembershipChange pending in _pending)
        {
            pending.DeadlineTick = Math.Min(pending.DeadlineTick, nowTick + options.ProposalTimeoutAfterLossTicks);
        }
    }

    /// <summary>Ends those that waited too long.</summary>
    public void Sweep(long nowTick)
    {
        foreach (PendingMembershipChange pending in _pending.Where(each => each.DeadlineTick <= nowTick).ToList())
        {
            _pending.Remove(pending);
            pending.TrySetResult(new MembershipResult(MembershipStatus.OutcomeUnknown));
        }
    }

    /// <summary>Ends all; the node is going down.</summary>
    public void Abandon()
    {
        _pending.ForEach(pending => pending.TrySetResult(new MembershipResult(MembershipStatus.OutcomeUnknown)));
        _pending.Clear();
    }
}

using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

// A node that leads right after its start holds proposals until its clock is confirmed, which takes one measurement round.
// Their timestamps would otherwise omit the downtime, and retention would delete them early.
internal sealed partial class Replica
{
    /// <summary>A cluster whose clocks cannot be measured must still accept writes.</summary>
    public const int UntimedTicksMax = 300;

    private readonly List<PendingProposal[]> _untimed = [];
    private int _untimedCount;
    private long _untimedSinceTick;

    private bool TryHoldUntimed(IReadOnlyList<PendingProposal> group)
    {
        // Another thread confirms the clock, and a proposal must not overtake the held ones.
        if (_untimed.Count == 0 && !_clock.IsInDoubt)
        {
            return false;
        }

        _untimedSinceTick = _untimed.Count == 0 ? _nowTick : _untimedSinceTick;
        _untimed.Add([.. group]);
        _untimedCount += group.Count;
        return true;
    }

    private void ReleaseUntimed()
    {
        if (_untimed.Count == 0)
        {
            return;
        }

        if (_nowTick - _untimedSinceTick >= UntimedTicksMax)
        {
            _clock.TrustWall();
        }

        if (!_clock.IsInDoubt || _core.Role != Role.Leader)
        {
            Array.ForEach(TakeUntimed(), Propose);
        }
    }

    private void AbandonUntimed()
    {
        foreach (PendingProposal pending in TakeUntimed().SelectMany(group => group))
        {
            pending.End(new ProposalResult(ProposalStatus.NoLeader));
        }
    }

    private PendingProposal[][] TakeUntimed()
    {
        PendingProposal[][] groups = [.. _untimed];
        _untimed.Clear();
        _untimedCount = 0;
        return groups;
    }
}

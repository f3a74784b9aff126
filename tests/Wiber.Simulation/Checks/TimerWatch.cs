using Wiber.Node.Background.Recovery;
using Wiber.Node.Raft;
using Wiber.Simulation.Cluster;

namespace Wiber.Simulation.Checks;

/// <summary>
/// Watches that a voter campaigns in time (Raft §5.2): only a leader's message and a vote that it grants may make it wait. Time
/// is
/// counted in ticks that reached the core, so a node that stands still is not blamed for it.
/// </summary>
internal sealed class TimerWatch(string node, int timeoutTicksMax)
{
    private const int GraceTicks = 2;

    /// <summary>The recovery job finds a conflict in its next round. The second interval allows for fast ticks and an old status.</summary>
    private const long ConflictTicksMax = 2 * RecoveryProgress.IntervalMsMax * 1_000L / World.TickUs;

    private int _ticks;
    private int _conflictTicks;

    public void Ticked(RaftCore core)
    {
        _ticks++;
        _conflictTicks += core.Conflict is null ? 0 : 1;
    }

    /// <summary>A message was handled.</summary>
    public void Received(NodeId from, RaftMessage message, Term termBefore, RaftCore core)
    {
        bool isFromLeader = message is AppendEntries or InstallSnapshot or Arriving or Heartbeat && message.Term >= termBefore;
        bool isVoteGranted = message is RequestVote { IsPreVote: false }
            && message.Term == core.CurrentTerm
            && core.VotedFor == from;
        if (isFromLeader || isVoteGranted)
        {
            _ticks = 0;
        }
    }

    public void Changed(RoleChange change)
    {
        if (change.Role is not Role.Follower)
        {
            _ticks = 0;
        }
    }

    /// <summary>To be called after every turn.</summary>
    public void Look(RaftCore core, bool isForked)
    {
        if (isForked && core.Conflict is not null)
        {
            // The core freezes so that both histories remain. The node must leave the cluster instead of campaigning.
            Check.That(core is { Role: Role.Follower, Leader: null }, $"{node} takes part in Raft although its history conflicts");
            Check.That(_conflictTicks <= ConflictTicksMax, $"{node} still serves {_conflictTicks} ticks after it found a conflict");
            return;
        }

        if (core.Role == Role.Leader || !core.Membership.IsVoter(core.Self))
        {
            _ticks = 0;
        }

        Check.That(
            _ticks <= timeoutTicksMax + GraceTicks,
            $"{node} heard no leader and granted no vote for {_ticks} ticks, and did not campaign");
    }
}

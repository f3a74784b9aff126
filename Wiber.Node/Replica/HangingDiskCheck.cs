using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// Detects that the leader's disk hangs while the disks of a majority work. One entry that the followers commit without the leader
/// does not prove that, because a shared disk may have stalled right after their syncs. The followers must therefore commit several
/// probes, spread over <see cref="ReplicaOptions.HandoverTicks"/>, during a single write of the leader.
/// </summary>
internal sealed class HangingDiskCheck(RaftCore core, ReplicaOptions options)
{
    private const int ProbesNeeded = 3;

    private LogIndex _lastProbe;
    private LogIndex _lastProposal;
    private long _probedAtTicks;
    private int _probes;

    /// <summary>Stays true after the handover, until a write completes.</summary>
    public bool Hangs { get; private set; }

    public void NoteWriteCompleted() => (Hangs, _probes, _probedAtTicks) = (false, 0, 0);

    /// <param name="stalledTicks">How long the current write has been pending.</param>
    public void Tick(long stalledTicks)
    {
        _lastProposal = core.LastIndex == _lastProbe ? _lastProposal : core.LastIndex;
        if (core.Role != Role.Leader || core.IsTransferring || stalledTicks - _probedAtTicks < options.HandoverTicks / (ProbesNeeded + 1))
        {
            return;
        }

        // Otherwise, on a merely slow disk, the write of each probe would cause the next probe.
        bool isNeeded = core.DurableIndex < _lastProposal || stalledTicks >= options.UnhealthyTicks;
        bool areFollowersAhead = core.CommitIndex > core.DurableIndex && (_probes == 0 || core.CommitIndex >= _lastProbe);
        if (!isNeeded || !areFollowersAhead)
        {
            return;
        }

        Hangs = _probes == ProbesNeeded;
        if (!Hangs)
        {
            _lastProbe = core.AppendDiskProbe();
            _probedAtTicks = stalledTicks;
            _probes++;
        }
    }
}

using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// Detects that the leader's disk stays far slower than the disks of a majority. It times one entry at a time, until the followers
/// have committed it and until it is durable on the leader, for which clients also wait.
/// </summary>
internal sealed class SlowDiskCheck(RaftCore core, ReplicaOptions options)
{
    /// <summary>A shorter write is not worth an election.</summary>
    private const int SlowTicksMin = 10;

    /// <summary>With equal disks, an entry that just misses a write takes twice as long as on a follower.</summary>
    private const int SlowFactor = 5;

    /// <summary>Each entry adds at most this fraction of the evidence, so a few stalls prove nothing.</summary>
    private const int SlowEntriesMin = 6;

    private LogIndex _lastSeen;
    private LogIndex? _timed;
    private long _commitTicks;
    private long _durableTicks;
    private long _slowTicks;

    public bool IsSlow => _slowTicks >= SlowTicksMax;

    private int SlowTicksMax => 3 * options.HandoverTicks;

    public void Tick()
    {
        if (core.Role != Role.Leader)
        {
            (_timed, _slowTicks) = (null, 0);
        }
        else if (_timed is null && core.LastIndex > _lastSeen)
        {
            // Only an entry from the last tick: with an older one, the followers would have a head start.
            (_timed, _commitTicks, _durableTicks) = (core.LastIndex, 1, 1);
        }

        _lastSeen = core.LastIndex;
        if (_timed is not { } timed)
        {
            return;
        }

        if (core.DurableIndex < timed)
        {
            _durableTicks++;
            _commitTicks += core.CommitIndex < timed ? 1 : 0;
            return;
        }

        _timed = null;
        _slowTicks = _durableTicks >= Math.Max(SlowTicksMin, SlowFactor * _commitTicks)
            ? Math.Min(SlowTicksMax, _slowTicks + Math.Min(_durableTicks, SlowTicksMax / SlowEntriesMin))
            : _slowTicks / 2;
    }
}

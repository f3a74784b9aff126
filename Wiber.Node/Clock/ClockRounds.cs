using Wiber.Node.Raft;

namespace Wiber.Node.Clock;

/// <summary>Decides when a node measures the other nodes' clocks. It has no timer or task, so it also runs in simulated time.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class ClockRounds(SynchronizedClock clock, ClockDiscipline discipline, long intervalUs, Action<long> onWallJump)
{
    private const long WallJumpUsMin = 10_000;
    private const long SearchIntervalUs = 250_000;
    private const long SettlingIntervalUs = 2_000_000;
    private const long SettledLookIntervalUs = 1_000_000;
    private const int UnsettledLookIntervalMs = 250;

    /// <summary>A round during a failover would take CPU time from the election and the clients' retries, and get worse samples.</summary>
    private const int ElectionDelayMs = 100;

    private readonly HashSet<NodeId> _notified = [];
    private (NodeId? Leader, Term Term) _leader;
    private HashSet<NodeId> _connected = [];
    private long? _wallOffsetUs;
    private long? _roundBeganUs;
    private long? _leaderChangedUs;
    private long _steppedUs;
    private bool _isRequested;
    private bool _hasWallJumped;

    /// <summary>The time until the next call of <see cref="IsDue"/>.</summary>
    public int LookIntervalMs => _leaderChangedUs is not null ? ElectionDelayMs / 2
        : IsSettled ? (int)(Math.Min(SettledLookIntervalUs, intervalUs) / 1_000)
        : UnsettledLookIntervalMs;

    private bool IsSettled => clock.CalendarStepUs is not null && discipline.IsSettled;

    public void Request() => _isRequested = true;

    public bool IsDue(ClockMoment now, (NodeId? Leader, Term Term) leader, HashSet<NodeId> connected)
    {
        _isRequested |= IsDueAfterElection(now, leader) || !connected.IsSubsetOf(_connected);
        _connected = connected;
        NoteWall(now);

        // The followers may have measured the leader just before its step.
        _hasWallJumped |= clock.SteppedUs != _steppedUs && clock.Setting is { IsLeading: true };
        _steppedUs = clock.SteppedUs;
        long pauseUs = clock.CalendarStepUs is null ? SearchIntervalUs : IsSettled ? intervalUs : Math.Min(intervalUs, SettlingIntervalUs);
        return _isRequested || _hasWallJumped || !(now.MonotonicUs - _roundBeganUs < pauseUs);
    }

    public void Begin(ClockMoment now)
    {
        if (_hasWallJumped)
        {
            _notified.Clear();
        }

        (_isRequested, _hasWallJumped, _roundBeganUs) = (false, false, now.MonotonicUs);
        discipline.BeginRound(now);
    }

    /// <summary>Whether a peer must measure this node again, after a restart or a jump of the wall clock.</summary>
    public bool MustNotify(NodeId peer) => !_notified.Contains(peer);

    public void NoteResponse(NodeId peer) => _notified.Add(peer);

    private bool IsDueAfterElection(ClockMoment now, (NodeId? Leader, Term Term) leader)
    {
        if (leader != _leader)
        {
            (_leader, _leaderChangedUs) = (leader, now.MonotonicUs);
        }

        long delayUs = clock.Setting is null ? 0 : ElectionDelayMs * 1_000L;
        bool isDue = now.MonotonicUs - _leaderChangedUs >= delayUs;
        _leaderChangedUs = isDue ? null : _leaderChangedUs;
        return isDue;
    }

    private void NoteWall(ClockMoment now)
    {
        long jumpUs = now.DifferenceUs - (_wallOffsetUs ?? now.DifferenceUs);
        _wallOffsetUs = now.DifferenceUs;
        if (Math.Abs(jumpUs) >= CalendarRule.StepUsMin)
        {
            // After a sleep, the reference is behind by the time for which the monotonic clock stopped.
            discipline.SetReference(null);
        }

        if (Math.Abs(jumpUs) >= WallJumpUsMin)
        {
            _hasWallJumped = true;
            onWallJump(jumpUs);
        }
    }
}

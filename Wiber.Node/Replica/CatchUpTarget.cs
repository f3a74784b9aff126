using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// The entry that a healthy node has applied: the commit index at the time when the node found its leader, and later the commit
/// index of <paramref name="lagTicksMax"/> ago. A limit in entries would miss a backlog of few, large entries.
/// A node that exceeds this lag must reduce it to a fifth, or stay within it for twice as long, so that its health is steady.
/// </summary>
internal sealed class CatchUpTarget(RaftCore core, int lagTicksMax)
{
    private const int StrictFactor = 5;

    private readonly DelayedIndex _lenient = new(lagTicksMax);
    private readonly DelayedIndex _strict = new(lagTicksMax / StrictFactor);
    private long _strictUntilTick;
    private long _leaderSeenTick;
    private bool _isReturning = true;

    public LogIndex Index { get; private set; }

    /// <summary>Whether the node has learned the cluster's commit index since it started.</summary>
    public bool IsKnown { get; private set; }

    private LogIndex KnownCommit => LogIndex.Max(core.CommitIndex, core.LeaderCommitIndex);

    public void Tick(long nowTick, LogIndex applied)
    {
        _leaderSeenTick = core.Leader is null ? _leaderSeenTick : nowTick;
        _isReturning |= nowTick - _leaderSeenTick >= lagTicksMax;
        (LogIndex lenient, LogIndex strict) = (_lenient.Advance(nowTick, KnownCommit), _strict.Advance(nowTick, KnownCommit));
        _strictUntilTick = applied < lenient ? nowTick + (2L * lagTicksMax) : applied >= Index ? 0 : _strictUntilTick;
        Index = LogIndex.Max(Index, nowTick < _strictUntilTick ? strict : lenient);
    }

    /// <summary>Runs in every round, so that no status shows a returning node with a leader but without a target.</summary>
    public void Update()
    {
        if (!_isReturning || core.Leader is null)
        {
            return;
        }

        Index = LogIndex.Max(Index, KnownCommit);

        // A leader's own commit index is outdated until it has committed an entry of its term.
        if (core.TermAt(core.CommitIndex) == core.CurrentTerm && (core.Role == Role.Leader || core.LeaderCommitIndex >= core.CommitIndex))
        {
            (_isReturning, IsKnown) = (false, true);
        }
    }

    private sealed class DelayedIndex(int delayTicks)
    {
        private readonly Queue<(long DueTick, LogIndex Index)> _pending = new();
        private LogIndex _latest;
        private LogIndex _delayed;

        /// <summary>Records the current index, and returns the one from before the delay.</summary>
        public LogIndex Advance(long nowTick, LogIndex current)
        {
            if (current > _latest)
            {
                _latest = current;
                _pending.Enqueue((nowTick + delayTicks, current));
            }

            if (_pending.TryPeek(out (long DueTick, LogIndex Index) oldest) && oldest.DueTick <= nowTick)
            {
                _delayed = _pending.Dequeue().Index;
            }

            return _delayed;
        }
    }
}

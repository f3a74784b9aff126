using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// The entry that a healthy node has applied: the commit index at the time when the node found its leader, and later the commit
/// index of <paramref name="lagTicksMax"/> ago. A limit in entries would miss a backlog of few, large entries.
/// </summary>
internal sealed class CatchUpTarget(RaftCore core, int lagTicksMax)
{
    private readonly Queue<(long DueTick, LogIndex Index)> _commits = new();
    private LogIndex _lastCommit;
    private long _leaderSeenTick;
    private bool _isReturning = true;

    public LogIndex Index { get; private set; }

    /// <summary>Whether the node has learned the cluster's commit index since it started.</summary>
    public bool IsKnown { get; private set; }

    private LogIndex KnownCommit => LogIndex.Max(core.CommitIndex, core.LeaderCommitIndex);

    public void Tick(long nowTick)
    {
        _leaderSeenTick = core.Leader is null ? _leaderSeenTick : nowTick;
        _isReturning |= nowTick - _leaderSeenTick >= lagTicksMax;
        if (KnownCommit > _lastCommit)
        {
            _lastCommit = KnownCommit;
            _commits.Enqueue((nowTick + lagTicksMax, _lastCommit));
        }

        if (_commits.TryPeek(out (long DueTick, LogIndex Index) oldest) && oldest.DueTick <= nowTick)
        {
            Index = LogIndex.Max(Index, _commits.Dequeue().Index);
        }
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
}

using Wiber.Node.Raft;

namespace Wiber.Node.Replica;

/// <summary>
/// Detects that this node has stopped receiving new messages: it has no leader, or it neither receives nor applies the entries that
/// its leader has committed. Every protocol uses this one signal to send waiting readers to another node, so a diverged or
/// retired follower raises it too.
/// </summary>
/// <remarks>It counts checks instead of measuring time, so a process that was paused is not stalled when it resumes.</remarks>
internal sealed class ReplicaStallWatch : IAsyncDisposable
{
    private const int CheckMs = 250;
    private const int StallMsMin = 2_000;

    private readonly Func<ReplicaStatus> _status;
    private readonly Func<LogIndex> _applied;
    private readonly int _checksMax;
    private readonly Lock _gate = new();
    private readonly Timer _timer;

    // Never disposed: readers may still hold the token, and a source without a timer owns no resources.
    private volatile CancellationTokenSource _stalled = new();
    private ReplicationMark _lastMark;
    private int _checksWithoutProgress;

    /// <param name="status">Returns the replica's status.</param>
    /// <param name="applied">Returns the last applied index.</param>
    /// <param name="electionTimeoutMsMax">An election that needs two rounds is not a stall.</param>
    public ReplicaStallWatch(Func<ReplicaStatus> status, Func<LogIndex> applied, int electionTimeoutMsMax)
    {
        _status = status;
        _applied = applied;
        _checksMax = Math.Max(StallMsMin, 2 * electionTimeoutMsMax) / CheckMs;
        _timer = new Timer(_ => Check());
    }

    /// <summary>Canceled when the node stalls. After the node has recovered, this property returns a new token.</summary>
    public CancellationToken Token
    {
        get
        {
            // A reader must not be rejected between the end of an election and the next check.
            if (_stalled.IsCancellationRequested)
            {
                Update(failedChecks: 0);
            }

            return _stalled.Token;
        }
    }

    public bool IsStalled => Token.IsCancellationRequested;

    public void Start() => _timer.Change(CheckMs, CheckMs);

    /// <summary>Runs one periodic check.</summary>
    public void Check() => Update(failedChecks: 1);

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void Update(int failedChecks)
    {
        lock (_gate)
        {
            ReplicaStatus status = _status();
            LogIndex applied = _applied();

            // No other node serves readers better than a slow leader, and a leader without a majority steps down.
            bool isCurrent = status.Role == Role.Leader
                || (status.Leader is not null && applied >= status.KnownCommitIndex);
            ReplicationMark mark = ReplicationMark.Of(status, applied);
            bool isUnusable = status is { ReplicaHealth: HealthVerdict.Diverged or HealthVerdict.Retired, Role: not Role.Leader };
            _checksWithoutProgress = isUnusable ? _checksMax
                : isCurrent || mark.HasAdvancedSince(_lastMark) ? 0
                : status.IsBlockedByDisk ? _checksMax
                : Math.Min(_checksWithoutProgress + failedChecks, _checksMax);
            _lastMark = mark;
            if (_checksWithoutProgress == _checksMax)
            {
                // The readers' callbacks run in the thread pool, outside the lock.
                _ = _stalled.CancelAsync();
            }
            else if (_stalled.IsCancellationRequested)
            {
                _stalled = new CancellationTokenSource();
            }
        }
    }
}

/// <summary>A sample of how far a node is in receiving and applying entries.</summary>
/// <param name="Applied">The last applied index.</param>
/// <param name="ProgressCount">The replica's <see cref="ReplicaStatus.ProgressCount"/>.</param>
/// <param name="AwaitsNextEntry">Whether the state machine waits only for replication.</param>
internal readonly record struct ReplicationMark(LogIndex Applied, ulong ProgressCount, bool AwaitsNextEntry)
{
    public static ReplicationMark Of(ReplicaStatus status, LogIndex applied) =>
        new(applied, status.ProgressCount, applied >= status.CommitIndex && !status.AwaitsSnapshot);

    /// <summary>Whether an entry was applied, or more bytes of the next one have arrived.</summary>
    public bool HasAdvancedSince(ReplicationMark earlier) =>
        Applied > earlier.Applied || (AwaitsNextEntry && ProgressCount != earlier.ProgressCount);
}

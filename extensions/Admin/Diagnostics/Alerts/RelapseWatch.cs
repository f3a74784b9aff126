using Wiber.Client.Diagnostics;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>Notices that a job has died after some of a queue's dead jobs were retried or cancelled.</summary>
/// <remarks>
/// A script that retries dead jobs in a loop causes such relapses indefinitely, so the backoff between their alerts doubles.
/// </remarks>
internal sealed class RelapseWatch
{
    /// <summary>A day without a relapse resets the backoff.</summary>
    private const long ResetMs = 24 * 3_600_000;

    private ClusterFinding? _last;
    private bool _isCleaned;
    private bool _hasRelapsed;
    private long _backoffMs;
    private long _dueMs;

    /// <summary>Returns whether an alert is due.</summary>
    public bool Observe(ClusterFinding dead, long nowMs)
    {
        if (_last is { } last)
        {
            // Between two polls, a retried job can die again without changing the count.
            bool hasDied = dead.Count > last.Count || dead.FailedAt > last.FailedAt;
            _isCleaned |= dead.Count < last.Count || (hasDied && dead.Count == last.Count);
            _hasRelapsed |= _isCleaned && hasDied;
        }

        _last = dead;
        return _hasRelapsed && nowMs >= _dueMs;
    }

    /// <summary>Notes that an alert has reported the current count.</summary>
    public void NoteReported(long nowMs)
    {
        if (_hasRelapsed)
        {
            long doubledMs = nowMs - _dueMs < ResetMs ? 2 * _backoffMs : 0;
            _backoffMs = Math.Clamp(doubledMs, ProblemTracker.WarningDelayMs, ProblemTracker.SlowGrowthMs);
            _dueMs = nowMs + _backoffMs;
        }

        (_isCleaned, _hasRelapsed) = (false, false);
    }
}

namespace Wiber.Node.Background;

/// <summary>Logs the failures of work that is retried, at most once a minute, and its recovery.</summary>
internal sealed class RetryLog(string work, ILogger logger)
{
    private const long WarningIntervalMs = 60_000;
    private const long PersistentMs = 10_000;

    private long _nextWarningMs = long.MinValue;
    private bool _hasWarned;
    private long? _failingSinceMs;
    private volatile bool _keepsFailing;

    /// <summary>Whether every attempt has failed for longer than a virus scanner locks a file. Any thread may read it.</summary>
    public bool KeepsFailing => _keepsFailing;

    /// <summary>Records an attempt, which succeeded if <paramref name="failure"/> is null.</summary>
    public void Record(Exception? failure, long nowMs)
    {
        _failingSinceMs = failure is null ? null : _failingSinceMs ?? nowMs;
        _keepsFailing = nowMs - _failingSinceMs >= PersistentMs;
        if (failure is not null && nowMs >= _nextWarningMs)
        {
            (_hasWarned, _nextWarningMs) = (true, nowMs + WarningIntervalMs);
            logger.LogWarning("JOB -> {Work} failed and will be retried: {Reason}", work, failure.Message);
        }
        else if (failure is null && _hasWarned)
        {
            _hasWarned = false;
            logger.LogInformation("JOB -> {Work} has recovered", work);
        }
    }
}

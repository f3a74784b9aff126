namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>
/// The alerts that the receiver has not accepted yet, and the backoff between attempts. It is pure, and not thread-safe.
/// </summary>
/// <remarks>
/// The alerts of one problem stay in order. An alert that keeps failing does not block those of other problems.
/// </remarks>
internal sealed class AlertOutbox
{
    public const int Capacity = 10_000;

    private const int FirstBackoffMs = 1_000;
    private const int LongestBackoffMs = 60_000;
    private const int RetryAfterMsMax = 3_600_000;

    private readonly List<Alert> _alerts = [];

    /// <summary>The keys that have failed, and wait until every other key has had an attempt.</summary>
    private readonly HashSet<string> _deferred = [];

    private int _backoffMs;

    public int Count => _alerts.Count;

    /// <summary>
    /// The watcher then stops reading problems. It drops no alert, and reports those that are still open later.
    /// </summary>
    public bool IsFull => Count >= Capacity;

    public void Add(Alert alert) => _alerts.Add(alert);

    /// <summary>Returns the alert to send next, or null.</summary>
    public Alert? Peek()
    {
        if (_alerts.Find(alert => !_deferred.Contains(alert.Finding.Key)) is { } next)
        {
            return next;
        }

        _deferred.Clear();
        return _alerts.FirstOrDefault();
    }

    public void NoteDelivered(Alert alert)
    {
        _alerts.Remove(alert);
        _backoffMs = 0;
    }

    /// <summary>Returns the backoff before the next attempt, in milliseconds.</summary>
    public int NoteFailed(Alert alert, TimeSpan retryAfter)
    {
        _deferred.Add(alert.Finding.Key);
        _backoffMs = Math.Clamp(2 * _backoffMs, FirstBackoffMs, LongestBackoffMs);
        return (int)Math.Clamp(retryAfter.TotalMilliseconds, _backoffMs, RetryAfterMsMax);
    }
}

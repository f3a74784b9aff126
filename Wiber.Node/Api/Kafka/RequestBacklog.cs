namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Bounds how long the requests of a throttled connection queue. librdkafka ignores <c>throttle_time_ms</c>, and its timeouts run
/// while requests wait in socket buffers. The rule notes how much is queued, and times how long it takes to read that much.
/// </summary>
internal sealed class RequestBacklog
{
    /// <summary>What a blocked client holds: the largest send buffer of Linux, and two requests.</summary>
    private const int UnsentBytes = 6 * 1024 * 1024;

    private const int TimeoutMsMin = 1_000;

    private long _bytes;
    private long _notedMs;

    public bool IsEmpty => _bytes == 0;

    /// <summary>Counts a request of any kind, with its size field.</summary>
    public void NoteRead(int bytes) => _bytes = Math.Max(0, _bytes - bytes);

    /// <summary>Whether a queued request may be older than the timeout.</summary>
    /// <param name="unreadBytes">What has arrived after the current request.</param>
    /// <param name="isInputFull">Whether flow control may hold back more.</param>
    /// <param name="timeoutMs">The timeout of the current request.</param>
    /// <param name="nowMs">The elapsed time.</param>
    public bool IsOverdue(long unreadBytes, bool isInputFull, int timeoutMs, long nowMs)
    {
        long queued = unreadBytes + (isInputFull ? UnsentBytes : 0);
        (_bytes, _notedMs) = IsEmpty ? (queued, nowMs) : (Math.Min(_bytes, queued), _notedMs);
        return !IsEmpty && nowMs - _notedMs >= Math.Max(timeoutMs, TimeoutMsMin);
    }
}

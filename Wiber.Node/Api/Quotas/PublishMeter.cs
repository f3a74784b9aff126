namespace Wiber.Node.Api.Quotas;

/// <summary>
/// Measures the bytes that a token publishes, and limits them with a leaky bucket. A request is charged after its admission and
/// delays the next one, so a batch of any size eventually passes. Thread-safe.
/// </summary>
internal sealed class PublishMeter
{
    /// <summary>Longer than the shortest Retry-After, so that a client that waits loses none of its rate.</summary>
    public const int BurstMs = 2_000;

    public const int WindowMs = 5_000;

    private readonly Lock _gate = new();
    private double _level;
    private long _drainedMs;
    private long _window;
    private long _windowBytes;
    private long _previousBytes;

    public void Charge(long bytes, long nowMs)
    {
        lock (_gate)
        {
            Roll(nowMs);
            _windowBytes += bytes;
            _level += bytes;
        }
    }

    /// <summary>Returns how long the token must wait before its next request.</summary>
    /// <param name="bytesPerSecond">The quota, or null if there is none.</param>
    /// <param name="nowMs">The monotonic time.</param>
    public int FindDelayMs(long? bytesPerSecond, long nowMs)
    {
        lock (_gate)
        {
            long elapsedMs = Math.Max(0, nowMs - _drainedMs);
            _drainedMs += elapsedMs;
            if (bytesPerSecond is not { } rate)
            {
                _level = 0;
                return 0;
            }

            _level = Math.Max(0, _level - (elapsedMs / 1_000.0 * rate));
            return (int)Math.Clamp(Math.Ceiling(_level * 1_000 / rate) - BurstMs, 0, int.MaxValue);
        }
    }

    /// <summary>The bytes per second of the last complete window.</summary>
    public long Measure(long nowMs)
    {
        lock (_gate)
        {
            Roll(nowMs);
            return _previousBytes * 1_000 / WindowMs;
        }
    }

    private void Roll(long nowMs)
    {
        if (nowMs / WindowMs is var window && window > _window)
        {
            (_previousBytes, _windowBytes, _window) = (window == _window + 1 ? _windowBytes : 0, 0, window);
        }
    }
}

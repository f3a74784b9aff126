namespace Wiber.Node.Api.Quotas;

/// <summary>Measures the bytes that a token publishes, and limits them with a <see cref="FairRate"/> if it has a quota. Thread-safe.</summary>
internal sealed class PublishMeter(Func<long?> findQuota, Func<long> elapsedMs)
{
    public const int WindowMs = 5_000;

    private readonly Lock _gate = new();
    private readonly HashSet<RateKey> _connected = [];
    private FairRate? _rate;
    private long _window;
    private long _windowBytes;
    private long _previousBytes;

    public long? Quota => findQuota();

    /// <summary>Reuses the key of a closed connection of the same origin, so that a client keeps its debt when it reconnects.</summary>
    public RateKey Connect(object origin)
    {
        lock (_gate)
        {
            var key = new RateKey(origin, 0, IsKafka: true);
            while (!_connected.Add(key))
            {
                key = key with { Id = key.Id + 1 };
            }

            return key;
        }
    }

    public void Disconnect(RateKey key)
    {
        lock (_gate)
        {
            _connected.Remove(key);
        }
    }

    public void Charge(RateKey key, long bytes)
    {
        lock (_gate)
        {
            long nowMs = elapsedMs();
            Roll(nowMs);
            _windowBytes += bytes;
            _rate?.Charge(key, bytes, nowMs);
        }
    }

    /// <inheritdoc cref="FairRate.FindDelayMs"/>
    public int FindDelayMs(RateKey key, long bytes)
    {
        lock (_gate)
        {
            long nowMs = elapsedMs();
            return Advance(nowMs)?.FindDelayMs(key, bytes, nowMs) ?? 0;
        }
    }

    /// <inheritdoc cref="FairRate.Promise"/>
    public int Promise(RateKey key)
    {
        lock (_gate)
        {
            long nowMs = elapsedMs();
            return Advance(nowMs)?.Promise(key, nowMs) ?? 0;
        }
    }

    /// <summary>The bytes per second of the last complete window.</summary>
    public long Measure()
    {
        lock (_gate)
        {
            Roll(elapsedMs());
            return _previousBytes * 1_000 / WindowMs;
        }
    }

    private FairRate? Advance(long nowMs)
    {
        if (Quota is not { } quota)
        {
            return _rate = null;
        }

        _rate ??= new FairRate(nowMs);
        _rate.Advance(quota, nowMs);
        return _rate;
    }

    private void Roll(long nowMs)
    {
        if (nowMs / WindowMs is var window && window > _window)
        {
            (_previousBytes, _windowBytes, _window) = (window == _window + 1 ? _windowBytes : 0, 0, window);
        }
    }
}

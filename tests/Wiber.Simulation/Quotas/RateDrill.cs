using Wiber.Node.Api.Quotas;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Quotas;

/// <summary>Producers of both protocols, with batches of different sizes, that want more than their token's rate.</summary>
internal sealed class RateDrill(QuotaDrill drill)
{
    private const int Rate = 100_000;
    private const int WarmUpSeconds = 120;
    private const int Seconds = 600;

    private readonly PublishMeter _meter = new(() => Rate, () => drill.NowMs);
    private readonly long[] _stored = new long[drill.Random.Next(1, 9)];
    private ulong _lastId;

    public void RunProducers()
    {
        for (int i = 0; i < _stored.Length; i++)
        {
            int producer = i;
            int bytes = PickBytes();
            RateKey key = drill.Random.Next(2) == 0 ? _meter.Connect("rdkafka") : NextKey();
            drill.After(drill.Random.Next(10_000), () => Produce(producer, key, bytes, noticeMs: int.MaxValue));
        }

        SendSmall();
        Measure();
        Check.That(
            _stored.Min() >= 0.8 * Rate * Seconds / _stored.Length, $"a producer got less than its share: {string.Join(", ", _stored)}");
    }

    /// <summary>Each batch comes from a new producer, as from a shell loop.</summary>
    public void RunShortLived()
    {
        for (int i = 0; i < _stored.Length; i++)
        {
            Loop(PickBytes());
        }

        Measure();

        void Loop(int bytes) => Send(NextKey(), bytes, _ =>
        {
            _stored[0] += bytes;
            drill.After(drill.Random.Next(1, 20), () => Loop(bytes));
        });
    }

    private int PickBytes() => 8_000 << drill.Random.Next(7);

    private RateKey NextKey() => new(null, ++_lastId);

    private RateKey Mutate(RateKey key) => drill.Mutant == Mutant.ProducersShareOneDebt ? default : key;

    private void Measure()
    {
        drill.Pass(WarmUpSeconds * 1_000);
        Array.Clear(_stored);
        drill.Pass(Seconds * 1_000);
        drill.Events.Clear();
        double share = (double)_stored.Sum() / Rate / Seconds;
        Check.That(share is >= 0.9 and <= 1.1, $"the token has published {share} times its rate");
    }

    private void SendSmall() => Send(NextKey(), 100, waitedMs =>
    {
        Check.That(waitedMs == 0, $"a small message waited {waitedMs} ms for other producers");
        drill.After(drill.Random.Next(5_000), SendSmall);
    });

    private void Produce(int producer, RateKey key, int bytes, int noticeMs) => Send(key, bytes, waitedMs =>
    {
        Check.That(waitedMs <= noticeMs, $"a producer was told {noticeMs} ms, and waited {waitedMs} ms for other producers");
        _stored[producer] += bytes;
        int nextMs = key.IsKafka ? _meter.Promise(Mutate(key)) : int.MaxValue;
        if (key.IsKafka && drill.Random.Next(4) == 0)
        {
            _meter.Disconnect(key);
            key = _meter.Connect("rdkafka");
        }

        // Java waits for the announced time by itself, and librdkafka does not.
        int pauseMs = key.IsKafka && producer % 2 == 0 ? nextMs : 0;
        drill.After(pauseMs + drill.Random.Next(1, 20), () => Produce(producer, key, bytes, nextMs - pauseMs));
    });

    private void Send(RateKey key, int bytes, Action<long> stored, long waitedMs = 0)
    {
        if (_meter.FindDelayMs(Mutate(key), bytes) is > 0 and var delayMs)
        {
            // Retry-After has whole seconds.
            int waitMs = key.IsKafka ? Math.Min(delayMs, 1_000) : ((delayMs + 999) / 1_000 * 1_000) + drill.Random.Next(100);
            drill.After(waitMs, () => Send(key, bytes, stored, waitedMs + waitMs));
            return;
        }

        _meter.Charge(Mutate(key), bytes);
        drill.Trace.Mix(key.Id);
        drill.Trace.Line("", $"{key} publishes {bytes} bytes after {waitedMs} ms");
        drill.Tally.Add(waitedMs > 0 ? "batches throttled" : "batches not throttled");
        stored(waitedMs);
    }
}

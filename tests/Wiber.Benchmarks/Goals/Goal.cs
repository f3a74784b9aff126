using Wiber.Benchmarks.Systems.Nats;
using Wiber.Benchmarks.Systems.Wiber;

namespace Wiber.Benchmarks.Goals;

/// <summary>A limit for the ratio of two measurements of the same round.</summary>
/// <param name="Id">The name on the command line. Several goals can share it.</param>
/// <param name="Case">The text in the table.</param>
/// <param name="Measured">The numerator.</param>
/// <param name="Baseline">The denominator.</param>
/// <param name="Limit">The lowest acceptable ratio of rates, or the highest of costs. Null if the ratio is only reported.</param>
internal sealed record Goal(string Id, string Case, Probe Measured, Probe Baseline, double? Limit)
{
    public static readonly string[] Ids =
        ["activity", "loop", "publish", "p99", "p50", "floor", "trimmed", "memory", "tls", "start"];

    public bool IsMinimum => Measured.Unit == Probe.Rate;

    public string? Obstacle => Measured.Obstacle ?? Baseline.Obstacle;

    /// <summary>Creates the goals that the options select. Goals share a probe that they have in common.</summary>
    public static Goal[] Create(BenchmarkOptions options)
    {
        var probes = new ClusterProbes(options);
        var memory = new LinkMemory(options.SaturationDuration);
        var wiber = new WiberSystem(WiberWay.Client);
        var secure = new WiberSystem(WiberWay.Client) { IsSecure = true };
        var nats = new NatsSystem(isSynced: false);
        Probe tail = probes.TailAfterBulkLoad(wiber, TimeSpan.MaxValue);
        Probe one = probes.OneInFlight(wiber);
        Probe many = probes.ManyProducers(wiber);
        (Probe median, Probe quietTail) = probes.HandlerLatency(wiber);
        (Probe natsMedian, Probe natsTail) = probes.HandlerLatency(nats);
        string tailCase = $"publish to handler, p99, after {options.ReadBackMessages:N0} messages";
        Goal[] all =
        [
            new("activity", "64 producers under an `Activity`", probes.ManyProducers(wiber, hasActivity: true), many, 0.9),
            new("loop", "`Send-WiberMessage` in a `foreach`, against one in flight", probes.SendLoop(wiber), one, 0.7),
            new("publish", "one in flight", one, probes.OneInFlight(nats), 1),
            new("publish", "64 producers", many, probes.ManyProducers(nats), 1.1),
            new("p99", tailCase, tail, probes.TailAfterBulkLoad(new NatsSystem(isSynced: true), options.FillMax), 1.5),
            new("p99", tailCase, tail, probes.TailAfterBulkLoad(nats, TimeSpan.MaxValue), 1.5),
            new("p50", "publish to handler, p50", median, natsMedian, 1),
            new("p50", "publish to handler, p99", quietTail, natsTail, 1.2),
            new("floor", "one in flight", one, probes.Floor(), 0.8),
            new("trimmed", "one in flight, trimmed nodes", probes.OneInFlight(WiberBuildSystem.Trimmed), one, Limit: null),
            new("memory", "leader's peak memory, largest requests, slow link", memory.Peak, memory.Idle, 5),
            Bench("--producers 1"),
            Bench("--producers 64"),
            Bench("--producers 4 --batch 1000"),
            new("start", "cold start, TLS and tokens", probes.ColdStart(secure), probes.ColdStart(wiber), 2),
        ];
        return [.. all.Where(goal => options.Goals.Contains(goal.Id))];

        Goal Bench(string load) =>
            new("tls", $"`wiber bench {load}`, TLS and tokens", probes.Bench(secure, load), probes.Bench(wiber, load), 0.85);
    }
}

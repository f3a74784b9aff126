using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks.Reports;

/// <summary>What a figure of Wiber is to be.</summary>
/// <param name="Workload">The letter of the workload that it comes from.</param>
/// <param name="Name">What is measured.</param>
/// <param name="Unit">What stands behind its figures.</param>
/// <param name="Limit">The figure to reach.</param>
/// <param name="Measure">Takes the figure from those of the systems; null if one that it needs was not measured.</param>
internal sealed record Goal(
    string Workload, string Name, string Unit, double Limit, Func<IReadOnlyDictionary<string, Figures>, double?> Measure)
{
    private const double Megabyte = 1e6;

    /// <summary>The goals for latency and memory, and those that keep tuning from costing throughput or failover time.</summary>
    public static readonly IReadOnlyList<Goal> Main =
    [
        .. LatencyAndMemory(SystemNames.Wiber),
        .. LatencyAndMemory(SystemNames.WiberTls),
        .. new[] { "B", "C", "D" }.Select(workload => Speed(workload, SystemNames.Wiber, 1, SystemNames.WiberBaseline)),
        Cost("E", "median", SystemNames.Wiber, 1, figures => figures.MedianTime.Ticks, SystemNames.WiberBaseline),
    ];

    /// <summary>The other goals, in the order of the workloads.</summary>
    public static readonly IReadOnlyList<Goal> Others =
    [
        .. new[] { ("A", 0.8), ("B", 0.7) }.SelectMany(each => (Goal[])
        [
            Speed(each.Item1, SystemNames.Wiber, 1),
            Speed(each.Item1, SystemNames.WiberHttp, each.Item2),
        ]),
        Speed("B", SystemNames.Wiber, 0.75, SystemNames.Floor),
        Cost("B", "CPU time", SystemNames.Wiber, 1, figures => figures.CpuPerMillion),
        Speed("C", SystemNames.Wiber, 15) with { PayloadBytes = 256 },
        Speed("C", SystemNames.Wiber, 6) with { PayloadBytes = 1024 },
        Speed("D", SystemNames.Wiber, 3) with { PayloadBytes = 256 },
        Speed("D", SystemNames.Wiber, 2) with { PayloadBytes = 1024 },
        OfWiber("D", "a client that only counts", "MB/s", 1_000, figures => figures.CountedBytesPerSecond / Megabyte) with
        {
            IsMost = false,
        },
        new("A", "latency of `wiber-kafka` / `wiber`", "x", 1.2, systems => Ratio(
            systems, SystemNames.Wiber, SystemNames.WiberKafka, figures => figures.MessagesPerSecond)) { IsMost = true },
        Speed("A", SystemNames.Wiber, 0.9, SystemNames.WiberBaseline),
        .. new[] { "A", "B", "C" }.SelectMany(workload => (Goal[])
        [
            Speed(workload, SystemNames.WiberTls, 0.85, SystemNames.Wiber),
            Cost(workload, "p99", SystemNames.Wiber, 1.5, Latency(0.99), SystemNames.WiberBaseline),
        ]),
        new("D", "speed of `wiber-archive` / `wiber`", "x", 0.5, systems => Ratio(
            systems, SystemNames.WiberArchive, SystemNames.Wiber, figures => figures.MessagesPerSecond)),
        OfKafka("C", 200_000),
        OfKafka("D", 500_000),
        OfWiber("E", "time to an acknowledgement, median", "ms", 20, figures => figures.MedianTime.TotalMilliseconds),
        OfWiber("E", "time to an acknowledgement, worst", "ms", 100, figures => figures.Times[^1].TotalMilliseconds),
        OfWiber("F", "time to an acknowledgement, median", "ms", 150, figures => figures.MedianTime.TotalMilliseconds),
        Speed("H", SystemNames.Wiber, 2, SystemNames.RabbitMq),
        Speed("H", SystemNames.Variant(QueueWorkload.Backlog), 1, SystemNames.Wiber),
        Speed("I", SystemNames.Wiber, 7, SystemNames.Variant(QueueWorkload.OneWorker)),
    ];

    /// <summary>The limit is the most that the figure may be, and not the least.</summary>
    public bool IsMost { get; init; }

    /// <summary>The only size of payloads that it is for; null for all.</summary>
    public int? PayloadBytes { get; init; }

    public bool IsFor(WorkloadKey workload) =>
        workload.Letter == Workload && (PayloadBytes is null || PayloadBytes == workload.PayloadBytes);

    /// <summary>Whether a figure is good enough.</summary>
    public bool IsMetBy(double figure) => IsMost ? figure <= Limit : figure >= Limit;

    private static Goal[] LatencyAndMemory(string system) =>
    [
        Cost("J", "p50", system, 1, Latency(0.5)),
        Cost("J", "p99", system, 1.2, Latency(0.99)),
        Cost("J", "p999", system, 2, Latency(0.999)),
        Speed("A", system, 0.9, SystemNames.Floor),
        Cost("F", "idle RSS", system, 2, figures => figures.ResidentBytes),
        Cost("F", "idle PSS", system, 2, figures => figures.ProportionalBytes),
        .. new[] { "B", "C", "J" }.SelectMany(workload => (Goal[])
        [
            Cost(workload, "RSS", system, 1.5, figures => figures.ResidentBytes),
            Cost(workload, "PSS", system, 1.5, figures => figures.ProportionalBytes),
        ]),
    ];

    private static Func<Figures, double?> Latency(double part) => figures => figures.Latencies?.Percentile(part).Ticks;

    private static Goal Cost(
        string workload, string metric, string system, double limit, Func<Figures, double?> figure, string other = SystemNames.Nats) =>
        new(workload, $"{metric} of `{system}` / `{other}`", "x", limit, systems => Ratio(systems, system, other, figure)) { IsMost = true };

    private static Goal Speed(string workload, string system, double limit, string other = SystemNames.Nats) => new(
        workload,
        $"speed of `{system}` / `{other}`",
        "x",
        limit,
        systems => Ratio(systems, system, other, figures => figures.MessagesPerSecond));

    private static Goal OfKafka(string workload, double limit) => new(
        workload,
        $"speed of `{SystemNames.WiberKafka}`",
        "messages/s",
        limit,
        systems => systems.GetValueOrDefault(SystemNames.WiberKafka)?.MessagesPerSecond) { PayloadBytes = 256 };

    private static Goal OfWiber(string workload, string name, string unit, double limit, Func<Figures, double?> figure) =>
        new(workload, name, unit, limit, systems => systems.GetValueOrDefault(SystemNames.Wiber) is { } wiber ? figure(wiber) : null)
        {
            IsMost = true,
        };

    private static double? Ratio(
        IReadOnlyDictionary<string, Figures> systems, string system, string other, Func<Figures, double?> figure) =>
        systems.TryGetValue(system, out Figures? one) && systems.TryGetValue(other, out Figures? two)
            ? figure(one) / figure(two)
            : null;
}

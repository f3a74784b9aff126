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
    private const double Percent = 100;

    /// <summary>All goals, in the order of the workloads.</summary>
    public static readonly IReadOnlyList<Goal> All =
    [
        .. new[] { ("A", 0.8), ("B", 0.7) }.SelectMany(each => (Goal[])
        [
            Speed(each.Item1, SystemNames.Wiber, 1),
            Speed(each.Item1, SystemNames.WiberHttp, each.Item2),
            new(each.Item1, "speed of `wiber` / `floor`", "%", 75, systems => Percent * Ratio(
                systems, SystemNames.Wiber, SystemNames.Floor, figures => figures.MessagesPerSecond)),
        ]),
        new("B", "processor time of `wiber` / `nats`", "x", 1, systems => Ratio(
            systems, SystemNames.Wiber, SystemNames.Nats, figures => figures.CpuPerMillion)) { IsMost = true },
        Speed("C", SystemNames.Wiber, 15) with { PayloadBytes = 256 },
        Speed("C", SystemNames.Wiber, 6) with { PayloadBytes = 1024 },
        OfWiber("C", "memory of three nodes", "MB", 200, figures => figures.ResidentBytes / Megabyte) with { PayloadBytes = 256 },
        Speed("D", SystemNames.Wiber, 3) with { PayloadBytes = 256 },
        Speed("D", SystemNames.Wiber, 2) with { PayloadBytes = 1024 },
        OfWiber("D", "a client that only counts", "MB/s", 1_000, figures => figures.CountedBytesPerSecond / Megabyte) with
        {
            IsMost = false,
        },
        new("A", "latency of `wiber-kafka` / `wiber`", "x", 1.2, systems => Ratio(
            systems, SystemNames.Wiber, SystemNames.WiberKafka, figures => figures.MessagesPerSecond)) { IsMost = true },
        .. new[] { "A", "B", "C" }.SelectMany(workload => (Goal[])
        [
            new(workload, "speed of `wiber` / `wiber-baseline`", "x", 0.9, systems => Ratio(
                systems, SystemNames.Wiber, SystemNames.WiberBaseline, figures => figures.MessagesPerSecond)),
            new(workload, "p99 of `wiber` / `wiber-baseline`", "x", 1.5, systems => Ratio(
                systems, SystemNames.Wiber, SystemNames.WiberBaseline, figures => figures.Latencies?.Percentile(0.99).Ticks))
            {
                IsMost = true,
            },
        ]),
        new("D", "speed of `wiber-archive` / `wiber`", "x", 0.5, systems => Ratio(
            systems, SystemNames.WiberArchive, SystemNames.Wiber, figures => figures.MessagesPerSecond)),
        OfKafka("C", 200_000),
        OfKafka("D", 500_000),
        OfWiber("E", "time to an acknowledgement, median", "ms", 20, figures => figures.MedianTime.TotalMilliseconds),
        OfWiber("E", "time to an acknowledgement, worst", "ms", 100, figures => figures.Times[^1].TotalMilliseconds),
        OfWiber("F", "time to an acknowledgement, median", "ms", 150, figures => figures.MedianTime.TotalMilliseconds),
        OfWiber("F", "memory of three idle nodes", "MB", 110, figures => figures.IdleBytes / Megabyte),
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

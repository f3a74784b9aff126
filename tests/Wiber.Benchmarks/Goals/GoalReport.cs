using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Goals;

/// <summary>Writes the table of the goals, and its section of the results page.</summary>
internal static class GoalReport
{
    /// <summary>Creates a row for each goal from the rounds in which both of its probes were measured.</summary>
    public static IEnumerable<string> Table(IEnumerable<Goal> goals, IReadOnlyList<Dictionary<Probe, double>> rounds) => TextTable.Align(
        [
            ["case", "baseline", "measured", "baseline's", "ratio", "spread", "goal", "met"],
            .. goals.Select(goal => Row(
                goal, [.. rounds.Where(each => each.ContainsKey(goal.Measured) && each.ContainsKey(goal.Baseline))])),
        ],
        textColumns: 2);

    public static string Section(BenchmarkOptions options, string commandLine, bool isNative, string[] table, Probe[] probes)
    {
        IEnumerable<IBenchmarkSystem> others = probes.Select(probe => probe.System).OfType<IBenchmarkSystem>()
            .Where(system => system.Name != SystemNames.Wiber).DistinctBy(system => system.Name);
        string[] lines =
        [
            "### Goals",
            "",
            $"Each goal is a ratio of two measurements of the same round, on new clusters of {(isNative ? "native" : "portable")} nodes. "
                + "`ratio` is the median of the rounds'",
            "ratios, and `spread` has the lowest and the highest. `measured` and `baseline's` are medians too, so their quotient can differ.",
            "",
            .. table,
            "",
            "| Parameter | Value |",
            "|---|---|",
            $"| machine | {options.Machine} |",
            $"| rounds | {options.Rounds}, with payloads of {options.PayloadBytes[0]:N0} bytes |",
            $"| p99 after messages | workload J at {options.Rate:N0} messages/s "
                + $"for {Seconds(options.AfterBulkLoadDuration)}, from the moment that D has "
                + $"stored and read its messages. {SystemNames.NatsSync} stores only as many as it can in {Seconds(options.FillMax)} |",
            $"| p50, p99 | J for {Seconds(options.LongDuration)}, without D |",
            $"| rates | {Seconds(options.Duration)} each |",
            $"| memory | RSS in one run of {Seconds(options.SaturationDuration)} under the load of the links trial, "
                + $"with TLS; {SaturatingLoad.DefaultLink} |",
            $"| cold start | F, the median of {ClusterProbes.ColdStarts} starts per round; certificates and tokens already exist |",
            .. others.Select(system => $"| {system.Name} | {system.Description} |"),
            "",
            "[Contributing](../../CONTRIBUTING.md) shows how to build the programs. [Bottlenecks](../internals/tuning.md#bottlenecks) "
                + "explains the misses.",
            "",
            "```sh",
            "export WIBER_TRIMMED_NODE=$PWD/out/trimmed/wiber-node NATS_SERVER=/path/to/nats-server",
            PageSection.Command(commandLine, isNative),
            "```",
        ];
        return string.Join('\n', lines) + "\n";
    }

    private static string Seconds(TimeSpan time) => $"{time.TotalSeconds:0.#} s";

    private static string[] Row(Goal goal, Dictionary<Probe, double>[] rounds)
    {
        double[] ratios = [.. rounds.Select(round => round[goal.Measured] / round[goal.Baseline])];
        double? ratio = ratios is [] ? null : ratios.Median();
        bool isMet = goal.IsMinimum ? ratio >= goal.Limit : ratio <= goal.Limit;
        return
        [
            goal.Case,
            goal.Baseline.Subject,
            Value(goal.Measured),
            Value(goal.Baseline),
            TextTable.Number(ratio),
            goal.Measured.RunsOnce ? TextTable.NotMeasured : TextTable.Spread(ratios),
            goal.Limit is null ? "none" : $"{(goal.IsMinimum ? "at least" : "at most")} {goal.Limit:0.##}",
            ratio is null || goal.Limit is null ? TextTable.NotMeasured : isMet ? "yes" : "**no**",
        ];

        string Value(Probe probe) =>
            rounds is [] ? TextTable.NotMeasured : $"{TextTable.Number(rounds.Select(round => round[probe]).Median())} {probe.Unit}";
    }
}

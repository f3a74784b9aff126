using Wiber.Benchmarks.Reports;
using Wiber.Testing;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Writes the table of the everyday cases, and its section of the results page.</summary>
internal static class EverydayReport
{
    private const string Heading = "### Everyday use";
    private const double Megabyte = 1e6;
    private const int GoalColumns = 2;

    /// <summary>Creates a row for each case from the rounds in which both of its sides were measured.</summary>
    public static IEnumerable<string> Table(
        IEnumerable<EverydayCase> cases, IReadOnlyList<Dictionary<CaseSide, SideResult>> rounds, bool hasGoals)
    {
        string[][] rows =
        [
            ["case", "baseline", "measured", "baseline's", "ratio", "spread", "peak MB", "PSS MB", "goal", "met"],
            .. cases
                .Select(each => Row(each, RoundsOf(each, rounds)))
                .OfType<string[]>(),
        ];
        return TextTable.Align([.. rows.Select(row => hasGoals ? row : row[..^GoalColumns])], textColumns: 2);
    }

    /// <summary>Creates a blank line and a table of the median requests and log entries per job, if any side runs jobs.</summary>
    public static IEnumerable<string> CostTable(
        IEnumerable<CaseSide> sides, IReadOnlyList<Dictionary<CaseSide, SideResult>> rounds)
    {
        string[][] rows =
        [
            .. from side in sides
               let results = rounds.Select(round => round.GetValueOrDefault(side)).OfType<SideResult>().ToArray()
               where side.JobCount is not null && results.Length > 0
               select (string[])[side.Name, PerJob(side, results, each => each.Requests),
                   PerJob(side, results, each => each.Entries)],
        ];
        return rows is [] ? []
            : ["", .. TextTable.Align([["case", "requests per job", "log entries per job"], .. rows], textColumns: 1)];

        static string PerJob(CaseSide side, SideResult[] results, Func<SideResult, long> count) =>
            FormattableString.Invariant($"{results.Select(each => (double)count(each)).Median() / side.JobCount:0.000}");
    }

    public static string Section(BenchmarkOptions options, string commandLine, bool isNative, IEnumerable<string> table) => $"""
        {Heading}

        Each case is compared with a baseline, on new clusters of {(isNative ? "native" : "portable")} nodes. `ratio` is the median over the rounds, `spread` has the
        lowest and the highest ratio, and `peak MB` is the sum of the three nodes' peak RSS. `PSS MB` is their proportional set size at the
        end. A is the workload above. An import of more than {options.Lines.Min():N0} lines runs once, and is compared with each round of its baseline.

        {string.Join('\n', table)}

        Rounds: {options.Rounds}. Timed measurements: {options.Duration.TotalSeconds:0.#} s each. Payloads: {options.CasePayloadBytes:N0} bytes.
        Machine: {options.Machine}.

        ```sh
        {PageSection.Command(commandLine, isNative)}
        ```

        """.ReplaceLineEndings("\n");

    private static Dictionary<CaseSide, SideResult>[] RoundsOf(EverydayCase each, IEnumerable<Dictionary<CaseSide, SideResult>> rounds) =>
        [.. rounds.Where(round => round.ContainsKey(each.Measured) && round.ContainsKey(each.Baseline))];

    private static double[] RatiosOf(EverydayCase each, IEnumerable<Dictionary<CaseSide, SideResult>> rounds) =>
        [.. RoundsOf(each, rounds).Select(round => round[each.Measured].Value / round[each.Baseline].Value)];

    private static string Verdict(EverydayCase each, double[] ratios) => each.IsMetBy(ratios.Median()) ? "yes" : "**no**";

    private static string[]? Row(EverydayCase each, Dictionary<CaseSide, SideResult>[] rounds)
    {
        if (rounds.Length == 0)
        {
            return null;
        }

        double[] ratios = RatiosOf(each, rounds);
        return
        [
            each.Measured.Name,
            each.Baseline.Name,
            Value(each.Measured),
            Value(each.Baseline),
            TextTable.Number(ratios.Median()),
            TextTable.Spread(ratios),
            TextTable.Number(rounds.Select(round => round[each.Measured].PeakBytes / Megabyte).Median()),
            TextTable.Number(rounds.Select(round => round[each.Measured].ProportionalBytes / Megabyte).Median()),
            each.GoalText,
            Verdict(each, ratios),
        ];

        string Value(CaseSide side) => $"{TextTable.Number(rounds.Select(round => round[side].Value).Median())} {side.Unit}";
    }
}

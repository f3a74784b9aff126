using System.Text.RegularExpressions;
using Wiber.Benchmarks.Reports;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Writes the table of the everyday cases, and its section of the results page.</summary>
internal static partial class EverydayReport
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
            ["case", "baseline", "measured", "baseline's", "ratio", "spread", "peak MB", "goal", "met"],
            .. cases
                .Select(each => Row(each, [.. rounds.Where(one => one.ContainsKey(each.Measured) && one.ContainsKey(each.Baseline))]))
                .OfType<string[]>(),
        ];
        return TextTable.Align([.. rows.Select(row => hasGoals ? row : row[..^GoalColumns])], textColumns: 2);
    }

    public static string Section(BenchmarkOptions options, string commandLine, bool isNative, IEnumerable<string> table) => $"""
        {Heading}

        Each case is compared with a baseline, on new clusters of {(isNative ? "native" : "portable")} nodes. `ratio` is the median over the rounds, `spread` has the
        lowest and the highest ratio, and `peak MB` is the sum of the three nodes' peak memory. A, B and C are the workloads above.

        {string.Join('\n', table)}

        Rounds: {options.Rounds}. Timed measurements: {options.Duration.TotalSeconds:0.#} s each. Payloads: {options.PayloadBytes[0]:N0} bytes.
        Machine: {options.Machine}.

        ```sh
        {ExportPrograms(isNative)}dotnet run -c Release --project tests/Wiber.Benchmarks -- {commandLine}
        ```

        """.ReplaceLineEndings("\n");

    /// <summary>Replaces the section in a page, or appends it if the page has none.</summary>
    public static string ReplaceSection(string page, string section)
    {
        page = page.ReplaceLineEndings("\n");
        return SectionPattern().Match(page) is { Success: true } old
            ? page[..old.Index] + section + page[(old.Index + old.Length)..]
            : $"{page}\n{section}";
    }

    private static string ExportPrograms(bool isNative) =>
        !isNative ? ""
        : string.IsNullOrEmpty(Environment.GetEnvironmentVariable("WIBER_CONSOLE")) ? "export WIBER_NODE=$PWD/out/native/wiber-node\n"
        : "export WIBER_NODE=$PWD/out/native/wiber-node WIBER_CONSOLE=$PWD/out/native/wiber\n";

    private static string[]? Row(EverydayCase each, Dictionary<CaseSide, SideResult>[] rounds)
    {
        if (rounds.Length == 0)
        {
            return null;
        }

        double[] ratios = [.. rounds.Select(round => round[each.Measured].Value / round[each.Baseline].Value)];
        return
        [
            each.Measured.Name,
            each.Baseline.Name,
            Value(each.Measured),
            Value(each.Baseline),
            TextTable.Number(Median(ratios)),
            TextTable.Spread(ratios),
            TextTable.Number(Median(rounds.Select(round => round[each.Measured].PeakBytes / Megabyte))),
            $"{(each.Measured.IsLatency ? "at most" : "at least")} {each.Goal:0.##}",
            each.IsMetBy(Median(ratios)) ? "yes" : "**no**",
        ];

        string Value(CaseSide side) => $"{TextTable.Number(Median(rounds.Select(round => round[side].Value)))} {side.Unit}";
    }

    private static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    [GeneratedRegex($@"^{Heading}\n.*?(?=\n###? |\z)", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex SectionPattern();
}

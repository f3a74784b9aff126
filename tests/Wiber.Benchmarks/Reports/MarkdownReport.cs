using Wiber.Benchmarks.Floor;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks.Reports;

/// <summary>A run as a document: the tables, and then the command, the machine and the settings that matter.</summary>
internal static class MarkdownReport
{
    private const string NodeFolder = "out/native";

    /// <summary>Writes the document.</summary>
    /// <param name="options">What was asked for.</param>
    /// <param name="commandLine">The same as it was typed.</param>
    /// <param name="isNative">The nodes of Wiber were native code.</param>
    /// <param name="measured">The systems that were measured.</param>
    /// <param name="skipped">A sentence for each system that was not.</param>
    /// <param name="results">The figures.</param>
    public static string Write(
        BenchmarkOptions options,
        string commandLine,
        bool isNative,
        IReadOnlyList<IBenchmarkSystem> measured,
        IReadOnlyList<string> skipped,
        ResultSet results)
    {
        string command = $"dotnet run -c Release --project tests/Wiber.Benchmarks -- {commandLine}".TrimEnd();
        string[] lines =
        [
            "# Benchmarks",
            "",
            "Wiber and other systems run the same workloads, one system at a time. The load generator and a system's three servers share one",
            "machine. Results vary by machine and by day, so compare only numbers from the same run. [Method](#method) explains the columns.",
            .. ResultText.Tables(results).SelectMany(table => (string[])["", $"## {table.Heading}", "", .. table.Table]),
            "",
            "## Method",
            "",
            "`tests/Wiber.Benchmarks` generates this page.",
            "",
            "```sh",
            .. isNative
                ? [
                    $"dotnet publish Wiber.Node -c Release --use-current-runtime -p:PublishAot=true -o {NodeFolder}",
                    $"WIBER_NODE=$PWD/{NodeFolder}/wiber-node {command}",
                ]
                : (string[])[command],
            "```",
            "",
            "| Parameter | Value |",
            "|---|---|",
            $"| machine | {options.Machine} |",
            $"| rounds | {options.Rounds}; tables show medians, and latency percentiles over all rounds |",
            $"| A, B, C | {options.Duration.TotalSeconds:0.#} s each, after at least {2 * options.WarmUp.TotalSeconds:0.#} s of warm-up |",
            $"| D | {options.ReadBackMessages:N0} messages, or as many as a system stores in {options.FillMax.TotalSeconds:0.#} s |",
            "| E | time from a SIGKILL of the leader, at 2,000 messages/s, to the first acknowledgement of a later publish; "
                + $"kills per round: {options.Kills}, or fewer once they have taken {options.LongDuration.TotalSeconds:0.#} s |",
            "| F | time from starting three servers with empty data folders to the first acknowledged message; "
                + "certificates and tokens already exist |",
            $"| H | {options.Jobs:N0} stored jobs, after half as many as a warm-up; `{QueueWorkload.Backlog}` has "
                + $"{QueueWorkload.BacklogFactor * options.Jobs:N0} more waiting |",
            $"| I | jobs for {options.Duration.TotalSeconds:0.#} s; each worker has its own client and runs one job at a time |",
            $"| J | {options.Rate:N0} messages/s for {options.LongDuration.TotalSeconds:0.#} s to one durable consumer; "
                + "`wiber is` compares p50 |",
            "",
            "| Column | Meaning |",
            "|---|---|",
            "| `spread` | the lowest and the highest round of the preceding column |",
            "| `cpu s/M` | CPU seconds (user and system) of the three servers per million messages |",
            "| `flushes/msg` | disk flushes per message, by any process |",
            "| `RSS MB` | resident set size of the three servers after the workload; in F, while idle. A shared page counts for each server |",
            "| `PSS MB` | their proportional set size, which divides a shared page, such as program code, among the processes that map it |",
            "| `counting MB/s` | payload throughput of a client that only counts messages |",
            "| `count` | number of kills or starts measured |",
            "| `failed` | messages that were not acknowledged |",
            "| `lost` | acknowledged messages that were missing when everything was read back |",
            "",
            "| System | Configuration and durability |",
            "|---|---|",
            .. measured.Select(system => $"| {system.Name} | {system.Description} |"),
            .. options.HasFloor ? [$"| {SystemNames.Floor} | {FloorCluster.Description} |"] : Array.Empty<string>(),
            .. skipped.Select(line => $"| skipped | {line} |"),
            .. results.Failures.Select(failed => $"| {failed.System} | a round did not finish: {failed.Failure} |"),
        ];
        return string.Join('\n', lines) + "\n";
    }
}

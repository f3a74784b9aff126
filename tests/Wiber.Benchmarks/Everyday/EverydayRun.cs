using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Testing;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Measures each side of the cases once per round. Every other round runs backwards, so neither side is always first.</summary>
internal static class EverydayRun
{
    /// <summary>Prints the table, and writes it to the results page if the options name one.</summary>
    /// <returns>Whether a measurement failed, and the rows for the table of the main goals.</returns>
    public static async Task<(bool HasFailed, string[][] MainGoals)> RunAsync(
        BenchmarkOptions options, string commandLine, bool isNative, CancellationToken cancellationToken)
    {
        var cases = new List<EverydayCase>();
        var notes = new List<string>();
        EverydayCase[] selected = EverydayCase.Create(options);
        foreach (EverydayCase each in selected)
        {
            if ((each.Measured.Obstacle ?? each.Baseline.Obstacle ?? each.Baseline.System.FindObstacle()) is { } obstacle)
            {
                notes.Add($"The case \"{each.Measured.Name}\" is skipped: {obstacle}.");
                continue;
            }

            cases.Add(each);
        }

        CaseSide[] sides = [.. cases.SelectMany(each => (CaseSide[])[each.Measured, each.Baseline]).Distinct()];
        var rounds = new List<Dictionary<CaseSide, SideResult>>();
        bool hasFailed = false;
        for (int round = 1; round <= options.Rounds; round++)
        {
            Console.WriteLine($"round {round} of {options.Rounds}");
            rounds.Add([]);
            foreach (CaseSide side in (round % 2 == 1 ? sides : Enumerable.Reverse(sides)).Where(side => !side.RunsOnce))
            {
                await RecordAsync(side, [rounds[^1]]);
            }
        }

        // These run last, so that the writeback of their files disturbs no other measurement.
        foreach (CaseSide side in sides.Where(side => side.RunsOnce))
        {
            await RecordAsync(side, rounds);
        }

        string[] Table(bool hasGoals) =>
            [.. EverydayReport.Table(cases, rounds, hasGoals), .. notes.SelectMany(note => (string[])["", note])];
        Console.WriteLine($"\n{string.Join('\n', Table(hasGoals: true))}");
        if (options.MarkdownFile is { } file)
        {
            string page = File.Exists(file) ? File.ReadAllText(file) : "";
            string section = EverydayReport.Section(options, commandLine, isNative, Table(hasGoals: false));
            File.WriteAllText(file, EverydayReport.ReplaceSection(page, section));
        }

        return (hasFailed, [.. selected.Where(each => each.IsMain).Select(each => EverydayReport.GoalRow(each, rounds))]);

        async Task RecordAsync(CaseSide side, List<Dictionary<CaseSide, SideResult>> targets)
        {
            try
            {
                SideResult result = await MeasureAsync(side, cancellationToken);
                targets.ForEach(round => round[side] = result);
                Console.WriteLine($"  {side.Name}: {TextTable.Number(result.Value)} {side.Unit}");
            }
            catch (Exception error) when (!cancellationToken.IsCancellationRequested)
            {
                // Each client has its own exceptions, and the other sides can still be measured.
                hasFailed = true;
                notes.Add($"Round {rounds.Count} of {side.Name} failed: {error.Message.ReplaceLineEndings(" ")}");
                Console.WriteLine($"  {notes[^1]}");
            }

            Console.Write(string.Concat(PublishFailures.Take().Select(failure => $"    {failure}\n")));
        }
    }

    private static async Task<SideResult> MeasureAsync(CaseSide side, CancellationToken cancellationToken)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-benchmark-everyday-");
        try
        {
            await using IBenchmarkCluster cluster = await side.System.StartAsync(folder.FullName, cancellationToken);
            await cluster.ReviveAsync(cancellationToken);
            double value = await side.MeasureAsync(cluster, cancellationToken);
            return new SideResult(
                value, ProcessUsage.PeakResidentBytes(cluster.ServerPids), ProcessUsage.ProportionalBytes(cluster.ServerPids));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

/// <summary>One measurement of a side, in its unit, and the peak RSS and final PSS of the three servers.</summary>
internal sealed record SideResult(double Value, long PeakBytes, long ProportionalBytes);

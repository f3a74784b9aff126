using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Testing;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Measures the everyday cases, each side on a new cluster.</summary>
internal static class EverydayRun
{
    /// <summary>Prints the table, and writes it to the results page if the options name one.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(
        BenchmarkOptions options, string commandLine, bool isNative, CancellationToken cancellationToken)
    {
        var cases = new List<EverydayCase>();
        var notes = new List<string>();
        foreach (EverydayCase each in EverydayCase.Create(options))
        {
            if ((each.Measured.Obstacle ?? each.Baseline.Obstacle ?? each.Baseline.System.FindObstacle()) is { } obstacle)
            {
                notes.Add($"The case \"{each.Measured.Name}\" is skipped: {obstacle}.");
                continue;
            }

            cases.Add(each);
        }

        CaseSide[] sides = [.. cases.SelectMany(each => (CaseSide[])[each.Measured, each.Baseline]).Distinct()];
        (List<Dictionary<CaseSide, SideResult>> rounds, List<string> failures) =
            await AlternatingRounds.RunAsync(sides, options.Rounds, MeasureAsync, cancellationToken);
        notes.AddRange(failures);

        string[] Table(bool hasGoals) =>
        [
            .. EverydayReport.Table(cases, rounds, hasGoals),
            .. EverydayReport.CostTable(sides, rounds),
            .. notes.SelectMany(note => (string[])["", note]),
        ];
        Console.WriteLine($"\n{string.Join('\n', Table(hasGoals: true))}");
        if (options.MarkdownFile is { } file)
        {
            PageSection.Write(file, EverydayReport.Section(options, commandLine, isNative, Table(hasGoals: false)));
        }

        return failures is [] ? 0 : 1;
    }

    private static async Task<SideResult> MeasureAsync(CaseSide side, CancellationToken cancellationToken)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-benchmark-everyday-");
        try
        {
            side.System.Prepare(folder.FullName);
            await using IBenchmarkCluster cluster = await side.System.StartAsync(folder.FullName, cancellationToken);
            await cluster.ReviveAsync(cancellationToken);
            (long Requests, long Entries) before = await CountAsync();
            double value = await side.MeasureAsync(cluster, cancellationToken);
            (long Requests, long Entries) after = await CountAsync();
            Console.WriteLine($"  {side.Name}: {TextTable.Number(value)} {side.Unit}");
            return new SideResult(
                value, ProcessUsage.PeakResidentBytes(cluster.ServerPids), ProcessUsage.ProportionalBytes(cluster.ServerPids))
            {
                Requests = after.Requests - before.Requests,
                Entries = after.Entries - before.Entries,
            };

            async Task<(long, long)> CountAsync() =>
                side.JobCount is null ? default : await ((WiberCluster)cluster).CountWorkAsync(cancellationToken);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

/// <summary>One measurement of a side, in its unit, and the peak RSS and final PSS of the three servers.</summary>
internal sealed record SideResult(double Value, long PeakBytes, long ProportionalBytes)
{
    /// <summary>The HTTP requests to all nodes, if the side counts jobs.</summary>
    public long Requests { get; init; }

    public long Entries { get; init; }
}

using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Goals;

/// <summary>Measures the goals, prints their table, and writes it to the results page if the options name one.</summary>
internal static class GoalRun
{
    /// <returns>The exit code: 1 if a measurement failed. A missed goal is only reported.</returns>
    public static async Task<int> RunAsync(BenchmarkOptions options, string commandLine, bool isNative, CancellationToken cancellationToken)
    {
        Goal[] goals = Goal.Create(options);
        string[] skipped = [.. goals.Select(goal => goal.Obstacle).OfType<string>().Distinct().Select(each => $"Not measured: {each}.")];
        Array.ForEach(skipped, Console.WriteLine);
        Probe[] probes =
            [.. goals.Where(goal => goal.Obstacle is null).SelectMany(goal => (Probe[])[goal.Measured, goal.Baseline]).Distinct()];
        (List<Dictionary<Probe, double>> rounds, List<string> failures) =
            await AlternatingRounds.RunAsync(probes, options.Rounds, MeasureAsync, cancellationToken);

        string[] table = [.. GoalReport.Table(goals, rounds), .. skipped.Concat(failures).SelectMany(note => (string[])["", note])];
        string section = GoalReport.Section(options, commandLine, isNative, table, probes);
        Console.Write($"\n{section}");
        if (options.MarkdownFile is { } file)
        {
            PageSection.Write(file, section);
        }

        return failures is [] ? 0 : 1;
    }

    private static async Task<double> MeasureAsync(Probe probe, CancellationToken cancellationToken)
    {
        // Otherwise the file system would commit the deletion of the previous cluster during this measurement.
        await ServerProcess.RunAsync("sync", ["--file-system", Path.GetTempPath()], cancellationToken);
        double value = await probe.MeasureAsync(cancellationToken);
        Console.WriteLine($"  {probe.Name}: {TextTable.Number(value)} {probe.Unit}");
        return value;
    }
}

using Wiber.Benchmarks.Everyday;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Testing.Networks;

namespace Wiber.Benchmarks.Links;

/// <summary>Measures the CLI, the module and the library on slow links, each as a ratio to kcat.</summary>
internal static class LinkRun
{
    public const double Goal = 0.9;

    private const int RoundTripMs = 50;

    /// <summary>Prints the table, and returns the exit code.</summary>
    public static async Task<int> RunAsync(BenchmarkOptions options, CancellationToken cancellationToken)
    {
        if ((ServerProcess.Find("kcat") is null ? "kcat is not on the PATH" : ModuleLoad.Obstacle) is { } obstacle)
        {
            Console.Error.WriteLine($"--links cannot run: {obstacle}");
            return 2;
        }

        List<LinkRow>[] links = await Task.WhenAll(
            options.LinkMegabits.Select(
                megabits => new LinkBench(new LinkShape(megabits, RoundTripMs), options).RunAsync(cancellationToken)));
        LinkRow[] rows = [.. links.SelectMany(each => each)];
        double?[] ratios = [.. rows.SelectMany(row => row.Ratios)];
        string[] heading = ["link", "payload", "operation", "kcat, Mbit/s", "CLI", "module", "C#"];
        Console.WriteLine(
            $"\n{string.Join('\n', TextTable.Align([heading, .. rows.Select(row => row.ToCells())], textColumns: 3))}\n");
        Console.WriteLine(
            $"{ratios.Count(ratio => ratio >= Goal)} of {ratios.Length} cells reach {Goal} of kcat. Machine: {options.Machine}.");
        return ratios.Contains(null) ? 1 : 0;
    }
}

/// <summary>The payload rates, in Mbit/s, of kcat and of Wiber's clients for one operation; null for a client that failed.</summary>
internal sealed record LinkRow(LinkShape Link, int PayloadBytes, LinkOperation Operation, double? Kcat, double?[] Rates)
{
    public IEnumerable<double?> Ratios => Rates.Select(rate => rate / Kcat);

    public string[] ToCells() =>
    [
        $"{Link.Megabits} Mbit/s",
        $"{TextTable.Count(PayloadBytes)} B",
        Operation.ToString().ToLowerInvariant(),
        TextTable.Number(Kcat),
        .. Ratios.Select(ratio => ratio < LinkRun.Goal ? $"**{TextTable.Number(ratio)}**" : TextTable.Number(ratio)),
    ];
}

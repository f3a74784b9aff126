using Wiber.Benchmarks.Reports;
using Wiber.Testing;

namespace Wiber.Benchmarks.Jobs;

/// <summary>Runs the <see cref="JobLoad"/> on job queues in turns, each on new servers, and prints medians and ratios.</summary>
internal static class JobComparison
{
    private const int JobsDefault = 20_000;

    private static readonly JobSystem BullMq = new BullMqSystem();

    private static readonly JobSystem[] Systems =
    [
        new WiberJobSystem("wiber", nodeCount: 3, (nodes, queue) => new ClientJobs(nodes, queue)),
        new WiberJobSystem("hosting", nodeCount: 3, (nodes, queue) => new HostedJobs(nodes, queue)),
        new WiberJobSystem("wiber-1", nodeCount: 1, (nodes, queue) => new ClientJobs(nodes, queue)),
        BullMq,
        new HangfireSystem(),
    ];

    public static string[] Names => [.. Systems.Select(system => system.Name)];

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(BenchmarkOptions options, CancellationToken cancellationToken)
    {
        var systems = new List<JobSystem>();
        foreach (JobSystem system in Systems.Where(each => options.JobSystems.Contains(each.Name)))
        {
            if (system.FindObstacle() is { } obstacle)
            {
                Console.WriteLine($"{system.Name} is skipped: {obstacle}");
            }
            else
            {
                systems.Add(system);
            }
        }

        int jobs = options.HasJobs ? (int)options.Jobs : JobsDefault;
        (List<Dictionary<JobSystem, Dictionary<string, double>>> rounds, List<string> failures) = await AlternatingRounds.RunAsync(
            systems, options.Rounds, (system, token) => MeasureAsync(system, jobs, token), cancellationToken);
        string[] figures = [.. rounds.SelectMany(round => round.Values).SelectMany(result => result.Keys).Distinct()];

        double? Find(int round, JobSystem system, string figure) =>
            rounds[round].TryGetValue(system, out Dictionary<string, double>? result) && result.TryGetValue(figure, out double value)
                ? value
                : null;

        void Print(string heading, Func<int, JobSystem, string, double?> read, Func<double[], string> format)
        {
            string Cell(JobSystem system, string figure) =>
                Enumerable.Range(0, rounds.Count).Select(round => read(round, system, figure)).OfType<double>().ToArray() is [_, ..] values
                    ? format(values)
                    : TextTable.NotMeasured;

            IEnumerable<string[]> rows = figures.Select(figure => (string[])[figure, .. systems.Select(system => Cell(system, figure))])
                .Where(row => row.Skip(1).Any(cell => cell != TextTable.NotMeasured));
            string[][] table = [[heading, .. systems.Select(system => system.Name)], .. rows];
            if (table.Length > 1)
            {
                Console.WriteLine($"\n{string.Join('\n', TextTable.Align(table))}");
            }
        }

        static string Median(double[] values) => TextTable.Number(values.Median());

        Print("Median", Find, Median);
        Print("Range", Find, TextTable.Spread);
        Print("Ratio to bullmq", (round, system, figure) => Find(round, system, figure) / Find(round, BullMq, figure), Median);
        Console.WriteLine($"\n{options.Machine}");
        return failures is [] ? 0 : 1;
    }

    private static async Task<Dictionary<string, double>> MeasureAsync(JobSystem system, int jobs, CancellationToken cancellationToken)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory($"wiber-benchmark-{system.Name}-");
        try
        {
            Dictionary<string, double> figures = await system.MeasureAsync(folder.FullName, jobs, cancellationToken);
            Console.WriteLine($"  {system.Name}: {TextTable.Number(figures[JobLoad.Starts])} starts/s");
            return figures;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

/// <summary>A job queue with its servers, which acknowledge a write only after syncing it.</summary>
internal abstract class JobSystem(string name) : IRatioSide
{
    protected const string IdleMemory = "idle servers, MiB (PSS)";

    public string Name => name;

    public bool RunsOnce => false;

    /// <summary>Returns why it cannot run on this machine, or null.</summary>
    public abstract string? FindObstacle();

    /// <summary>Starts servers in a folder, measures them, and stops them.</summary>
    public abstract Task<Dictionary<string, double>> MeasureAsync(string folder, int jobs, CancellationToken cancellationToken);

    protected static async Task<double> ReadIdleMemoryAsync(IEnumerable<int> pids, CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        return ProcessUsage.ProportionalBytes(pids) / (double)(1 << 20);
    }
}

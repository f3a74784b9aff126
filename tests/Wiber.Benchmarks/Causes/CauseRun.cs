using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;
using Wiber.Testing.Jobs;

namespace Wiber.Benchmarks.Causes;

/// <summary>
/// Measures how long it takes to count dead jobs by cause and to search them, and how long a publish takes meanwhile.
/// </summary>
internal static class CauseRun
{
    private const int Publishes = 500;

    /// <returns>The exit code, which is 1 if a count is wrong.</returns>
    public static async Task<int> RunAsync(BenchmarkOptions options, CancellationToken cancellationToken)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        WiberClient client = cluster.Client;
        var medians = new List<double>();
        foreach (int count in options.DeadJobs)
        {
            await DeadJobs.CreateAsync(client, $"dead{count}", count);
        }

        foreach (int count in options.DeadJobs)
        {
            JobCauseList? list = null;
            async Task CountAsync() => list = await client.GetJobCausesAsync($"dead{count}", default, cancellationToken);

            double[] times = await MeasureAsync(1 + Math.Max(5, options.Rounds), CountAsync);
            medians.Add(Percentile(times[1..], 50));
            Console.WriteLine($"causes of {count:N0} dead jobs: median {medians[^1]:N0} ms, first {times[0]:N0} ms; {string.Join("; ", list!.Causes)}");
            if (list.Count != count || list.Causes.Count != 3)
            {
                return 1;
            }
        }

        Console.WriteLine($"the last takes {medians[^1] / medians[0]:N1} times as long as the first");
        Console.WriteLine($"a whole search without a match: {Percentile(await MeasureAsync(3, SearchAsync), 50):N0} ms");
        await MeasureAsync(Publishes, PublishAsync);
        Report("alone", await MeasureAsync(Publishes, PublishAsync));
        Task<double[]> publishing = MeasureAsync(Publishes, PublishAsync);
        while (!publishing.IsCompleted)
        {
            await SearchAsync();
        }

        Report("during searches", await publishing);
        return 0;

        Task PublishAsync() => client.PublishAsync("orders", OutgoingMessage.Text("x"), cancellationToken: cancellationToken);

        async Task SearchAsync()
        {
            for (JobPage? page = null; page is not { Next: null };)
            {
                page = await client.SearchJobsAsync("absent", page?.Next, cancellationToken: cancellationToken);
            }
        }
    }

    private static void Report(string condition, double[] times) =>
        Console.WriteLine($"a publish {condition}: median {Percentile(times, 50):N1} ms, p99 {Percentile(times, 99):N1} ms");

    private static double Percentile(double[] times, int percent) => times.Order().ElementAt(times.Length * percent / 100);

    private static async Task<double[]> MeasureAsync(int count, Func<Task> work)
    {
        var times = new double[count];
        for (int i = 0; i < count; i++)
        {
            long start = Stopwatch.GetTimestamp();
            await work();
            times[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        return times;
    }
}

using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.Benchmarks.Reads;

/// <summary>Measures a default read, a local read and a commit in turn. The default read should cost at most the other two together.</summary>
internal static class ReadCostRun
{
    public static async Task<int> RunAsync(int count, CancellationToken cancellationToken)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.Client.PublishAsync("read", OutgoingMessage.Text("x"), cancellationToken: cancellationToken);
        await cluster.WaitForCatchUpAsync();
        string leader = await cluster.WaitForLeaderAsync();
        foreach ((string role, string node) in ((string, string)[])[("leader", leader), ("follower", cluster.NodeIds.First(id => id != leader))])
        {
            using WiberClient reader = cluster.ClientOf(node);
            Func<Task>[] operations =
            [
                () => reader.FetchAsync("read", FetchStart.Earliest, cancellationToken: cancellationToken),
                () => reader.FetchAsync("read", FetchStart.Earliest, consistency: ReadConsistency.Local, cancellationToken: cancellationToken),
                () => cluster.Client.PublishAsync("written", OutgoingMessage.Text("x"), cancellationToken: cancellationToken),
            ];

            // The first run warms up the JIT compilers.
            await MeasureAsync(operations, count);
            double[] medians = await MeasureAsync(operations, count);
            (double byDefault, double local, double commit) = (medians[0], medians[1], medians[2]);
            Console.WriteLine(
                $"{role}: default read {byDefault:N3} ms, local read {local:N3} ms, commit {commit:N3} ms; "
                + $"default <= local + commit: {(byDefault <= local + commit ? "met" : "missed")}");
        }

        return 0;
    }

    /// <summary>Returns the median of each operation in milliseconds.</summary>
    private static async Task<double[]> MeasureAsync(Func<Task>[] operations, int count)
    {
        List<double>[] times = [.. operations.Select(_ => new List<double>(count))];
        for (int round = 0; round < count; round++)
        {
            for (int i = 0; i < operations.Length; i++)
            {
                long start = Stopwatch.GetTimestamp();
                await operations[i]();
                times[i].Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }
        }

        return [.. times.Select(each => each.Order().ElementAt(count / 2))];
    }
}

using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.Trials.Workers;

/// <summary>Measures a queue's rate limit where the handlers start: through a failover, and when the limit is not reached.</summary>
internal static class RateLimitTrial
{
    private const int Workers = 4;
    private const int Limit = 100;
    private const int StartsPerSecondMax = Limit + (Limit / 10);
    private const double DurationRatioMax = 1.05;
    private const int Rounds = 9;
    private const double RateShareMin = 0.97;

    public static async Task<int> RunAsync(int jobs)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await FillAsync(cluster.Client, "paced", $"{Limit}/s", jobs);
        var starts = new ConcurrentQueue<long>();
        Task draining = DrainAsync(cluster.Client, "paced", jobs, parallel: 4, workMs: 0, starts);
        await Task.WhenAny(draining, Task.Delay(TimeSpan.FromSeconds(jobs / 2.0 / Limit)));
        string leader = await cluster.WaitForLeaderAsync();
        long killed = Stopwatch.GetTimestamp();
        await cluster.Node(leader).KillAsync();
        await draining;

        // The failover is the longest time without a start that overlaps the kill or follows it closely.
        double[] seconds = [.. starts.Order().Select(start => Stopwatch.GetElapsedTime(killed, start).TotalSeconds)];
        double failover = seconds.Zip(seconds[1..]).Where(gap => gap.Second > 0 && gap.First < 1).Max(gap => gap.Second - gap.First);
        double ratio = (seconds[^1] - seconds[0]) / (((double)jobs / Limit) + failover);
        int busiest = seconds.Index().Max(first => seconds.Skip(first.Index).TakeWhile(each => each < first.Item + 1).Count());
        Console.WriteLine($"{seconds.Length:N0} starts of {jobs:N0} jobs in {seconds[^1] - seconds[0]:F2} s, failover {failover:F2} s");
        Console.WriteLine($"busiest second: {busiest} starts (at most {StartsPerSecondMax}); duration: {ratio:F3} of the required time");
        return busiest <= StartsPerSecondMax && ratio <= DurationRatioMax ? 0 : 1;
    }

    public static async Task<int> CompareAsync(int jobs)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);

        // Workers prefetch only under a very high limit, so the second case shows what short jobs lose without that.
        double[] shares =
        [
            await CompareAsync(cluster.Client, "1000000/s", jobs, parallel: 64, workMs: 0),
            await CompareAsync(cluster.Client, "1000/s", jobs: 400, parallel: 1, workMs: 10),
        ];
        return shares.Min() >= RateShareMin ? 0 : 1;
    }

    private static async Task<double> CompareAsync(WiberClient client, string limit, int jobs, int parallel, int workMs)
    {
        List<double> free = [], limited = [];
        for (int round = 0; round <= Rounds; round++)
        {
            // The order alternates, and the first round only warms up.
            foreach (bool hasLimit in (bool[])[round % 2 == 0, round % 2 != 0])
            {
                string queue = $"{(hasLimit ? "limited" : "free")}-{workMs}-{round}";
                await FillAsync(client, queue, hasLimit ? limit : "0", jobs);
                long start = Stopwatch.GetTimestamp();
                await DrainAsync(client, queue, jobs, parallel, workMs, starts: null);
                (hasLimit ? limited : free).AddRange(round > 0 ? [jobs / Stopwatch.GetElapsedTime(start).TotalSeconds] : []);
            }
        }

        double share = limited.Median() / free.Median();
        Console.WriteLine($"jobs of {workMs} ms, with a limit of {limit}");
        Console.WriteLine($"jobs/s without a limit: median {free.Median():N0} of {Rounds}, from {free.Min():N0} to {free.Max():N0}");
        Console.WriteLine($"jobs/s below a limit:   median {limited.Median():N0}, from {limited.Min():N0} to {limited.Max():N0}; ratio {share:F3}");
        return share;
    }

    private static async Task FillAsync(WiberClient client, string queue, string limit, int jobs)
    {
        await client.CreateQueueAsync(queue, new() { RateLimit = limit, KeepOutput = false });
        foreach (OutgoingMessage[] batch in Enumerable.Repeat(OutgoingMessage.Text(""), jobs).Chunk(1_000))
        {
            await client.StartJobsAsync(queue, batch);
        }
    }

    private static async Task DrainAsync(
        WiberClient client, string queue, int jobs, int parallel, int workMs, ConcurrentQueue<long>? starts)
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(30));
        var started = new int[jobs];
        await Task.WhenAll(Enumerable.Range(0, Workers).Select(async _ =>
        {
            await using GroupConsumer worker =
                await GroupConsumer.JoinAsync(client, queue, new() { Topics = [queue], Queue = true, Parallel = parallel });
            try
            {
                await worker.HandleUntilAsync((job, _) => Start(job), stop.Token, CancellationToken.None);
            }
            catch (OperationCanceledException) when (jobs == 0)
            {
                // The last job has stopped the workers.
            }
        }));

        Task Start(Message job)
        {
            starts?.Enqueue(Stopwatch.GetTimestamp());
            return Interlocked.Increment(ref started[job.Offset]) == 1 && Interlocked.Decrement(ref jobs) == 0
                ? stop.CancelAsync()
                : Task.Delay(workMs);
        }
    }
}

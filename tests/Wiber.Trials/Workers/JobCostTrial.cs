using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.Trials.Workers;

/// <summary>Measures empty jobs against an earlier node program, the cost of a page of jobs, and the size of the state store.</summary>
internal static class JobCostTrial
{
    private const int Rounds = 5;
    private const int Batch = 1_000;
    private const int Pages = 201;
    private const double RateShareMin = 0.9;
    private const double PageRatioMax = 1.5;

    /// <summary>A checkpoint stores the jobs in flight, and SQLite keeps their pages for reuse.</summary>
    private const long GrowthBytesMax = 1 << 20;

    public static async Task<int> RunAsync(string before, string after, int jobs)
    {
        jobs = Math.Max(Batch, jobs / Batch * Batch);
        List<double> earlier = [], current = [];
        for (int round = 0; round < Rounds; round++)
        {
            earlier.Add(await MeasureRateAsync(before, jobs));
            current.Add(await MeasureRateAsync(after, jobs));
        }

        double share = current.Median() / earlier.Median();
        Console.WriteLine($"empty jobs/s, median of {Rounds}: {earlier.Median():N0} before, {current.Median():N0} after, ratio {share:F2}");

        await using TestCluster cluster = await StartAsync(after);
        await FillAsync(cluster.Client, "few", Batch);
        await FillAsync(cluster.Client, "many", jobs);
        bool isFlat = await ComparePagesAsync(cluster.Client, "few", "many", jobs, "waiting");
        long waitingBytes = await MeasureStateAsync(cluster);
        await DrainAsync(cluster.Client, "many", jobs);
        long finishedBytes = await MeasureStateAsync(cluster);
        long done = (await cluster.Client.GetGroupAsync("many")).Jobs!.Done;
        Console.WriteLine($"state store: {waitingBytes:N0} bytes with {jobs:N0} jobs waiting, {finishedBytes:N0} with {done:N0} done");
        foreach ((string name, int count) in new[] { ("few-records", Batch), ("many-records", jobs) })
        {
            await FillAsync(cluster.Client, name, count);
            await DrainAsync(cluster.Client, name, count, keepsOutput: true);
        }

        isFlat &= await ComparePagesAsync(cluster.Client, "few-records", "many-records", jobs, "done");
        return share >= RateShareMin && isFlat && finishedBytes - waitingBytes <= GrowthBytesMax && done == jobs ? 0 : 1;
    }

    private static Task<TestCluster> StartAsync(string program)
    {
        Environment.SetEnvironmentVariable(NodeExecutable.PathVariable, Path.GetFullPath(program));
        return TestCluster.StartAsync(profile: TestProfile.Local);
    }

    private static async Task<double> MeasureRateAsync(string program, int jobs)
    {
        await using TestCluster cluster = await StartAsync(program);
        await FillAsync(cluster.Client, "jobs", jobs);
        return jobs / (await DrainAsync(cluster.Client, "jobs", jobs)).TotalSeconds;
    }

    /// <summary>Publishes the jobs to a topic, and creates a queue of the same name.</summary>
    private static async Task FillAsync(WiberClient client, string name, int jobs)
    {
        OutgoingMessage[] batch = [.. Enumerable.Repeat(OutgoingMessage.Text(""), Batch)];
        for (int published = 0; published < jobs; published += Batch)
        {
            await client.PublishAsync(name, batch);
        }

        await client.EnsureQueueAsync(name);
    }

    private static async Task<TimeSpan> DrainAsync(WiberClient client, string name, int jobs, bool keepsOutput = false)
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        await using GroupConsumer worker =
            await GroupConsumer.JoinAsync(client, name, new() { Topics = [name], Queue = true, Parallel = 256, KeepOutput = keepsOutput });
        long start = Stopwatch.GetTimestamp();
        try
        {
            await worker.HandleUntilAsync(
                (_, _) => Interlocked.Decrement(ref jobs) == 0 ? stop.CancelAsync() : Task.CompletedTask, stop.Token, CancellationToken.None);
        }
        catch (OperationCanceledException) when (jobs <= 0)
        {
            // The last job has stopped the worker.
        }

        return Stopwatch.GetElapsedTime(start);
    }

    private static async Task<bool> ComparePagesAsync(WiberClient client, string small, string large, int jobs, string listed)
    {
        async Task<double> TimeAsync(string queue, string state, string? after)
        {
            long start = Stopwatch.GetTimestamp();
            await client.GetJobsAsync(queue, state, after: after);
            return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        // Paging to the end would take longer than the trial.
        async Task<string> FindLastPageAsync(string queue, int count) =>
            $"{(await client.GetJobsAsync(queue, listed)).Jobs[0].TopicNumber}:0:{count - 100}";

        (string Name, string State, string? OfFew, string? OfMany)[] cases =
        [
            ("first page", listed, null, null),
            ("last page", listed, await FindLastPageAsync(small, Batch), await FindLastPageAsync(large, jobs)),
            ("retrying jobs", "retrying", null, null),
        ];
        bool isFlat = true;
        foreach ((string name, string state, string? ofFew, string? ofMany) in cases)
        {
            List<double> few = [], many = [];
            for (int i = 0; i < Pages; i++)
            {
                few.Add(await TimeAsync(small, state, ofFew));
                many.Add(await TimeAsync(large, state, ofMany));
            }

            Console.WriteLine($"{name}: {few.Median():F2} ms with {Batch:N0} {listed}, {many.Median():F2} ms with {jobs:N0}");
            isFlat &= many.Median() <= PageRatioMax * few.Median();
        }

        return isFlat;
    }

    /// <summary>A node that stops writes all of its state to the database file.</summary>
    private static async Task<long> MeasureStateAsync(TestCluster cluster)
    {
        await cluster.WaitForCatchUpAsync();
        NodeProcess node = cluster.Node(cluster.NodeIds.First());
        await node.StopAsync();
        long bytes = new FileInfo(Path.Combine(node.Node.DataDirectory, "broker.db")).Length;
        await node.StartAsync();
        await cluster.WaitForCatchUpAsync();
        return bytes;
    }
}

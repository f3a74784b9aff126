using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Testing;

namespace Wiber.Trials.Workers;

/// <summary>
/// Compares a run with one that is ten times as large, in turns on one node: the time per job to start and to run it, and the
/// time to read the outcome. The same number of jobs without a parent shows what membership costs.
/// </summary>
internal static class RunCostTrial
{
    private const string Rows = "rows";
    private const string Parents = "parents";
    private const int Batch = 1_000;
    private const int Rounds = 3;
    private const int Samples = 201;
    private const double RatioMax = 1.5;

    public static async Task<int> RunAsync(int jobs)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        WiberClient client = cluster.Client;
        await client.CreateQueueAsync(Parents);
        await client.CreateQueueAsync(Rows);
        (int Jobs, bool HasParent)[] cases = [(jobs / 10, true), (jobs, true), (jobs, false)];
        await MeasureAsync(client, cases[0].Jobs, hasParent: true);
        List<Cost>[] costs = [[], [], []];
        for (int turn = 0; turn < Rounds * cases.Length; turn++)
        {
            (int count, bool hasParent) = cases[turn % cases.Length];
            costs[turn % cases.Length].Add(await MeasureAsync(client, count, hasParent));
        }

        Cost[] medians = Array.ConvertAll(costs, rounds => new Cost(
            rounds.ConvertAll(each => each.StartUs).Median(),
            rounds.ConvertAll(each => each.RunUs).Median(),
            rounds.ConvertAll(each => each.ReadUs).Median()));
        foreach (((int count, bool hasParent), Cost cost) in cases.Zip(medians))
        {
            Console.WriteLine(
                $"{count,9:N0} jobs {(hasParent ? "in a run" : "without a parent"),-16}  start {cost.StartUs,5:F1} us per job, "
                + $"run {cost.RunUs,5:F1} us per job, read the outcome {cost.ReadUs,5:F0} us");
        }

        double perJob = (medians[1].StartUs + medians[1].RunUs) / (medians[0].StartUs + medians[0].RunUs);
        double read = medians[1].ReadUs / medians[0].ReadUs;
        Console.WriteLine($"large run against small: time per job {perJob:F2}, outcome {read:F2}");
        return perJob <= RatioMax && read <= RatioMax ? 0 : 1;
    }

    private static async Task<Cost> MeasureAsync(WiberClient client, int jobs, bool hasParent)
    {
        JobHandle parent = await client.StartJobAsync(Parents, "split");
        string id = parent.Published.Id!;
        long start = Stopwatch.GetTimestamp();
        foreach (OutgoingMessage[] rows in Enumerable.Range(0, jobs)
            .Select(i => OutgoingMessage.Text($"row {i}") with { Id = hasParent ? $"{i}" : $"{id}/{i}" }).Chunk(Batch))
        {
            await (hasParent ? client.StartChildrenAsync(Rows, $"{Parents}/{id}", rows) : client.StartJobsAsync(Rows, rows));
        }

        long started = Stopwatch.GetTimestamp();
        await RunAllAsync(client);
        long ended = Stopwatch.GetTimestamp();
        var reads = new List<double>();
        for (int sample = 0; sample < Samples; sample++)
        {
            long before = Stopwatch.GetTimestamp();
            if ((await parent.GetAsync()).Run?.Done != (hasParent ? jobs : null))
            {
                throw new InvalidOperationException($"the run does not count {jobs} done jobs");
            }

            reads.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);
        }

        return new Cost(
            Stopwatch.GetElapsedTime(start, started).TotalMicroseconds / jobs,
            Stopwatch.GetElapsedTime(started, ended).TotalMicroseconds / jobs,
            reads.Median());
    }

    private static async Task RunAllAsync(WiberClient client)
    {
        GroupAssignment joined =
            await client.JoinGroupAsync(Rows, "w", new GroupJoin { Topics = [Rows], Queue = true, SessionTimeoutMs = 120_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Max = Batch };
        while (await client.LeaseAsync(Rows, "w", request) is { Messages: [var first, ..] } lease)
        {
            request = request with
            {
                After = lease.Lease,
                Acknowledged =
                    [new JobRange { Topic = Rows, Partition = 0, Offset = first.Offset, Count = lease.Messages.Count }],
            };
        }
    }

    private readonly record struct Cost(double StartUs, double RunUs, double ReadUs);
}

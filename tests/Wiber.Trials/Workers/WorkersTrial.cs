using System.Diagnostics;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Testing;
using Wiber.Testing.Jobs;

namespace Wiber.Trials.Workers;

/// <summary>
/// Runs jobs on programs, script blocks and hosted consumers while workers are stopped, killed and added and leaders are killed.
/// <see cref="JobChecker"/> then checks the workers' own records.
/// </summary>
/// <remarks>
/// A job cannot record when it was acknowledged, so the trial polls the committed offsets every 50 ms. In a queue, the committed
/// offset waits for all earlier jobs and can lag far behind a job's acknowledgement. To cover that gap, a job that succeeded may
/// run again only if its worker was killed within 5 s.
/// </remarks>
internal sealed class WorkersTrial(WorkersOptions options, TestCluster cluster, string folder)
{
    private const int BurstJobs = 500;
    private const int FindingsShown = 20;

    private static readonly TimeSpan BurstInterval = TimeSpan.FromSeconds(9);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(3);

    private readonly List<(Job Job, string? Key, long Published, PublishAnswer Stored)> _published = [];
    private readonly AcknowledgementWatch _acknowledgements = new(cluster.Client);
    private int _leaderKills;

    private enum Fault
    {
        StopWorker,
        KillWorker,
        KillLeader,
    }

    public static async Task<int> RunAsync(WorkersOptions options)
    {
        string folder = Directory.CreateTempSubdirectory("wiber-workers-").FullName;
        Console.WriteLine($"{options.Jobs} jobs in {options.Mode} mode, seed {options.Seed}; records and logs are in {folder}");
        await using TestCluster cluster = await TestCluster.StartAsync();
        List<string> findings = await new WorkersTrial(options, cluster, folder).FindViolationsAsync();
        if (findings.Count > 0)
        {
            Console.WriteLine($"{findings.Count} FINDINGS\n{string.Join('\n', findings.Take(FindingsShown))}");
            return 1;
        }

        Console.WriteLine("no job was lost or began after its acknowledgement, and keys kept their order");
        Directory.Delete(folder, recursive: true);
        return 0;
    }

    private async Task<List<string>> FindViolationsAsync()
    {
        // A queue must share even one partition. A group needs one for each worker.
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = JobPlan.Topic, Partitions = options.IsQueue ? 1 : 16 });
        if (options.IsQueue)
        {
            await cluster.Client.EnsureQueueAsync(JobPlan.Group, JobPlan.Topic);
        }

        using var pool = new WorkerPool(cluster, options.Mode, folder);
        for (int slot = 0; slot < WorkerPool.Size; slot++)
        {
            pool.Start(slot);
        }

        using var stop = new CancellationTokenSource();
        Task watching = _acknowledgements.RunAsync(stop.Token);
        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetGroupsAsync()).Any(group => group.MemberCount > WorkerPool.Size / 2),
            "most workers to join");
        var elapsed = Stopwatch.StartNew();
        QueueSteering? steering = options.IsQueue ? new QueueSteering(cluster, folder) : null;
        Task publishing = steering?.RunAsync(PublishAsync, BurstInterval * (1 + (options.Jobs / 3.0 / BurstJobs))) ?? PublishAsync();
        await Task.WhenAll(publishing, InjectFaultsAsync(pool, publishing));
        List<string> findings = pool.StopAll();
        await stop.CancelAsync();
        await watching;

        JobHistory history = await ReadHistoryAsync(pool.Stops);
        await File.WriteAllTextAsync(Path.Combine(folder, "history.json"), JsonSerializer.Serialize(history));
        PrintSummary(history, elapsed.Elapsed);
        findings.AddRange(WorkerPool.FindIdleKinds(history));
        findings.AddRange(JobChecker.Check(history).Select(finding => $"job {finding.Job} {finding.Text}"));
        findings.AddRange(steering is null ? [] : await steering.CheckAsync(history));
        return findings;
    }

    /// <summary>Publishes in bursts, so that there is both a backlog and work throughout the run.</summary>
    private async Task PublishAsync()
    {
        IEnumerable<(Job, string?)> jobs = JobPlan.Generate(options.Jobs, options.Seed)
            .Select(each => (options.IsQueue ? QueueSteering.Plan(each.Job) : each.Job, each.Key));
        foreach ((Job Job, string? Key)[] burst in jobs.Chunk(BurstJobs))
        {
            await Task.Delay(BurstInterval);
            long now = JobHistory.Now;
            IReadOnlyList<PublishAnswer> stored = await cluster.Client.PublishAsync(
                JobPlan.Topic,
                [.. burst.Select(each => OutgoingMessage.Text(JsonSerializer.Serialize(each.Job)) with { Key = each.Key })]);
            _published.AddRange(burst.Zip(stored, (each, answer) => (each.Job, each.Key, now, answer)));
        }
    }

    /// <summary>Injects a fault every 2 to 8 seconds until all jobs are acknowledged, or none has been for too long.</summary>
    private async Task InjectFaultsAsync(WorkerPool pool, Task publishing)
    {
        var random = new Random(options.Seed);
        var stalled = Stopwatch.StartNew();
        int acknowledged = 0;
        while (stalled.Elapsed < StallTimeout && !publishing.IsFaulted
            && (!publishing.IsCompleted || acknowledged < (await cluster.Client.GetTopicAsync(JobPlan.Topic)).MessageCount))
        {
            Fault[] faults = Enum.GetValues<Fault>();
            random.Shuffle(faults);
            foreach (Fault fault in faults)
            {
                await Task.Delay(random.Next(2_000, 8_000));
                await InjectAsync(fault, pool, random.Next(WorkerPool.Size), TimeSpan.FromMilliseconds(random.Next(2_000)));
            }

            if (_acknowledgements.Count > acknowledged)
            {
                acknowledged = _acknowledgements.Count;
                stalled.Restart();
            }

            Console.WriteLine($"{acknowledged} acknowledged");
        }
    }

    private async Task InjectAsync(Fault fault, WorkerPool pool, int slot, TimeSpan downtime)
    {
        if (fault == Fault.KillLeader)
        {
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            _leaderKills++;
            await Task.Delay(downtime);
            await cluster.Node(leader).StartAsync();
        }
        else
        {
            pool.Stop(slot, isKill: fault == Fault.KillWorker);
            await Task.Delay(downtime);
            pool.Start(slot);
        }
    }

    private async Task<JobHistory> ReadHistoryAsync(IReadOnlyList<WorkerStop> stops)
    {
        const string DeadTopic = JobPlan.Topic + DeadLetter.TopicSuffix;
        await cluster.WaitForCatchUpAsync();
        IReadOnlyList<Message> dead = (await cluster.Client.GetTopicsAsync()).Any(topic => topic.Topic == DeadTopic)
            ? await cluster.ReadAllAsync(await cluster.WaitForLeaderAsync(), DeadTopic)
            : [];
        return new JobHistory(
            [
                .. _published.Select(each => new PublishedJob(
                    each.Job.Number,
                    each.Key,
                    each.Published,
                    _acknowledgements.Find(each.Stored.Partition, each.Stored.Offset!.Value))),
            ],
            RecordedAttempt.Parse(Directory.EnumerateFiles(folder, "*.records").SelectMany(File.ReadLines)),
            stops,
            [.. dead.Select(message => JsonSerializer.Deserialize<Job>(message.GetText())!.Number)],
            JobPlan.AttemptLimit,
            options.IsQueue);
    }

    private void PrintSummary(JobHistory history, TimeSpan elapsed)
    {
        int kills = history.Stops.Count(stop => stop.IsKill);
        Console.WriteLine(
            $"{elapsed.TotalSeconds:F0} s; {history.Stops.Count - kills} workers stopped, {kills} killed; "
            + $"{_leaderKills} leaders killed");
        foreach (IGrouping<string, RecordedAttempt> kind in history.Attempts.GroupBy(WorkerPool.KindOf))
        {
            Console.WriteLine(
                $"{kind.Key}: {kind.Count(each => each.Succeeded)} attempts succeeded, {kind.Count(each => each.Failed)} failed, "
                + $"{kind.Count(each => each.Ended is null)} were interrupted");
        }

        ILookup<int, RecordedAttempt> successes = history.Attempts.Where(each => each.Succeeded).ToLookup(each => each.Job);
        Console.WriteLine(
            $"{successes.Count} jobs succeeded, {successes.Count(job => job.Count() > 1)} of them more than once; "
            + $"{history.DeadLetters.Count} dead letters");
        long[] delaysMs =
        [
            .. history.Jobs.Select(job => (job.Acknowledged - successes[job.Number].Max(each => each.Ended)) / 1_000)
                .OfType<long>().Order(),
        ];
        if (delaysMs.Length > 0)
        {
            Console.WriteLine(
                $"acknowledgements were observed {delaysMs.Median()} ms (median) after the job's last success");
        }
    }
}

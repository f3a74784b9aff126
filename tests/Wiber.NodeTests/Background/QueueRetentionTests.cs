using System.Security.Cryptography;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Client.Consuming;
using Wiber.Node.Background.Archiving;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Background;

/// <summary>What a queue with the default policy keeps, on a whole node with small segments whose clocks skip days.</summary>
public sealed class QueueRetentionTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int JobsPerDay = 20;

    private readonly SkippingClockSource _clock = new();
    private SingleNode _node = null!;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_month_of_daily_jobs_leaves_disk_use_flat_beside_a_dead_job()
    {
        using WiberClient client = await StartWithDeadJobAsync(logRetentionMs: 0);

        // All jobs of this queue are in one span of the offset index.
        await client.CreateQueueAsync("quiet");
        long firstWeek = 0;
        for (int day = 1; day <= 28; day++)
        {
            _clock.Run(_node, TimeSpan.FromDays(1));
            await RunAsync(client, "reports", CreateJobs());
            await RunAsync(client, "quiet", [JobOf(day)]);
            if (day % 7 == 0)
            {
                const int Kept = (7 * JobsPerDay) + 1;
                await WaitAsync(() => (Count("reports"), Count("reports.job-output"), Count("quiet")) == (Kept, Kept, 7));
                await WaitAsync(() => _node.Get<Archiver>().BacklogBytes == 0 && Measure("*.log") <= 4 * LogOptions.SegmentBytesMin);
                firstWeek = day == 7 ? MeasureData() : firstWeek;
                await WaitAsync(() => MeasureData() <= firstWeek * 1.5);
                output.WriteLine($"day {day}: {Describe()}");
            }
        }

        Assert.Equal([false, true], (await client.StartJobsAsync("quiet", [JobOf(21), JobOf(22)])).Select(job => job.Published.Duplicate));
        await RetryDeadJobAsync(client);

        static OutgoingMessage JobOf(int day) => OutgoingMessage.Text("daily") with { Id = $"day-{day}" };
    }

    [Fact]
    public async Task Unfinished_and_dead_jobs_outlive_the_retention_of_the_log()
    {
        using WiberClient client = await StartWithDeadJobAsync(TimeSpan.MillisecondsPerDay);
        JobHandle waiting = await client.StartJobAsync("reports", "waiting");
        await client.PublishAsync("ordinary", "expires");
        for (int segment = 0; segment < 3; segment++)
        {
            await client.PublishAsync("filler", CreateJobs());
        }

        _clock.Run(_node, TimeSpan.FromDays(30));

        await WaitAsync(() => Count("ordinary") == 0);
        Assert.True(await waiting.GetAsync() is { State: "waiting", Preview: "waiting" });
        await RetryDeadJobAsync(client);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(14, false)]
    [InlineData(5, true)]
    [InlineData(14, true)]
    public async Task A_job_that_ran_late_is_kept_for_the_retention_after_its_end(int daysLate, bool isDelayed)
    {
        using WiberClient client = await StartWithDeadJobAsync(logRetentionMs: 0);
        await client.CreateQueueAsync("late");
        await client.CreateQueueAsync("early");
        OutgoingMessage job = OutgoingMessage.Text("mail") with { Id = "reminder" };
        IReadOnlyList<JobHandle> started = await client.StartJobsAsync("late", [job with { Delay = isDelayed ? TimeSpan.FromDays(daysLate) : null }]);
        _clock.Run(_node, TimeSpan.FromDays(daysLate - 3));
        await RunAsync(client, "early", [job]);
        _clock.Run(_node, TimeSpan.FromDays(3));
        await WorkAsync(client, "late", [started[0].ToRange()]);

        // The expiry of the earlier job shows that retention has run.
        _clock.Run(_node, TimeSpan.FromDays(5));
        await WaitAsync(() => Count("early") == 0);

        Assert.True((await client.StartJobsAsync("late", [job]))[0].Published.Duplicate);
        _clock.Run(_node, TimeSpan.FromDays(3));
        await WaitAsync(() => Count("late") == 0);
    }

    private static OutgoingMessage[] CreateJobs() =>
        [.. Enumerable.Range(0, JobsPerDay).Select(_ => OutgoingMessage.Binary(RandomNumberGenerator.GetBytes(4_000)))];

    private static async Task RunAsync(WiberClient client, string queue, OutgoingMessage[] jobs) =>
        await WorkAsync(client, queue, (await client.StartJobsAsync(queue, jobs)).Select(job => job.ToRange()));

    private static async Task<QueueJob> WorkAsync(WiberClient client, string queue, IEnumerable<JobRange> jobs, bool fails = false)
    {
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(client, queue, options => options with { Parallel = JobsPerDay });
        _ = worker.HandleAsync((job, _) =>
        {
            job.WriteOutput(Convert.ToBase64String(job.GetBytes()));
            if (fails)
            {
                job.FailPermanently("no such customer");
            }

            return Task.CompletedTask;
        });
        return (await client.WaitForJobsAsync(queue, jobs).WaitAsync(TimeSpan.FromMinutes(1)))[0];
    }

    private static async Task RetryDeadJobAsync(WiberClient client)
    {
        QueueJob dead = Assert.Single((await client.GetJobsAsync("reports", "dead")).Jobs);
        Assert.StartsWith("no such customer", dead.LastError, StringComparison.Ordinal);
        Assert.Equal("YmFk", Encoding.UTF8.GetString((await client.GetLastOutputAsync(dead))!.Payload.Span).Trim());
        QueueJob retried = await WorkAsync(client, "reports", [(await client.RetryJobsAsync("reports", [dead.ToRange()]))[0].ToRange()]);
        Assert.Equal(("done", "bad"), (retried.State, retried.Preview));
    }

    private async Task<WiberClient> StartWithDeadJobAsync(long logRetentionMs)
    {
        var log = new LogOptions { SegmentBytes = LogOptions.SegmentBytesMin, RetentionMs = logRetentionMs };
        _node = new SingleNode { ClockSource = _clock, LogOptions = log };
        await _node.InitializeAsync();
        var client = new WiberClient([_node.Http.BaseAddress!], new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) });
        await client.CreateQueueAsync("reports");
        await WorkAsync(client, "reports", [(await client.StartJobAsync("reports", "bad")).ToRange()], fails: true);
        return client;
    }

    private Task WaitAsync(Func<bool> condition) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(condition()), "retention", () => Task.FromResult(Describe()));

    private string Describe() =>
        $"{Count("reports")} jobs, {Count("reports.job-output")} records, {Count("quiet")} quiet jobs; bytes: log {Measure("*.log")}, "
        + $"archive {Measure("*.archive")}, checkpoint {Measure("checkpoint")}, state store {Measure("broker.db")}, "
        + $"its write-ahead log {Measure("broker.db-wal")}, folder {Measure("*")}";

    private long Count(string topic) => _node.Broker.FindTopic(topic)?.Partitions.Sum(each => each.MessageCount) ?? 0;

    /// <summary>The checkpoint stands for the state store, whose write-ahead log is reused only once it is full.</summary>
    private long MeasureData() => Measure("*.log") + Measure("*.archive") + Measure("checkpoint");

    private long Measure(string pattern) => new DirectoryInfo(_node.Cluster.Nodes[0].DataDirectory)
        .EnumerateFiles(pattern, SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
}

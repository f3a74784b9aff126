using System.Collections.Concurrent;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Protocol.Api.Groups;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>What users can find out about a job. Each test has a queue and a topic of one name.</summary>
public sealed class JobRecordTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_dead_job_shows_its_cause_host_and_time_after_its_worker_has_left(bool keepsOutput)
    {
        string name = $"dead-{keepsOutput}";
        await _client.PublishAsync(name, "ana");
        await using (await WorkAsync(Options(name) with { KeepOutput = keepsOutput }, job =>
        {
            job.WriteOutput($"\e[31;1mmailbox {job.Attempt} is locked\e[0m \ud800");
            throw new MessageFailedException("exit code 1");
        }))
        {
            await WaitAsync(name);
        }

        QueueJob dead = await ReadAsync(name);
        Assert.Equal("exit code 1 | mailbox 2 is locked \ufffd", JobError.Summarize(dead.LastError!));
        Assert.Equal(($"{Environment.MachineName}/{Environment.ProcessId}", "ana"), (dead.WorkerLabel, dead.Preview));
        Assert.NotNull(dead.FailedAt);
        Assert.Equal(keepsOutput ? 2 : null, dead.LastAttempt?.Number);
        Assert.Equal(keepsOutput ? "mailbox 2 is locked \ufffd\n" : null, (await _client.GetLastOutputAsync(dead))?.GetText());
        Assert.Null(await _client.GetJobOutputAsync(dead));
    }

    [Fact]
    public async Task Every_job_that_is_done_has_its_record_and_records_share_log_entries()
    {
        const int Count = 2_000;
        await _client.PublishAsync("many", [.. Enumerable.Repeat(OutgoingMessage.Text(""), Count)]);
        ulong before = node.Broker.AppliedIndex.Value;
        await using GroupConsumer worker = await WorkAsync(Options("many"), job => job.WriteOutput($"row {job.Offset}"));

        IReadOnlyList<QueueJob> jobs = await WaitAsync("many", Count);

        Assert.All(jobs, job => Assert.Equal(("done", 1, Environment.ProcessId), (job.State, job.Attempts, job.LastAttempt?.ProcessId)));
        Assert.Equal("row 1234\n", (await _client.GetJobOutputAsync(jobs[1234]))!.GetText());
        Assert.InRange(node.Broker.AppliedIndex.Value - before, 1UL, (ulong)Count);
    }

    [Fact]
    public async Task One_entry_stores_records_and_acknowledges_only_the_jobs_that_are_done()
    {
        await _client.CreateQueueAsync("once");
        await _client.StartJobsAsync("once", ["a", "b", "c"]);
        GroupAssignment joined = await _client.JoinGroupAsync("once", "m", new() { Topics = ["once"], Queue = true });
        var poll = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0 };
        poll = poll with { After = (await _client.LeaseAsync("once", "m", poll with { Max = 3 })).Lease };
        JobOutput[] outputs =
            [.. Enumerable.Range(0, 3).Select(i => new JobOutput { Job = At("once", i), Payload = new[] { (byte)i } })];
        LeaseRequest report = poll with { Outputs = outputs, Acknowledged = [At("once") with { Count = 2 }] };

        LeaseResponse stale = await _client.LeaseAsync("once", "m", report with { After = 0 });
        await _client.LeaseAsync("once", "m", report);
        LogIndex changedAt = node.Broker.FindMessage("once.job-output", 0, offset: 3)!.Value.Entry.Index;
        IReadOnlyList<QueueJob> states = await _client.SendJobsAsync("once", "status", [At("once") with { Count = 3 }], default);

        Assert.Equal(2, stale.Refused.Count);
        Assert.False(node.Broker.Groups.WaitForQueueAsync("once", changedAt, _deadline.Token).IsCompleted);
        Assert.Equal(["done", "done", "running"], states.Select(job => job.State));
        Assert.Equal([1], (await _client.GetJobOutputAsync(await ReadAsync("once", 1)))!.Payload.ToArray());
    }

    [Fact]
    public async Task A_worker_sends_each_acknowledgement_with_its_record()
    {
        var requests = new ConcurrentQueue<LeaseRequest>();
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
        {
            if (context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                requests.Enqueue(JsonSerializer.Deserialize(body, WiberJsonContext.Default.LeaseRequest)!);
            }

            return FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);
        await _client.EnsureQueueAsync("paired");
        await _client.PublishAsync("paired", [.. Enumerable.Repeat(OutgoingMessage.Text(""), 50)]);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, "paired", Options("paired"));
        _ = worker.HandleAsync((_, _) => Task.CompletedTask, _deadline.Token);

        await WaitAsync("paired", 50);

        Assert.All(requests, request => Assert.Equal(request.Outputs?.Count, request.Acknowledged?.Sum(range => range.Count)));
    }

    [Fact]
    public async Task A_rejected_record_delays_only_its_own_acknowledgement()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "picky.job-output", MessageBytesMax = 10 });
        await _client.PublishAsync("picky", [OutgoingMessage.Text("a long report"), OutgoingMessage.Text("short")]);
        await node.StoreOldQueueAsync("picky", "picky");
        await using GroupConsumer worker = await WorkAsync(Options("picky") with { Parallel = 2 }, job => job.WriteOutput(job.GetText()));
        await TestCluster.WaitUntilAsync(async () => (await ReadAsync("picky", 1)).State == "done", "the short job");
        Assert.Equal("running", (await ReadAsync("picky")).State);

        await _client.AlterTopicAsync("picky.job-output", new TopicSettings { MessageBytesMax = 100 });

        Assert.Equal("a long report\n", (await _client.GetJobOutputAsync((await WaitAsync("picky"))[0]))!.GetText());
    }

    [Fact]
    public async Task A_running_job_shows_its_last_line_and_a_cancelled_one_keeps_its_output()
    {
        await _client.EnsureQueueAsync("slow");
        await _client.PublishAsync("slow", "job");
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(_client, "slow", Options("slow"));
        _ = worker.HandleAsync(
            (job, stop) =>
            {
                job.WriteOutput("copying\n10 %\r40 %");
                return Task.Delay(Timeout.Infinite, stop);
            },
            _deadline.Token);
        await TestCluster.WaitUntilAsync(async () => (await ReadAsync("slow")).Progress == "40 %", "the progress");

        await _client.CancelJobsAsync("slow", [At("slow")]);

        QueueJob cancelled = (await WaitAsync("slow"))[0];
        Assert.Equal(("cancelled", null), (cancelled.State, cancelled.Progress));
        Assert.StartsWith("copying", (await _client.GetLastOutputAsync(cancelled))!.GetText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200, 0, null)]
    [InlineData(4_096, 4_096, "")]
    [InlineData(4_097, 4_096, "…")]
    public async Task A_failed_job_shows_more_of_a_long_payload(int length, int shown, string? end)
    {
        string name = $"long-{length}";
        await _client.PublishAsync(name, new string('x', length));
        await using GroupConsumer worker = await WorkAsync(Options(name), job => job.FailPermanently("too long"));

        QueueJob dead = (await WaitAsync(name))[0];

        Assert.Equal((new string('x', 200), end is null ? null : new string('x', shown) + end), (dead.Preview, dead.LongPreview));
    }

    [Fact]
    public async Task The_error_of_a_job_whose_worker_was_lost_ends_with_its_last_line()
    {
        await _client.EnsureQueueAsync("lost");
        await _client.PublishAsync("lost", "job");
        using var connection = new WiberClient([node.Http.BaseAddress!]);
        GroupConsumer worker = await GroupConsumer.JoinAsync(connection, "lost", Options("lost") with { SessionTimeout = TimeSpan.FromSeconds(5) });
        _ = worker.HandleAsync(
            (job, stop) =>
            {
                job.WriteOutput("loading 9 GB");
                return Task.Delay(Timeout.Infinite, stop);
            },
            _deadline.Token);
        await TestCluster.WaitUntilAsync(async () => (await ReadAsync("lost")).Progress is not null, "the progress");

        connection.Dispose();

        await TestCluster.WaitUntilAsync(async () => (await ReadAsync("lost")).State != "running", "the end of the session");
        Assert.EndsWith("\nLast output:\nloading 9 GB", (await ReadAsync("lost")).LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_permanent_failure_ends_a_job_that_has_unlimited_attempts()
    {
        await _client.PublishAsync("hopeless", "job");
        await using GroupConsumer worker =
            await WorkAsync(Options("hopeless") with { Retry = null }, job => job.FailPermanently("no such customer"));

        QueueJob dead = (await WaitAsync("hopeless"))[0];

        Assert.Equal(("dead", 1, "no such customer"), (dead.State, dead.Attempts, dead.LastError));
    }

    [Fact]
    public async Task A_job_that_is_retried_by_hand_runs_after_its_limit_was_lowered()
    {
        await _client.PublishAsync("lowered", "job");
        var patient = new RetryOptions { Attempts = null, FirstPause = TimeSpan.FromHours(1), LongestPause = TimeSpan.FromHours(1) };
        await using (await WorkAsync(Options("lowered") with { Retry = patient }, _ => throw new MessageFailedException("offline")))
        {
            await TestCluster.WaitUntilAsync(async () => (await ReadAsync("lowered")).State == "retrying", "the failure");
        }

        await using GroupConsumer worker =
            await WorkAsync(Options("lowered") with { Retry = new() { Attempts = 1 }, KeepOutput = false }, _ => { });
        await _client.RetryJobsAsync("lowered", [At("lowered")]);

        // The record of the failed attempt does not describe the success.
        QueueJob done = (await WaitAsync("lowered"))[0];
        Assert.Equal(("done", null, null), (done.State, done.LastAttempt, await _client.GetJobOutputAsync(done)));
    }

    [Fact]
    public async Task Jobs_are_selected_by_run_and_by_time_and_a_schedule_shows_how_its_runs_ended()
    {
        async Task<string> ListAsync(JobFilter filter) =>
            string.Join(' ', (await _client.FindJobsAsync("night", filter)).Jobs.Select(job => job.Offset));

        await _client.CreateScheduleAsync("night", "0 2 29 2 *", "night", OutgoingMessage.Text("start"));
        var runs = new List<string>();
        for (int night = 0; night < 2; night++)
        {
            runs.Add((await _client.RunScheduleAsync("night")).Id!);
            await _client.PublishAsync("night", OutgoingMessage.Text("row") with { Id = $"{runs[^1]}/ana" });
            await _client.PublishAsync("night", OutgoingMessage.Text("row") with { Id = $"{runs[^1]}0" });
        }

        await using GroupConsumer worker = await WorkAsync(Options("night"), job => Assert.NotEqual(0, job.Offset));
        await WaitAsync("night", count: 6);

        IReadOnlyList<ScheduleRun> recent = Assert.Single(await _client.GetSchedulesAsync()).RecentRuns;
        Assert.Equal([(runs[1], "done"), (runs[0], "dead")], recent.Select(run => (run.Id, run.State!)));
        Assert.Equal("3 4", await ListAsync(new() { Run = "night" }));
        Assert.Equal("0 1", await ListAsync(new() { Run = runs[0] }));
        Assert.Equal("0 3 4 5", await ListAsync(new() { Since = recent[0].Time }));
        Assert.Equal("1 2", await ListAsync(new() { Until = recent[0].Time, State = "done" }));
        Assert.Equal("unknown_schedule", (await Assert.ThrowsAsync<WiberApiException>(() => ListAsync(new() { Run = "day" }))).Code);
    }

    [Fact]
    public void A_wait_reports_each_new_error_once()
    {
        var warnings = new List<string>();
        var errors = new FailedAttempts(warnings.Add);

        foreach (string error in (string[])["typo\nLast output:\nat 2:00", "typo\nLast output:\nat 2:01", "offline", "offline"])
        {
            errors.Report([new QueueJob { Queue = "q", Topic = "t", State = "retrying", LastError = error }]);
        }

        Assert.Equal(["typo | at 2:00", "offline"], warnings.Select(warning => warning.Split(": ", 2)[1]));
    }

    [Fact]
    public void A_wait_does_not_report_a_missed_deadline_as_a_retry()
    {
        var warnings = new List<string>();
        var errors = new FailedAttempts(warnings.Add);

        errors.Report([new QueueJob { Queue = "q", Topic = "t", State = "waiting", LastError = "missed its deadline: no worker" }]);

        Assert.Empty(warnings);
    }

    private static GroupConsumerOptions Options(string name) => new()
    {
        Topics = [name],
        Queue = true,
        KeepOutput = true,
        SessionTimeout = TimeSpan.FromMinutes(5),
        Retry = new RetryOptions { Attempts = 2, FirstPause = TimeSpan.Zero },
    };

    private static JobRange At(string name, long offset = 0) => new() { Topic = name, Partition = 0, Offset = offset };

    private async Task<GroupConsumer> WorkAsync(GroupConsumerOptions options, Action<Message> handle)
    {
        await _client.EnsureQueueAsync(options.Topics[0]);
        GroupConsumer worker = await GroupConsumer.JoinAsync(_client, options.Topics[0], options);
        _ = worker.HandleAsync(
            (job, _) =>
            {
                handle(job);
                return Task.CompletedTask;
            },
            _deadline.Token);
        return worker;
    }

    private async Task<QueueJob> ReadAsync(string name, long offset = 0) =>
        (await _client.SendJobsAsync(name, "status", [At(name, offset)], _deadline.Token))[0];

    private Task<IReadOnlyList<QueueJob>> WaitAsync(string name, int count = 1) =>
        _client.WaitForJobsAsync(name, [At(name) with { Count = count }], null, _deadline.Token);
}

using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.NodeTests.Tui;

/// <summary>Goal: lists, waits and changes are complete beyond one page. Method: one node, and a worker on the lease API.</summary>
public sealed class ManyJobsTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private const int Count = JobPage.JobsMax + 1;

    private readonly string _queue = $"q{Guid.NewGuid():n}";
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    public void Dispose()
    {
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_retry_and_a_cancellation_change_every_page_and_record_the_caller()
    {
        await StartAsync(Count);
        await FailAsync(Count);

        ConsoleRun retried = await RunAsync($"jobs retry {_queue} --state dead", isTerminal: false);
        ConsoleRun cancelled = await RunAsync($"jobs cancel {_queue} --state waiting", isTerminal: true);

        Assert.Equal((ExitCode.Done, 1 + Count), (retried.ExitCode, retried.Output.Count(each => each == '\n')));
        Assert.Equal((ExitCode.Done, 1 + 100), (cancelled.ExitCode, cancelled.Output.Count(each => each == '\n')));
        Assert.EndsWith($"wiber: cancelled {Count} jobs; these are the first 100\n", cancelled.Error, StringComparison.Ordinal);
        Assert.True((await _client.GetGroupAsync(_queue)).Jobs is { Cancelled: Count, Dead: 0, Waiting: 0 });
        Assert.Matches(@"\nchanged +\S+Z by \S+\n", (await RunAsync($"jobs show {_queue} {_queue}@{Count - 1}")).Output);

        ConsoleRun rejected = await RunAsync($"jobs retry {_queue} --state cancelled");
        Assert.Equal(ExitCode.Failed, rejected.ExitCode);
        Assert.EndsWith($"wiber: {Count - 100} more jobs are unchanged\n", rejected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_letter_of_a_cancelled_job_is_sent_back_only_by_its_offset()
    {
        JobRange[] jobs = await StartAsync(2);
        await FailAsync(2);
        await _client.CancelJobsAsync(_queue, [jobs[1]]);

        ConsoleRun all = await RunAsync($"dead send-back {_queue}.dead --all");
        Message left = Assert.Single((await _client.FetchAsync($"{_queue}.dead", FetchStart.Earliest)).Messages);
        ConsoleRun sent = await RunAsync($"dead send-back {_queue}.dead {left.Offset}");

        Assert.StartsWith($"wiber: skipped offset {left.Offset}, whose job was cancelled", all.Error, StringComparison.Ordinal);
        Assert.Equal($"wiber: job {_queue}@1 of queue {_queue} was cancelled, and runs again\n", sent.Error);
    }

    [Fact]
    public async Task A_start_reports_an_id_that_went_with_an_earlier_queue()
    {
        await _client.CreateQueueAsync(_queue);
        await RunAsync($"queue start {_queue} job --id ana");
        Assert.Equal("", (await RunAsync($"queue start {_queue} job --id ana")).Error);
        await _client.DeleteGroupAsync(_queue);
        await _client.CreateQueueAsync(_queue, runExisting: false);

        Assert.Contains("will not run", (await RunAsync($"queue start {_queue} job --id ana")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_skipped_job_shows_who_reset_the_queue()
    {
        JobRange[] jobs = await StartAsync(1);

        await _client.ResetGroupAsync(_queue, new GroupReset { Topic = _queue, To = "latest" });

        Assert.True(
            await _client.WaitForJobsAsync(_queue, jobs) is [{ State: "cancelled", ChangedBy: not null, ChangedAt: not null }]);
    }

    [Fact]
    public async Task A_list_of_dead_jobs_omits_the_copy_of_a_job_that_was_retried_meanwhile()
    {
        await StartAsync(Count);
        await FailAsync(Count);
        await _client.DeleteMessageAsync(_queue, 0, 0);

        int listed = 0;
        await foreach (IReadOnlyList<QueueJob> page
            in _client.ListJobsAsync(_queue, new() { State = "dead" }, long.MaxValue, _deadline.Token))
        {
            if (listed == 0)
            {
                Assert.Equal(Count, (await _client.RetryJobsAsync(_queue, [page[0].ToRange()]))[0].Offset);
                await FailAsync(1);
            }

            listed += page.Count;
        }

        Assert.Equal(Count, listed);
    }

    [Fact]
    public async Task A_wait_reads_a_bounded_number_of_jobs_and_sees_past_those_that_do_not_end()
    {
        JobRange[] jobs = await StartAsync(20);
        var watch = new JobWatch(
            new JobStatusReader(_client, _queue), await _client.SendJobsAsync(_queue, "status", jobs, _deadline.Token),
            pageSize: 3);
        await _client.CancelJobsAsync(_queue, jobs[5..]);
        var sizes = new List<int>();
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        Task waiting = watch.RunAsync(
            polled =>
            {
                sizes.Add(polled.Count());
                _ = watch.EndedCount == 15 && reached.TrySetResult();
            },
            _deadline.Token);
        await reached.Task.WaitAsync(_deadline.Token);
        await _client.CancelJobsAsync(_queue, jobs[..5]);
        await waiting;

        Assert.All(sizes.Skip(1), size => Assert.InRange(size, 0, 6));
        Assert.Equal([KeyValuePair.Create("cancelled", 20)], watch.Counts);
        Assert.Equal(jobs.Select(job => job.Offset), watch.Jobs.Select(job => job.Offset));
    }

    [Fact]
    public async Task A_reset_skips_jobs_only_to_latest_and_reports_those_that_it_kept()
    {
        await StartAsync(1);
        await FailAsync(1);
        await StartAsync(2);
        await _client.StartJobAsync(_queue, OutgoingMessage.Text("later") with { Delay = TimeSpan.FromDays(1) });

        async Task<string> ResetAsync(string position) => (await RunAsync($"groups reset {_queue} --topic {_queue} {position}")).Error;

        Assert.Matches("2 waiting, 0 running, 0 retrying, 1 postponed, 1 dead", (await RunAsync($"groups describe {_queue}")).Output);
        Assert.Contains("unfinished jobs before the new position", await ResetAsync("--to 3"), StringComparison.Ordinal);
        Assert.Contains("unfinished jobs before the new position", await ResetAsync("--since 2100-01-01T00:00:00Z"), StringComparison.Ordinal);
        Assert.EndsWith(
            "but 2 skipped jobs count as cancelled; 1 job stays dead; 1 postponed job keeps its due time\n",
            await ResetAsync("--to latest"),
            StringComparison.Ordinal);
        Assert.EndsWith("but 1 postponed job keeps its due time\n", await ResetAsync("--to earliest"), StringComparison.Ordinal);
    }

    private async Task<JobRange[]> StartAsync(int count)
    {
        await _client.CreateQueueAsync(_queue, new() { Attempts = 1 });
        return [.. (await _client.StartJobsAsync(_queue, [.. Enumerable.Repeat(OutgoingMessage.Text("job"), count)]))
            .Select(job => job.ToRange())];
    }

    private async Task FailAsync(int count)
    {
        GroupAssignment joined = await _client.JoinGroupAsync(
            _queue, "w", new GroupJoin { Topics = [_queue], Queue = true, SessionTimeoutMs = 120_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0 };
        while (count > 0)
        {
            LeaseResponse lease =
                await _client.LeaseAsync(_queue, "w", request with { Max = 100 }, TimeSpan.FromSeconds(1), _deadline.Token);
            request = request with { After = lease.Lease };
            JobFailure[] failures = [.. lease.Messages.Select(
                job => new JobFailure { Topic = _queue, Partition = 0, Offset = job.Offset, Reason = "no" })];
            await _client.LeaseAsync(_queue, "w", request with { Failed = failures }, cancellationToken: _deadline.Token);
            count -= failures.Length;
        }

        await _client.LeaveGroupAsync(_queue, "w", joined.JoinedAt);
    }

    private async Task<ConsoleRun> RunAsync(string line, bool isTerminal = false)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        int exitCode = await WiberCommandLine.RunAsync(
            [.. line.Split(' '), "--config", node.Http.BaseAddress!.ToString()],
            new CommandStreams { Input = Stream.Null, Output = output, Error = error, IsOutputTerminal = isTerminal },
            LongTimeouts.Client,
            _deadline.Token);
        return new ConsoleRun(exitCode, output.ToString(), error.ToString());
    }
}

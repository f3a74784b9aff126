using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Queue workers of an in-process node. Each test uses one name for its topic and its queue.</summary>
public sealed class QueueWorkerTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));
    private readonly ConcurrentQueue<MessageFailure> _failures = new();
    private readonly ConcurrentQueue<string> _finished = new();

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task Workers_share_one_partition_and_lease_only_their_free_slots()
    {
        await SendAsync("shared", Numbers(20));
        await using GroupConsumer first = await JoinAsync("shared", options => options with { Parallel = 2 });
        await using GroupConsumer second = await JoinAsync("shared");
        var finish = new TaskCompletionSource();
        int started = 0;
        foreach (GroupConsumer worker in (GroupConsumer[])[first, second])
        {
            _ = worker.HandleAsync(
                async (message, _) =>
                {
                    Interlocked.Increment(ref started);
                    await finish.Task;
                    await RecordAsync(message);
                },
                _deadline.Token);
        }

        await WaitAsync(() => Volatile.Read(ref started) == 3, "all slots to fill");
        Assert.Equal(new QueueJobs { Waiting = 17, Running = 3, Retrying = 0, Dead = 0 }, await JobsAsync("shared") with { Policy = null });

        finish.SetResult();
        await WaitForJobsAsync("shared", jobs => jobs is { Waiting: 0, Running: 0 });
        Assert.Equal(Numbers(20).Order(), _finished.Order());
    }

    [Fact]
    public async Task A_job_that_fails_or_exceeds_its_time_limit_blocks_only_its_key_until_it_is_dead_lettered()
    {
        await SendAsync("failing", ["a:throw", "b:hang", "a:2", "b:2", "c:1"]);
        await using GroupConsumer worker = await JoinAsync("failing", options => options with
        {
            Parallel = 3,
            TimeLimit = TimeSpan.FromMilliseconds(100),
            Retry = new RetryOptions { Attempts = 2, FirstPause = TimeSpan.FromMilliseconds(10) },
        });
        var events = new ConcurrentQueue<string>();
        _ = worker.HandleAsync(
            (message, stop) =>
            {
                events.Enqueue(message.GetText());
                return message.GetText()[2..] switch
                {
                    "throw" => throw new MessageFailedException("no price"),
                    "hang" => Task.Delay(Timeout.Infinite, stop),
                    _ => Task.CompletedTask,
                };
            },
            _deadline.Token);

        await WaitForJobsAsync("failing", jobs => jobs is { Waiting: 0, Running: 0, Dead: 2 } && _failures.Count == 4);
        Assert.Equal(["a:throw", "a:throw", "a:2"], events.Where(each => each[0] == 'a'));
        Assert.Equal(["b:hang", "b:hang", "b:2"], events.Where(each => each[0] == 'b'));
        Assert.Equal([2, 2], _failures.Where(each => each.DeadLetter is not null).Select(each => each.Attempt));
        Assert.Equal("time limit of 100ms exceeded", _failures.Last(each => each.Message.Key == "b").Reason);
    }

    [Fact]
    public async Task Prefetched_jobs_move_to_another_worker_when_a_job_turns_out_slow()
    {
        await SendAsync("mixed", Numbers(3_000));
        await using GroupConsumer stuck = await JoinAsync("mixed");
        var isStuck = new TaskCompletionSource();
        _ = stuck.HandleAsync(
            async (message, stop) =>
            {
                // Checking every job would make them all slow, and stop the prefetch.
                if (message.Offset % 300 == 299 && (await JobsAsync("mixed")).Running > 10 && isStuck.TrySetResult())
                {
                    await Task.Delay(Timeout.Infinite, stop);
                }
            },
            _deadline.Token);
        await isStuck.Task.WaitAsync(_deadline.Token);

        await using GroupConsumer other = await JoinAsync("mixed");
        _ = other.HandleAsync((message, _) => RecordAsync(message), _deadline.Token);

        await WaitForJobsAsync("mixed", jobs => jobs is { Waiting: 0, Running: 1 });
    }

    [Fact]
    public async Task Closing_acknowledges_finished_jobs_and_releases_the_rest_without_counting_an_attempt()
    {
        await SendAsync("closing", Numbers(100));
        await using (GroupConsumer worker = await JoinAsync("closing", options => options with
        {
            // Keeps acknowledgements pending when the consumer is closed.
            BeforeCommit = stop => Task.Delay(100, stop),
        }))
        {
            using var abort = new CancellationTokenSource();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.HandleAsync(
                async (message, stop) =>
                {
                    await (_finished.Count == 40 ? abort.CancelAsync() : RecordAsync(message));
                    stop.ThrowIfCancellationRequested();
                },
                abort.Token));
        }

        Assert.Equal(
            new QueueJobs { Waiting = 60, Running = 0, Retrying = 0, Dead = 0, Done = 40 }, await JobsAsync("closing") with { Policy = null });
        await using GroupConsumer next = await JoinAsync("closing");
        Assert.DoesNotContain((await next.ReceiveAsync(_deadline.Token).FirstAsync()).GetText(), _finished);
        Assert.Equal(1, (await next.FailAsync("no", _deadline.Token)).Attempt);
    }

    [Fact]
    public async Task A_worker_that_backs_off_leases_nothing_with_its_failures()
    {
        await SendAsync("backoff", Numbers(20));
        await _client.EnsureQueueAsync("backoff");
        var join = new GroupJoin { Topics = ["backoff"], Queue = true, SessionTimeoutMs = 120_000 };
        await _client.JoinGroupAsync("backoff", "idle", join);
        var request = new LeaseRequest { JoinedAt = (await _client.JoinGroupAsync("backoff", "broken", join)).JoinedAt, After = 0, Max = 6 };
        request = request with { After = (await _client.LeaseAsync("backoff", "broken", request)).Lease, PauseMs = 60_000, PauseMsMax = 60_000 };
        JobFailure[] failures = [.. Enumerable.Range(0, 6).Select(i => new JobFailure { Topic = "backoff", Partition = 0, Offset = i, Reason = "no" })];
        await _client.LeaseAsync("backoff", "broken", request with { Max = 0, Failed = failures[..5] });

        LeaseResponse response = await _client.LeaseAsync("backoff", "broken", request with { Failed = failures[5..] });

        // On a slow machine, the backoff can have ended, and the response then has one job.
        Assert.InRange(response.Messages.Count, 0, 1);
        Assert.Equal(response.Messages.Count, (await JobsAsync("backoff")).Running);
    }

    [Fact]
    public async Task A_record_and_its_acknowledgement_share_a_log_entry_after_the_callback()
    {
        await SendAsync("recorded", Numbers(21));
        await using GroupConsumer worker = await JoinAsync(
            "recorded", options => options with { KeepOutput = true, CommitInterval = null, BeforeCommit = _ => Task.CompletedTask });
        List<Message> jobs = await worker.ReceiveAsync(_deadline.Token).Take(21).ToListAsync();
        await worker.CommitAsync(jobs[0]);
        long before = (await _client.GetStatusAsync(node.Http.BaseAddress!)).LastLogIndex;

        foreach (Message job in jobs[1..])
        {
            await worker.CommitAsync(job);
        }

        Assert.InRange((await _client.GetStatusAsync(node.Http.BaseAddress!)).LastLogIndex - before, 20, 39);
        Assert.Equal(21, (await JobsAsync("recorded")).Done);
    }

    [Theory]
    [InlineData("unsaved", false)]
    [InlineData("unsaved-output", true)]
    public async Task Nothing_is_acknowledged_if_the_results_cannot_be_made_durable(string queue, bool keepsOutput)
    {
        int calls = 0;
        await SendAsync(queue, Numbers(3));
        GroupConsumer worker = await JoinAsync(queue, options => options with
        {
            KeepOutput = keepsOutput,
            BeforeCommit = _ => Interlocked.Increment(ref calls) == 1 ? throw new IOException("full") : Task.CompletedTask,
        });

        await Assert.ThrowsAsync<IOException>(() => worker.HandleAsync((_, _) => Task.CompletedTask, _deadline.Token));
        await Assert.ThrowsAsync<IOException>(() => worker.DisposeAsync().AsTask());

        Assert.Equal(3, (await JobsAsync(queue)).Waiting);
    }

    [Fact]
    public async Task A_worker_whose_session_ends_cancels_its_job_and_rejoins()
    {
        await SendAsync("evicted", ["job"]);
        await using GroupConsumer worker = await JoinAsync("evicted");
        int started = 0;
        _ = worker.HandleAsync(
            (message, stop) => Interlocked.Increment(ref started) == 1
                ? Task.Delay(Timeout.Infinite, stop)
                : RecordAsync(message),
            _deadline.Token);
        await WaitAsync(() => Volatile.Read(ref started) == 1, "the first attempt");

        (await node.Http.DeleteAsync($"/v1/groups/evicted/members/{worker.Member}")).EnsureSuccessStatusCode();

        await WaitAsync(() => !_finished.IsEmpty, "the second attempt");
        await WaitForJobsAsync("evicted", jobs => jobs is { Waiting: 0, Running: 0 });
        Assert.Contains("session expired", Assert.Single(_failures).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_job_that_crashes_its_workers_is_dead_lettered()
    {
        await SendAsync("crashing", ["good0", "poison", "good2"]);
        var workers = new List<GroupConsumer>();
        while (_failures.IsEmpty || _finished.Distinct().Count() < 2)
        {
            // Joining under the same name ends the previous worker's session as a crash does.
            workers.Add(await JoinAsync("crashing", options => options with
            {
                Member = "m",
                Parallel = 3,
                Retry = new RetryOptions { Attempts = 2, FirstPause = TimeSpan.Zero },
            }));
            var crashed = new TaskCompletionSource();
            _ = workers[^1].HandleAsync(
                (message, _) => message.GetText() == "poison" && crashed.TrySetResult()
                    ? new TaskCompletionSource().Task
                    : RecordAsync(message),
                _deadline.Token);
            await WaitAsync(
                () => crashed.Task.IsCompleted || (!_failures.IsEmpty && _finished.Distinct().Count() == 2), "a crash");
        }

        MessageFailure failure = Assert.Single(_failures);
        Assert.Equal(("poison", "crashing.dead"), (failure.Message.GetText(), failure.DeadLetter?.Topic));
        await Task.WhenAll(workers.Select(each => each.DisposeAsync().AsTask()));
    }

    [Fact]
    public async Task A_manual_commit_acknowledges_one_job()
    {
        await SendAsync("manual", Numbers(3));
        await using (GroupConsumer worker = await JoinAsync("manual", options => options with { CommitInterval = null }))
        {
            Message[] jobs = await worker.ReceiveAsync(_deadline.Token).Take(3).ToArrayAsync();
            await worker.CommitAsync(jobs[1], _deadline.Token);
            await worker.CommitAsync(jobs[1], _deadline.Token);
            Assert.Equal(2, (await JobsAsync("manual")).Running);
        }

        await using GroupConsumer next = await JoinAsync("manual");
        Assert.Equal(["0", "2"], await next.ReceiveAsync(_deadline.Token).Take(2).Select(job => job.GetText()).ToArrayAsync());
    }

    [Fact]
    public async Task A_group_member_reports_once_that_others_own_all_partitions()
    {
        int notices = 0;
        Task<GroupConsumer> JoinGroupAsync() => JoinAsync(
            "crowded", options => options with { Queue = false, OnNoPartitions = () => Interlocked.Increment(ref notices) });
        await using GroupConsumer beforeTheTopic = await JoinGroupAsync();
        await SendAsync("crowded", ["job"]);
        await WaitAsync(() => beforeTheTopic.Partitions.Count == 1, "the partition");
        Assert.Equal(0, notices);

        await using GroupConsumer idle = await JoinGroupAsync();

        Assert.Equal(1, notices);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    public async Task A_handler_knows_its_attempt_and_can_finish_within_the_shutdown_grace(bool isQueue, int parallel)
    {
        string name = $"grace-{isQueue}-{parallel}";
        await SendAsync(name, ["job"]);
        await using (GroupConsumer worker = await JoinAsync(name, options => options with
        {
            Queue = isQueue,
            Parallel = parallel,
            ShutdownGrace = TimeSpan.FromHours(1),
            Retry = new RetryOptions { FirstPause = TimeSpan.Zero },
        }))
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => worker.HandleAsync(
                async (message, stop) =>
                {
                    await (message.Attempt == 3 ? _deadline.CancelAsync() : throw new MessageFailedException("not yet"));
                    await Task.Delay(10, stop);
                },
                _deadline.Token));
        }

        Assert.Equal((2, 0L), (_failures.Count, (await _client.GetGroupAsync(name)).Lag));
    }

    [Fact]
    public async Task A_handler_that_outlasts_the_shutdown_grace_is_canceled()
    {
        await SendAsync("overdue", ["job"]);
        await using GroupConsumer worker = await JoinAsync("overdue", options => options with { ShutdownGrace = TimeSpan.Zero });

        Task handling = worker.HandleAsync(
            (_, stop) => Task.WhenAll(_deadline.CancelAsync(), Task.Delay(Timeout.Infinite, stop)), _deadline.Token);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Empty(_failures);
    }

    [Fact]
    public async Task A_rejected_dead_letter_is_reported_and_the_worker_continues()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "large.dead", MessageBytesMax = 1_024 });
        await SendAsync("large", [new string('x', 2_000), "good"]);
        await using GroupConsumer worker = await JoinAsync("large", options => options with { Retry = new() { Attempts = 1 } });

        _ = worker.HandleAsync((job, _) => job.Offset == 0 ? throw new IOException("no") : RecordAsync(job), _deadline.Token);

        await WaitAsync(() => !_finished.IsEmpty, "the second job");
        Assert.Contains("the dead-letter topic is unusable", _failures.First().Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_last_error_has_details_that_the_dead_letters_reason_omits()
    {
        await SendAsync("detailed", ["job"]);
        await using GroupConsumer worker = await JoinAsync("detailed", options => options with { Retry = new() { Attempts = 1 } });

        _ = worker.HandleAsync((_, _) => throw AttemptError.WithDetail(new MessageFailedException("no\nprice"), "line 7"), _deadline.Token);

        await WaitAsync(() => !_failures.IsEmpty, "the dead letter");
        Message letter = Assert.Single((await _client.FetchAsync("detailed.dead", FetchStart.Earliest)).Messages);
        Assert.Equal("no\nprice", DeadLetter.Find(letter)!.Reason);
        Assert.Equal("no\nprice\nline 7", Assert.Single((await _client.GetJobsAsync("detailed", "dead")).Jobs).LastError);
    }

    private static string[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(number => $"{number}")];

    private static Task WaitAsync(Func<bool> condition, string what) => ScriptedGroupNode.WaitAsync(condition, what);

    private Task RecordAsync(Message message)
    {
        _finished.Enqueue(message.GetText());
        return Task.CompletedTask;
    }

    private async Task<QueueJobs> JobsAsync(string queue) => (await _client.GetGroupAsync(queue, _deadline.Token)).Jobs!;

    private async Task WaitForJobsAsync(string queue, Func<QueueJobs, bool> condition)
    {
        while (!condition(await JobsAsync(queue)))
        {
            await Task.Delay(10, _deadline.Token);
        }
    }

    /// <summary>Publishes to one partition. The text before a colon is the key.</summary>
    private async Task SendAsync(string topic, string[] texts)
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 1 });
        OutgoingMessage[] jobs =
            [.. texts.Select(text => OutgoingMessage.Text(text) with { Key = text.Split(':') is [var key, _] ? key : null })];
        await _client.PublishAsync(topic, jobs);
    }

    private async Task<GroupConsumer> JoinAsync(string name, Func<GroupConsumerOptions, GroupConsumerOptions>? configure = null)
    {
        var options = new GroupConsumerOptions { Topics = [name], SessionTimeout = LongTimeouts.Session, Queue = true, OnFailure = _failures.Enqueue };
        options = configure?.Invoke(options) ?? options;

        if (options.Queue)
        {
            await _client.EnsureQueueAsync(name, options.Topics[0]);
        }

        return await GroupConsumer.JoinAsync(_client, name, options, _deadline.Token);
    }
}

using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Jobs;

// Listing and steering jobs, and dead letters that are rejected or sent back.
public sealed partial class LeaseTests
{
    private const int HourMs = 3_600_000;

    [Fact]
    public async Task Jobs_are_listed_by_state_key_and_id_and_in_pages()
    {
        await _client.PublishAsync(
            "listed", [.. Enumerable.Range(0, 600).Select(i => OutgoingMessage.Text($"row {i}") with { Key = $"k{i % 300}", Id = $"i{i}" })]);
        Worker worker = await JoinAsync("listed", "w");
        await worker.SendAsync(worker.Request with { Max = 4 });
        await worker.SendAsync(worker.Request with
        {
            PauseMs = HourMs,
            Acknowledged = [At("listed", 0)],
            Failed = [Failure("listed", 1) with { Reason = $"start\0{string.Concat(Enumerable.Repeat("😀", 2_000))}end" }],
            Released = [At("listed", 2) with { DelayMs = HourMs }],
        });
        await _client.CancelJobsAsync("listed", [At("listed", 400) with { Count = 100 }]);

        QueueJob failed = Assert.Single(await ListAsync("listed", "retrying"));
        Assert.Equal((1, "w", "i1", "k1", "row 1"), (failed.Attempts, failed.Worker, failed.Id, failed.Key, failed.Preview));
        Assert.Matches(@"^start (😀)+ \[\.\.\.] (😀)+end$", failed.LastError);
        Assert.True(failed.NextRetry >= failed.Since + TimeSpan.FromHours(1));
        List<QueueJob> unfinished = await ListAsync("listed");
        Assert.Equal([.. Enumerable.Range(1, 399), .. Enumerable.Range(500, 100)], unfinished.Select(job => (int)job.Offset));
        Assert.Equal(["retrying", "postponed", "running", "waiting"], unfinished.Take(4).Select(job => job.State));
        Assert.Equal(Enumerable.Range(400, 100), (await ListAsync("listed", "cancelled")).Select(job => (int)job.Offset));
        Assert.Equal(["done", "waiting"], (await ListAsync("listed", key: "k0")).Select(job => job.State));
        Assert.Equal(450, Assert.Single(await ListAsync("listed", "cancelled", key: "k150")).Offset);
        Assert.Equal(599, Assert.Single(await ListAsync("listed", id: "i599")).Offset);
        Assert.Equal(0, Assert.Single(await ListAsync("listed", "done")).Offset);
    }

    [Fact]
    public async Task A_wait_returns_how_each_job_ended_and_a_dead_job_reruns_with_its_id()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await _client.PublishAsync("ends", [.. Enumerable.Range(0, 3).Select(i => OutgoingMessage.Text("x") with { Id = $"i{i}" })]);
        Worker worker = await JoinAsync("ends", "w", attempts: 1);
        await worker.SendAsync(worker.Request with { Max = 3 });
        JobRange[] all = [At("ends", 0) with { Count = 3 }];
        Task<IReadOnlyList<QueueJob>> waiting = _client.WaitForJobsAsync("ends", all, cancellationToken: deadline.Token);

        Assert.Equal("cancelling", Assert.Single(await _client.CancelJobsAsync("ends", [At("ends", 2)])).State);
        await worker.SendAsync(worker.Request with { Acknowledged = [At("ends", 0)], Failed = [Failure("ends", 1), Failure("ends", 2)] });
        Assert.Equal(["done", "dead", "cancelled"], (await waiting).Select(job => job.State));

        // Older clients keep only the headers that precede the letter's own.
        Assert.Equal(DeadLetterHeaders.SentBackId, (await FindLetterAsync("ends.dead")).Message.GetHeaders()[0].Name);
        (await node.Http.DeleteAsync("/v1/topics/ends/messages")).EnsureSuccessStatusCode();
        Assert.Equal("dead", Assert.Single(await ListAsync("ends", id: "i1")).State);
        await _client.RetryJobsAsync("ends", all);
        Assert.Equal([0, 3, 2], (await _client.RetryJobsAsync("ends", all)).Select(job => job.Offset));
        Assert.Equal(
            new QueueJobs { Waiting = 1, Running = 0, Retrying = 0, Dead = 0, Done = 1, Cancelled = 1 },
            (await _client.GetGroupAsync("ends")).Jobs! with { Policy = null });
        Assert.Equal(3, Assert.Single(await ListAsync("ends", id: "i1")).Offset);
        Assert.Empty((await _client.FetchAsync("ends.dead", FetchStart.Earliest)).Messages);
    }

    [Theory]
    [InlineData("id-queue", true)]
    [InlineData("id-group", false)]
    public async Task A_handler_gets_the_producers_id_after_every_send_back(string topic, bool isQueue)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await _client.PublishAsync(topic, OutgoingMessage.Text("x") with { Id = "order-7" });

        if (isQueue)
        {
            await _client.EnsureQueueAsync(topic);
        }

        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(_client, topic, new()
        {
            Topics = [topic],
            Queue = isQueue,
            Retry = new RetryOptions { Attempts = 1 },
            SessionTimeout = TimeSpan.FromMinutes(2),
        });
        await using IAsyncEnumerator<Message> messages = consumer.ReceiveAsync(deadline.Token).GetAsyncEnumerator(deadline.Token);
        for (int offset = 0; offset < 3; offset++)
        {
            await messages.MoveNextAsync();
            Assert.Equal((offset, "order-7"), (messages.Current.Offset, messages.Current.Id));
            await consumer.FailAsync("no price");
            await _client.SendBackAsync(await FindLetterAsync($"{topic}.dead"));
        }
    }

    [Fact]
    public async Task A_letter_that_is_sent_back_again_after_its_copy_was_deleted_runs_once()
    {
        await _client.PublishAsync("resent", "x");
        Worker worker = await JoinAsync("resent", "w", attempts: 1);
        await worker.LeaseOneAsync();
        await worker.SendAsync(worker.Request with { Failed = [Failure("resent", 0)] });
        DeadLetter letter = await FindLetterAsync("resent.dead");
        await _client.PublishAsync("resent", letter.ToOriginal());
        await worker.LeaseOneAsync();
        await worker.SendAsync(worker.Request with { Acknowledged = [At("resent", 1)] });
        (await node.Http.DeleteAsync("/v1/topics/resent/messages")).EnsureSuccessStatusCode();

        await _client.PublishAsync("resent", letter.ToOriginal());
        await _client.PublishAsync("resent", "next");

        Assert.Equal("next", (await worker.LeaseOneAsync()).GetText());
    }

    [Fact]
    public async Task A_compacted_topic_rejects_a_send_back_and_the_letter_stays()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "cities", CleanupPolicy = CleanupPolicies.Compact });
        await _client.PublishAsync("cities", OutgoingMessage.Text("Lisbon") with { Key = "ana" });
        await node.StoreOldQueueAsync("cities", "cities");
        Worker worker = await JoinAsync("cities", "w", attempts: 1);
        await worker.LeaseOneAsync();
        await worker.SendAsync(worker.Request with { Failed = [Failure("cities", 0)] });
        DeadLetter letter = await FindLetterAsync("cities.dead");

        Assert.Equal("invalid_message", (await Assert.ThrowsAsync<WiberApiException>(() => _client.SendBackAsync(letter))).Code);
        await Assert.ThrowsAsync<WiberApiException>(() => _client.RetryJobsAsync("cities", [At("cities", 0)]));
        await FindLetterAsync("cities.dead");
    }

    [Fact]
    public async Task A_rejected_letter_waits_for_the_fallback_topic_and_stops_neither_a_queue_nor_a_group()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "large.dead", MessageBytesMax = 1_024 });
        await _client.CreateTopicAsync(new NewTopic { Topic = "large.fallback.dead", CleanupPolicy = CleanupPolicies.Compact });
        await _client.PublishAsync("large", [new string('x', 2_000), "healthy"]);
        Worker worker = await JoinAsync("large", "w", attempts: 1);
        await worker.LeaseOneAsync();
        var attempt = new GroupAttempt { Topic = "large", Partition = 0, Offset = 0, Attempts = 1, Reason = "no price" };

        LeaseResponse next = await worker.SendAsync(worker.Request with { Max = 1, PauseMs = HourMs, Failed = [Failure("large", 0)] });
        Assert.Equal("healthy", Assert.Single(next.Messages).GetText());
        Assert.Equal($"{next.Failed[0].DeadLetterError}\nno price", Assert.Single(await ListAsync("large", "retrying")).LastError);
        Assert.True(await _client.CountAttemptAsync("plain", attempt) is { Dead: null, PauseMs: > 0, DeadLetterError: not null });
        Assert.Equal(2, (await _client.GetGroupAsync("plain")).Lag);

        await _client.DeleteTopicAsync("large.fallback.dead");
        await _client.RetryJobsAsync("large", [At("large", 0)]);
        Assert.Empty((await worker.SendAsync(worker.Request with { Max = 1 })).Messages);
        Assert.Equal("no price", (await FindLetterAsync("large.fallback.dead")).Reason);
        Assert.Equal("large.fallback.dead", (await _client.CountAttemptAsync("plain", attempt)).Dead?.Topic);
    }

    [Fact]
    public async Task A_deleted_job_releases_its_key_and_is_counted()
    {
        await _client.PublishAsync("freed", [.. Enumerable.Repeat(OutgoingMessage.Text("x") with { Key = "k" }, 3)]);
        await _client.DeleteMessageAsync("freed", 0, 1);
        await node.StoreOldQueueAsync("freed", "freed");
        Worker worker = await JoinAsync("freed", "w");
        await worker.LeaseOneAsync();
        await worker.SendAsync(worker.Request with { PauseMs = HourMs, Failed = [Failure("freed", 0)] });

        await _client.DeleteMessageAsync("freed", 0, 0);

        Assert.Equal(2, (await worker.LeaseOneAsync()).Offset);
        Assert.Equal(2, (await _client.GetGroupAsync("freed")).Jobs!.Cancelled);
        await _client.DeleteTopicAsync("freed");
        Assert.Equal(3, (await _client.GetGroupAsync("freed")).Jobs!.Cancelled);
    }

    [Fact]
    public async Task A_job_that_keeps_failing_is_reported_until_it_ends_even_if_others_succeed()
    {
        await _client.PublishAsync("sick", [.. Enumerable.Repeat(OutgoingMessage.Text("x"), 2)]);
        Worker worker = await JoinAsync("sick", "w");
        await worker.SendAsync(worker.Request with { Max = 2 });
        for (int attempt = 0; attempt < 3; attempt++)
        {
            Assert.False((await _client.GetGroupAsync("sick")).Jobs!.Failing);
            await worker.SendAsync(worker.Request with { Failed = [Failure("sick", 0)] });
            await worker.SendAsync(worker.Request with { Max = 1 }, waitMs: 20_000);
        }

        await worker.SendAsync(worker.Request with { Acknowledged = [At("sick", 1)] });
        Assert.True((await _client.GetGroupAsync("sick")).Jobs!.Failing);
        Assert.Contains("sick", (await _client.GetStatusAsync(node.Http.BaseAddress!)).FailingQueues!);
        Assert.Contains("wiber_queue_failing{group=\"sick\"} 1", await node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        await worker.SendAsync(worker.Request with { Acknowledged = [At("sick", 0)] });
        Assert.False((await _client.GetGroupAsync("sick")).Jobs!.Failing);
    }

    [Fact]
    public async Task Bad_job_requests_are_rejected_and_change_nothing()
    {
        await _client.PublishAsync("strict", "x");
        await _client.PublishAsync("unread", "x");
        await JoinAsync("strict", "w");
        (string Code, Func<Task> Call)[] calls =
        [
            ("unknown_group", () => _client.GetJobsAsync("none")),
            ("invalid_argument", () => _client.GetJobsAsync("strict", "sleepy")),
            ("invalid_argument", () => _client.GetJobsAsync("strict", after: "1:-1:0")),
            ("invalid_argument", () => _client.LimitQueueAsync("strict", -1)),
            ("invalid_argument", () => _client.WaitForJobsAsync("strict", [At("unread", 0)])),
            ("unknown_topic", () => _client.CancelJobsAsync("strict", [At("none", 0)])),
            ("unknown_partition", () => _client.CancelJobsAsync("strict", [At("strict", 0) with { Partition = -1 }])),
            ("offset_out_of_range", () => _client.CancelJobsAsync("strict", [At("strict", 0) with { Count = 2 }])),
        ];
        foreach ((string code, Func<Task> call) in calls)
        {
            Assert.Equal(code, (await Assert.ThrowsAsync<WiberApiException>(call)).Code);
        }

        Assert.Equal("waiting", Assert.Single(await ListAsync("strict")).State);
    }

    private static JobRange At(string topic, long offset) => new() { Topic = topic, Partition = 0, Offset = offset };

    private static JobFailure Failure(string topic, long offset) => new() { Topic = topic, Partition = 0, Offset = offset, Reason = "no price" };

    private async Task<DeadLetter> FindLetterAsync(string topic) =>
        DeadLetter.Find(Assert.Single((await _client.FetchAsync(topic, FetchStart.Earliest)).Messages))!;

    private async Task<List<QueueJob>> ListAsync(string queue, string? state = null, string? key = null, string? id = null)
    {
        var jobs = new List<QueueJob>();
        JobPage? page = null;
        do
        {
            page = await _client.GetJobsAsync(queue, state, key, id, page?.Next, limit: 70);
            jobs.AddRange(page.Jobs);
        }
        while (page.Next is not null);
        return jobs;
    }
}

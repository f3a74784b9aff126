using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Jobs that are started with a delay, and delayed messages that are published to a declared queue's topic.</summary>
public sealed class DelayedJobTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly OutgoingMessage Tomorrow = OutgoingMessage.Text("call") with { Delay = TimeSpan.FromDays(1) };

    private readonly string _queue = $"q{Guid.NewGuid():n}";
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_delayed_job_is_counted_found_and_run_early_at_its_position()
    {
        await _client.CreateQueueAsync(_queue);
        JobHandle job = await _client.StartJobAsync(_queue, Tomorrow with { Id = "ana" });

        Assert.True(await _client.GetGroupAsync(_queue) is { Lag: 0, DisplayState: "idle", Jobs: { Waiting: 1, Postponed: 1 } });
        QueueJob found = Assert.Single((await _client.GetJobsAsync(_queue, id: "ana")).Jobs);
        Assert.Equal((_queue, "postponed", job.Published.DeliverAt), (found.Topic, found.State, found.NextRetry));

        // An HTTP client passes the fields of the response on, as it must for a delayed message.
        await _client.RetryJobsAsync(_queue, [job.ToRange() with { Id = "ana", DeliverAt = job.Published.DeliverAt }]);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_client, _queue);
        _ = worker.HandleAsync((leased, stop) => leased.StoreOutputAsync($"{leased.GetHeaders().Count} headers", stop), _deadline.Token);

        Assert.True(await job.WaitAsync(_deadline.Token) is { State: "done", ChangedBy: not null, ChangedAt: not null });
        Assert.Equal("0 headers", (await job.GetOutputAsync())!.GetText());
    }

    [Fact]
    public async Task A_second_start_reports_the_existing_job_and_its_time()
    {
        await _client.CreateQueueAsync(_queue);
        JobHandle first = await _client.StartJobAsync(_queue, Tomorrow with { Id = "delayed" });
        await _client.StartJobAsync(_queue, Tomorrow with { Id = "immediate", Delay = null });
        OutgoingMessage moved = OutgoingMessage.Text("moved") with { Id = "delayed", KeepFirst = true, Delay = TimeSpan.FromDays(5) };

        IReadOnlyList<JobHandle> again = await _client.StartJobsAsync(_queue, [moved, Tomorrow with { Id = "immediate" }]);
        await first.CancelAsync();

        Assert.Equal(first.Published with { Duplicate = true, PayloadDiffers = true }, again[0].Published);
        Assert.True(again[1].Published is { Duplicate: true, Offset: 1, DeliverAt: null });
        Assert.True((await _client.StartJobAsync(_queue, moved)).Published.Cancelled);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(5, false)]
    [InlineData(5, true)]
    public async Task A_second_start_does_not_replace_a_delayed_message(int? days, bool isCounted)
    {
        await _client.CreateQueueAsync(_queue);
        await _client.PublishAsync($"{_queue}-other", Tomorrow with { Id = "new" });
        IReadOnlyList<PublishAnswer> sent = await _client.PublishAsync(
            _queue, [Tomorrow with { Id = "ana", Delay = TimeSpan.FromDays(2) }, Tomorrow with { Id = "ana" }]);
        await TestCluster.WaitUntilAsync(
            async () => !isCounted || (await _client.GetGroupAsync(_queue)).Jobs!.Postponed == 2, "the messages to be counted");
        OutgoingMessage second = OutgoingMessage.Text("second") with { Delay = days * TimeSpan.FromDays(1), KeepFirst = true };

        IReadOnlyList<JobHandle> again = await _client.StartJobsAsync(_queue, [second with { Id = "ana" }, second with { Id = "new" }]);

        Assert.Equal([(true, true), (false, false)], again.Select(job => (job.Published.Duplicate, job.Published.PayloadDiffers)));
        QueueJob job = await again[0].GetAsync();
        Assert.Equal(("postponed", "call", sent[1].DeliverAt), (job.State, job.Preview, job.NextRetry));
        Assert.Equal(["call", "call"], (await _client.GetJobsAsync(_queue, id: "ana")).Jobs.Select(each => each.Preview));
    }

    [Fact]
    public async Task Delayed_messages_are_counted_listed_and_cancelled_as_postponed_jobs()
    {
        await _client.CreateQueueAsync(_queue);
        await _client.StartJobAsync(_queue, Tomorrow with { Id = "job" });
        await _client.PublishAsync($"{_queue}-other", Tomorrow with { Id = "ana" });
        IReadOnlyList<PublishAnswer> sent =
            await _client.PublishAsync(_queue, [Tomorrow with { Id = "ana" }, Tomorrow, Tomorrow with { Key = "k" }]);

        var ids = new List<string?>();
        for (JobPage? page = null; page is not { Next: null }; ids.AddRange(page.Jobs.Select(job => job.Id)))
        {
            page = await _client.GetJobsAsync(_queue, "postponed", after: page?.Next, limit: 1);
        }

        Assert.Equal(["job", .. sent.Select(each => each.Id)], ids);
        Assert.Equal(sent[2].Offset, Assert.Single((await _client.GetJobsAsync(_queue, key: "k")).Jobs).Offset);
        Assert.Empty((await _client.GetJobsAsync(_queue, "waiting")).Jobs);
        await WaitForPostponedAsync(4);

        JobRange bare = new() { Topic = sent[1].Topic, Partition = 0, Offset = sent[1].Offset!.Value };
        IReadOnlyList<QueueJob> cancelled =
            await _client.CancelJobsAsync(_queue, [new JobHandle(_client, _queue, sent[0]).ToRange(), bare]);
        Assert.Equal(["cancelled", "cancelled"], cancelled.Select(job => job.State));
        await WaitForPostponedAsync(2);
        QueueJob found = Assert.Single((await _client.GetJobsAsync(_queue, id: "ana")).Jobs);
        Assert.True(found is { State: "cancelled", ChangedBy: not null, ChangedAt: not null });
        Assert.Equal(found.Offset, (await new JobHandle(_client, _queue, sent[0]).GetAsync()).Offset);
        Assert.True((await _client.StartJobAsync(_queue, Tomorrow with { Id = "ana" })).Published.Cancelled);
    }

    [Fact]
    public async Task A_delayed_message_runs_early_unless_another_job_has_its_id()
    {
        await _client.CreateQueueAsync(_queue);
        JobHandle other = await _client.StartJobAsync(_queue, Tomorrow with { Id = "taken", Delay = TimeSpan.FromDays(2) });
        JobHandle[] jobs =
        [
            .. (await _client.PublishAsync(_queue, [Tomorrow, Tomorrow with { Id = "taken" }]))
                .Select(sent => new JobHandle(_client, _queue, sent)),
        ];
        var change = new JobChange(_client, JobAction.Retry);

        JobChangeResult[] results = await change.ApplyAsync(_queue, [.. jobs.Select(job => job.ToRange())], _deadline.Token);

        Assert.True(await jobs[0].GetAsync() is { State: "waiting", ChangedBy: not null } job && job.Id == jobs[0].Published.Id);
        Assert.Equal("taken", Assert.Single(results, result => result.Error is not null).Job.Id);
        Assert.Equal(("cancelled", "postponed"), ((await jobs[1].CancelAsync()).State, (await other.GetAsync()).State));
    }

    [Fact]
    public async Task Another_group_does_not_receive_a_cancelled_delayed_message()
    {
        await _client.CreateQueueAsync(_queue);
        await _client.ResetGroupAsync($"{_queue}-audit", new GroupReset { Topic = _queue, To = "earliest" });
        var job = new JobHandle(_client, _queue, await _client.PublishAsync(_queue, Tomorrow));

        Assert.Equal("cancelled", (await job.CancelAsync()).State);
        Assert.Equal(0, (await _client.GetGroupAsync($"{_queue}-audit")).Lag);
    }

    [Fact]
    public async Task The_handle_of_a_delayed_message_follows_it_into_the_queue()
    {
        await _client.CreateQueueAsync(_queue);
        var job = new JobHandle(
            _client, _queue, await _client.PublishAsync(_queue, Tomorrow with { Delay = TimeSpan.FromMilliseconds(200) }));
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_client, _queue);
        _ = worker.HandleAsync((_, _) => Task.CompletedTask, _deadline.Token);

        QueueJob ended = await job.WaitAsync(_deadline.Token);

        Assert.Equal((_queue, "done"), (ended.Topic, ended.State));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task Delayed_messages_go_with_their_queue_unless_another_group_reads_the_topic(bool hasReader, int left)
    {
        await _client.CreateQueueAsync(_queue);
        await _client.StartJobAsync(_queue, Tomorrow);
        await _client.PublishAsync(_queue, Tomorrow);
        if (hasReader)
        {
            await _client.ResetGroupAsync($"{_queue}-audit", new GroupReset { Topic = _queue, To = "earliest" });
        }

        await _client.DeleteGroupAsync(_queue);
        await _client.CreateQueueAsync(_queue, runExisting: false);

        Assert.Equal(left, (await _client.GetJobsAsync(_queue)).Jobs.Count);
    }

    [Fact]
    public async Task A_rejected_deletion_keeps_the_delayed_messages()
    {
        await _client.CreateQueueAsync(_queue);
        await _client.PublishAsync(_queue, Tomorrow);
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_client, _queue);

        await Assert.ThrowsAsync<WiberApiException>(() => _client.DeleteGroupAsync(_queue));

        Assert.Single((await _client.GetJobsAsync(_queue)).Jobs);
    }

    private Task WaitForPostponedAsync(long count) => TestCluster.WaitUntilAsync(
        async () => (await _client.GetGroupAsync(_queue)).Jobs is { } jobs && (jobs.Waiting, jobs.Postponed) == (count, count),
        $"{count} postponed jobs");
}

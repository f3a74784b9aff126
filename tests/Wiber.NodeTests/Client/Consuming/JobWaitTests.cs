using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>The long poll for jobs, and the batches of their outputs. A proxy before a real node records the requests.</summary>
public sealed class JobWaitTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(2 * Minute);
    private readonly ConcurrentQueue<string> _requests = new();
    private readonly string _queue = $"q{Guid.NewGuid():N}";

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_long_poll_returns_when_the_first_job_ends_and_stops_at_the_next_unfinished_one()
    {
        JobRange[] jobs = await StartAsync(5);
        await _client.CancelJobsAsync(_queue, [jobs[1], jobs[3]]);
        JobPage timedOut = await _client.ReadJobsAsync(_queue, jobs, TimeSpan.FromMilliseconds(1), false, _deadline.Token);

        Task<JobPage> woken = _client.ReadJobsAsync(_queue, jobs, Minute, includesOutput: false, _deadline.Token);
        await _client.CancelJobsAsync(_queue, [jobs[4]]);
        await _client.CancelJobsAsync(_queue, [jobs[0]]);

        Assert.Equal(["waiting", "cancelled", "waiting", "cancelled", "waiting"], timedOut.Jobs.Select(job => job.State));
        Assert.Equal(["cancelled", "cancelled", "waiting"], (await woken).Jobs.Select(job => job.State));
    }

    [Fact]
    public async Task Outputs_arrive_in_input_order_without_a_request_for_each()
    {
        JobRange[] jobs = [.. Enumerable.Reverse(await StartAsync(300))];
        await using FakeApiNode proxy = await StartProxyAsync();
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);
        Task<List<(QueueJob Job, JobOutput? Output)>> received =
            reader.ReceiveJobsAsync(_queue, jobs, _deadline.Token).ToListAsync().AsTask();

        await using GroupConsumer worker = await WorkAsync(job => job.WriteOutput($"row {job.Offset}"));

        Assert.Equal(jobs.Select(job => $"done row {job.Offset}\n"),
            (await received).Select(each => $"{each.Job.State} {each.Output?.GetText()}"));
        Assert.DoesNotContain(_requests, path => path.Contains("/messages", StringComparison.Ordinal));

        // A long poll for the last job includes its output too, and can time out any number of times.
        int batches = _requests.Count(path => path.EndsWith("?waitMs=0&output=true", StringComparison.Ordinal));
        Assert.InRange(batches, 1, 2);
    }

    [Fact]
    public async Task Large_outputs_are_read_only_as_the_caller_takes_them()
    {
        JobRange[] jobs = await StartAsync(12);
        await using GroupConsumer worker = await WorkAsync(job => job.WriteOutput(new string('x', 400_000)));
        await _client.WaitForJobsAsync(_queue, jobs, null, _deadline.Token);
        await using FakeApiNode proxy = await StartProxyAsync();
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);

        var batches = new List<int>();
        await foreach ((_, JobOutput? output) in reader.ReceiveJobsAsync(_queue, jobs, _deadline.Token))
        {
            Assert.Equal(400_001, output!.Payload.Length);
            batches.Add(_requests.Count(path => path.Contains("output=true", StringComparison.Ordinal)));
        }

        Assert.Equal([1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 4, 4], batches);
    }

    [Fact]
    public async Task Jobs_that_have_ended_keep_their_outputs_if_the_queue_is_deleted_during_the_wait()
    {
        JobRange[] jobs = await StartAsync(6);
        await using (await WorkAsync(job => job.WriteOutput(new string('x', 400_000))))
        {
            await _client.WaitForJobsAsync(_queue, jobs, null, _deadline.Token);
        }

        bool isDeleted = false;
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
        {
            context.Request.Path =
                isDeleted ? context.Request.Path.Value!.Replace($"groups/{_queue}", "groups/gone") : context.Request.Path;
            return FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);
        var lengths = new List<int?>();
        await foreach ((_, JobOutput? output) in reader.ReceiveJobsAsync(_queue, jobs, _deadline.Token))
        {
            lengths.Add(output?.Payload.Length);
            isDeleted = true;
        }

        Assert.Equal(Enumerable.Repeat<int?>(400_001, 6), lengths);
    }

    [Fact]
    public async Task A_job_that_is_retried_does_not_hold_back_later_ones()
    {
        JobRange[] jobs = await StartAsync(3);
        await using GroupConsumer worker =
            await WorkAsync(job => job.WriteOutput(job.Offset > 0 ? "ok" : throw new IOException("busy")));

        var order = new List<string>();
        await foreach ((QueueJob job, _) in _client.ReceiveJobsAsync(_queue, jobs, _deadline.Token))
        {
            order.Add($"{job.Offset} {job.State}");
            await _client.CancelJobsAsync(_queue, job.Offset == 2 ? jobs[..1] : []);
        }

        Assert.Equal(["1 done", "2 done", "0 cancelled"], order);
    }

    [Fact]
    public async Task A_watch_returns_only_the_jobs_that_have_ended_and_the_next_one_replaces_it()
    {
        JobRange[] jobs = await StartAsync(5);
        Task<JobPage>[] watches = [.. Enumerable.Range(0, 2).Select(_ => _client.WatchJobsAsync(_queue, jobs, _queue, Minute, false))];
        Task<JobPage> replaced = await Task.WhenAny(watches).WaitAsync(Minute / 2);

        await _client.CancelJobsAsync(_queue, [jobs[3]]);

        JobPage woken = await watches.Single(each => each != replaced);
        Assert.Empty((await replaced).Jobs);
        Assert.Equal((3, 3L, "cancelled"), (Assert.Single(woken.Indexes!), woken.Jobs[0].Offset, woken.Jobs[0].State));
    }

    [Fact]
    public async Task Callers_share_their_requests_and_each_gets_its_own_output()
    {
        JobRange[] jobs = await StartAsync(1_200);
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
        {
            _requests.Enqueue(context.Request.QueryString.Value ?? "");
            return FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);
        Task<(QueueJob Job, JobOutput? Output)>[] waits =
            [.. jobs.Select(job => reader.ReceiveJobsAsync(_queue, [job], _deadline.Token).SingleAsync().AsTask())];

        await using GroupConsumer worker = await WorkAsync(job => job.WriteOutput($"row {job.Offset}"));

        Assert.Equal(jobs.Select(job => $"row {job.Offset}\n"), (await Task.WhenAll(waits)).Select(each => each.Output?.GetText()));
        int ownPolls = _requests.Count(query => query.StartsWith("?waitMs=", StringComparison.Ordinal)
            && !query.StartsWith("?waitMs=0", StringComparison.Ordinal) && !query.Contains("watch=", StringComparison.Ordinal));
        Assert.True(ownPolls == 0, $"{ownPolls} waits had a long poll of their own");
    }

    [Fact]
    public async Task A_wait_that_joins_a_shared_poll_ends_with_its_job_and_needs_no_timeout()
    {
        JobRange[] jobs = await StartAsync(2);
        await using FakeApiNode proxy = await StartProxyAsync();
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);
        Task<JobPage?> WaitAsync(JobRange job) => reader.SharedJobPolls.TryWaitAsync(_queue, job, false, 5 * Minute, false, _deadline.Token);

        Task<JobPage?> first = WaitAsync(jobs[0]);
        await ScriptedGroupNode.WaitAsync(() => _requests.Any(path => path.Contains("watch=", StringComparison.Ordinal)), "the poll");
        Task<JobPage?> second = WaitAsync(jobs[1]);
        await _client.CancelJobsAsync(_queue, [jobs[1]]);

        Assert.True(await second is { Jobs: [{ Offset: 1, State: "cancelled" }] });
        Assert.False(first.IsCompleted);
    }

    [Fact]
    public async Task A_new_wait_needs_no_timeout_beside_more_long_waits_than_a_poll_holds()
    {
        JobRange[] jobs = await StartAsync(JobPage.JobsMax + 2);
        Task<JobPage?> WaitAsync(JobRange job, bool isLong) =>
            _client.SharedJobPolls.TryWaitAsync(_queue, job, false, 5 * Minute, isLong, _deadline.Token);

        Task<JobPage?>[] others = [.. jobs[..^1].Select(job => WaitAsync(job, isLong: true))];
        Task<JobPage?> last = WaitAsync(jobs[^1], isLong: false);
        await _client.CancelJobsAsync(_queue, [jobs[^1]]);
        Assert.Equal("cancelled", (await last)!.Jobs[0].State);

        await _client.CancelJobsAsync(_queue, [jobs[^2]]);
        Assert.Equal("cancelled", (await others[^1])!.Jobs[0].State);
    }

    [Fact]
    public async Task An_invalid_position_fails_only_its_own_wait()
    {
        JobRange[] jobs = await StartAsync(1);
        await using FakeApiNode proxy = await StartProxyAsync();
        using var reader = new WiberClient([proxy.Uri], LongTimeouts.Client);
        Task<IReadOnlyList<QueueJob>> valid = reader.WaitForJobsAsync(_queue, jobs, null, _deadline.Token);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => reader.WaitForJobsAsync(_queue, [jobs[0] with { Offset = 7 }], null, _deadline.Token));
        await ScriptedGroupNode.WaitAsync(() => _requests.Any(path => !path.Contains("watch=", StringComparison.Ordinal)), "a read");
        _requests.Clear();
        await ScriptedGroupNode.WaitAsync(
            () => _requests.Count(path => path.Contains("watch=", StringComparison.Ordinal)) > 2, "the valid wait to share again");
        await _client.CancelJobsAsync(_queue, jobs);

        Assert.Equal(("offset_out_of_range", "cancelled"), (error.Code, (await valid)[0].State));
    }

    [Fact]
    public async Task A_job_that_the_node_cannot_read_does_not_fail_the_waits_that_share_its_request()
    {
        JobRange[] jobs = await StartAsync(2);
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) =>
            body.Contains("\"offset\":0", StringComparison.Ordinal)
                ? FakeApiNode.ProblemAsync(context, 503, WiberErrorCodes.ArchiveUnavailable)
                : FakeApiNode.ForwardAsync(context, body, node.Http));
        using var reader = new WiberClient([proxy.Uri], new() { CallTimeout = TimeSpan.FromSeconds(3) });

        JobPage?[] pages = await Task.WhenAll(
            jobs.Select(job => reader.SharedJobPolls.TryWaitAsync(_queue, job, false, TimeSpan.Zero, false, _deadline.Token)));

        Assert.Null(pages[0]);
    }

    private async Task<JobRange[]> StartAsync(int count)
    {
        await _client.CreateQueueAsync(_queue);
        return [.. (await _client.StartJobsAsync(_queue, [.. Enumerable.Repeat<OutgoingMessage>("x", count)])).Select(
            job => job.ToRange())];
    }

    private async Task<GroupConsumer> WorkAsync(Action<Message> handle)
    {
        var retry = new RetryOptions { FirstPause = 5 * Minute, LongestPause = 5 * Minute };
        await _client.EnsureQueueAsync(_queue);
        GroupConsumer worker = await GroupConsumer.JoinAsync(
            _client, _queue, new() { Topics = [_queue], Queue = true, SessionTimeout = LongTimeouts.Session, Retry = retry });
        _ = worker.HandleAsync(
            (job, _) =>
            {
                handle(job);
                return Task.CompletedTask;
            },
            _deadline.Token);
        return worker;
    }

    private Task<FakeApiNode> StartProxyAsync() => FakeApiNode.StartAsync((context, body) =>
    {
        _requests.Enqueue(context.Request.Path + context.Request.QueryString);
        return FakeApiNode.ForwardAsync(context, body, node.Http);
    });
}

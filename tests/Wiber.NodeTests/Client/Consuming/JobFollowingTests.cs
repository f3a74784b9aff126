using System.Threading.Channels;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api.Groups;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>Goal: a follower gets each line of a job once, or a gap in its place. Method: real workers on a real node.</summary>
public sealed class JobFollowingTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly PrintedLines Printed = new()
    {
        Job = new() { Topic = "t", Partition = 0, Offset = 0 },
        Lease = 7,
        Attempt = 1,
        StartedAt = default,
        First = 1,
        Lines = ["not yet"],
        Ended = true,
    };

    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public ValueTask InitializeAsync() =>
        new(TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.QueueHistory)), "the upgrade"));

    public async ValueTask DisposeAsync()
    {
        await _deadline.CancelAsync();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_line_arrives_while_its_job_runs_and_once_across_attempts(bool keepsOutput)
    {
        JobHandle job = await StartAsync($"live-{keepsOutput}", keepsOutput);
        var received = Channel.CreateUnbounded<string>();
        await using GroupConsumer worker = await WorkAsync(job, async (message, token) =>
        {
            message.WriteOutput($"\e[31mfirst\e[0m of {message.Attempt}");
            while (await received.Reader.ReadAsync(token) != $"first of {message.Attempt}")
            {
                // The handler continues only after the follower has its line.
            }

            message.Job!.Print("10%\r100%\r\n\nunterminated");
            if (message.Attempt == 1)
            {
                throw new MessageFailedException("offline");
            }
        });

        var lines = new List<string>();
        await foreach (JobLine line in job.FollowAsync(_deadline.Token))
        {
            lines.Add(line.ToString());
            received.Writer.TryWrite(line.Text);
        }

        Assert.Equal(
            ["first of 1", "100%", "", "unterminated", "[failed: offline]", "[attempt 2]", "first of 2", "100%", "", "unterminated"], lines);
    }

    [Theory]
    [InlineData(true, "kept")]
    [InlineData(false, "[the last attempt has no kept output]")]
    public async Task A_job_that_has_ended_shows_its_record_and_counts_in_the_history(bool keepsOutput, string expected)
    {
        JobHandle job = await StartAsync($"ended-{keepsOutput}", keepsOutput);
        await using GroupConsumer worker = await WorkAsync(job, (message, _) =>
        {
            message.WriteOutput("kept");
            return Task.CompletedTask;
        });
        await job.WaitAsync(_deadline.Token);

        Assert.Equal([expected], await job.FollowAsync(_deadline.Token).Select(line => line.ToString()).ToArrayAsync());
        IReadOnlyList<QueueHour> hours = await _client.GetQueueHistoryAsync(job.Queue);
        Assert.Equal((24, 1, 0), (hours.Count, hours.TakeLast(2).Sum(hour => hour.Done), hours.Sum(hour => hour.Dead)));
        Assert.Equal(720, (await _client.GetQueueHistoryAsync(job.Queue, DateTimeOffset.MinValue)).Count);
        Assert.Empty(await _client.GetQueueHistoryAsync(job.Queue, DateTimeOffset.UtcNow.AddYears(1)));
    }

    [Fact]
    public async Task A_flood_writes_nothing_to_the_log_and_its_gaps_count_the_missing_lines()
    {
        const int Count = 300_000;
        JobHandle job = await StartAsync("flood", keepsOutput: false);
        var (followed, ended) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using GroupConsumer worker = await WorkAsync(job, async (message, token) =>
        {
            message.WriteOutput("1");
            await followed.Task.WaitAsync(token);
            for (int i = 2; i <= Count; i++)
            {
                message.WriteOutput($"{i}");
            }

            await ended.Task.WaitAsync(token);
        });

        (long next, int gaps, ulong index) = (1, 0, 0);
        await foreach (JobLine line in job.FollowAsync(_deadline.Token))
        {
            if (line.Kind == JobLine.Gap)
            {
                (next, gaps) = (next + int.Parse(line.Text.Split(' ')[0], provider: null), gaps + 1);
                continue;
            }

            Assert.Equal($"{next++}", line.Text);
            if (next == 2)
            {
                index = node.Broker.AppliedIndex.Value;
                _ = Task.Run(followed.SetResult);
            }
            else if (next > Count)
            {
                Assert.Equal(index, node.Broker.AppliedIndex.Value);
                ended.SetResult();
            }
        }

        Assert.Equal(Count + 1, next);
        Assert.NotEqual(0, gaps);
    }

    [Fact]
    public async Task A_heartbeat_lists_a_job_only_once_it_is_followed()
    {
        JobHandle job = await StartAsync("quiet", keepsOutput: false);
        GroupAssignment joined = await _client.JoinGroupAsync("quiet", "w", new() { Topics = ["quiet"], Queue = true, SessionTimeoutMs = 300_000 });
        Task<GroupAssignment> heartbeat = _client.HeartbeatAsync(
            "quiet", "w", new() { JoinedAt = joined.JoinedAt, Generation = joined.Generation }, TimeSpan.FromSeconds(60), _deadline.Token);

        await _client.FollowPagesAsync("quiet", job.ToRange(), _deadline.Token).FirstAsync();

        Assert.Null(joined.Followed);
        Assert.Equal(0, Assert.Single((await heartbeat.WaitAsync(TimeSpan.FromSeconds(50))).Followed!).Job.Offset);
    }

    [Theory]
    [InlineData("bad/jobs/lines", 400)]
    [InlineData("bad/jobs/lines?offset=0&after=7", 400)]
    [InlineData("bad/jobs/lines?offset=1", 409)]
    [InlineData("bad/jobs/lines?offset=0&partition=1", 404)]
    [InlineData("none/jobs/lines?offset=0", 404)]
    public async Task A_request_for_no_job_is_rejected(string path, int status)
    {
        await StartAsync("bad", keepsOutput: false);

        using HttpResponseMessage response = await node.Http.GetAsync($"/v1/groups/{path}");

        Assert.Equal(status, (int)response.StatusCode);
    }

    [Fact]
    public void A_line_that_exceeds_the_tail_is_cut_visibly_and_keeps_its_number()
    {
        var tail = new LineTail();
        tail.Add($"first\n{new string('x', 200_000)}\nlast\n");

        (long first, string[] lines) = tail.Read(from: 1, hasEnded: false);

        Assert.Equal((2, $"…{new string('x', 3_998)}…", "last"), (first, lines[0], lines[1]));
    }

    [Fact]
    public void The_leader_merges_repeated_lines_and_bounds_lines_and_jobs()
    {
        static PrintedLines Print(long lease, int first, int count) =>
            Printed with { Lease = lease, First = first, Lines = [.. Enumerable.Range(first, count).Select(line => $"{line}")], Ended = false };

        JobTail tail = JobTail.Empty.Add(Print(7, 3, 3)).Add(Print(7, 1, 3)).Add(Print(7, 2, 1)).Add(Print(7, 6, 1));
        Assert.Equal("1 2 3 4 5 6", string.Join(' ', Assert.Single(tail.Attempts).Lines));
        tail = Enumerable.Range(8, 100).Aggregate(tail, (all, lease) => all.Add(Print(lease, 1, 4_000)));
        Assert.InRange(tail.Attempts.Sum(each => each.Lines.Count), 4_000, 8_192);

        var table = new FollowTable();
        Assert.Equal(FollowTable.JobsPerQueueMax, Enumerable.Range(0, 100).Count(offset => table.TryEnter(At("q", offset), token: null)));
        Assert.True(table.TryEnter(At("other", 0), token: null));
        table.Exit(At("q", 0), token: null);
        Assert.True(table.TryEnter(At("q", 100), token: null));
    }

    [Fact]
    public void A_token_neither_uses_up_the_followed_jobs_nor_evicts_those_of_another()
    {
        var table = new FollowTable();
        FollowKey shared = At("q", 0);
        table.TryEnter(shared, "modest");
        table.Add(shared, "worker", Printed);
        table.Exit(shared, "modest");

        table.TryEnter(shared, "greedy");
        table.Exit(shared, "greedy");
        int accepted = Enumerable.Range(1, 1_000).Count(offset => table.TryEnter(At($"q{offset % 8}", offset), "greedy"));

        Assert.Equal(FollowTable.JobsPerTokenMax, accepted);
        Assert.Single(table.FindTail(shared).Attempts);
        Assert.True(table.TryEnter(At("q1", 0), "modest"));
    }

    [Theory]
    [InlineData("postponed", null)]
    [InlineData("waiting", null)]
    [InlineData("running", "older worker")]
    public void An_attempt_without_lines_after_one_that_did_not_fail_is_a_gap(string seen, string? holder)
    {
        JobId id = At("q", 0).Job;
        JobTail tail = JobTail.Empty.Add(Printed);
        var between = new FoundJob(id, Enum.Parse<JobStatus>(seen, ignoreCase: true), new JobState { Holder = holder, Lease = new(9) });

        FollowPage first = new FollowPage(between, tail, record: null, cursor: default).Read(hasWaited: true);
        FollowPage last = new FollowPage(new FoundJob(id, JobStatus.Done, null), tail, record: null, first.Cursor).Read(hasWaited: true);

        Assert.Equal(["not yet", "[the last attempt has no kept output]"], first.Lines.Concat(last.Lines).Select(line => line.ToString()));
    }

    [Fact]
    public void The_tail_of_a_long_output_is_not_a_large_object()
    {
        (var tail, string text) = (new LineTail(), new string('x', 200_000));
        new LineTail().Add(text);
        long before = GC.GetAllocatedBytesForCurrentThread();

        tail.Add(text);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 1, 84_999);
    }

    private static FollowKey At(string queue, int offset) => new(queue, "t", new(new(1, 0), offset));

    private async Task<JobHandle> StartAsync(string queue, bool keepsOutput)
    {
        await _client.CreateQueueAsync(queue, new QueuePolicy { KeepOutput = keepsOutput, PauseMs = 10, PauseMsMax = 10 });
        return (await _client.StartJobsAsync(queue, [OutgoingMessage.Text("job") with { Id = "only" }]))[0];
    }

    private async Task<GroupConsumer> WorkAsync(JobHandle job, Func<Message, CancellationToken, Task> handle)
    {
        GroupConsumer worker =
            await GroupConsumer.JoinQueueAsync(_client, job.Queue, options => options with { SessionTimeout = TimeSpan.FromMinutes(5) });
        _ = worker.HandleAsync(handle, _deadline.Token);
        return worker;
    }
}

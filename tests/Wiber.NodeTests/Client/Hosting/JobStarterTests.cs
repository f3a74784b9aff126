using Microsoft.Extensions.DependencyInjection;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.Client.Testing;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Hosting;

/// <summary>Jobs by their IDs, in a cluster and in the fake.</summary>
public sealed class JobStarterTests(SingleNode node) : HostedJobBench(node)
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_job_or_its_run_is_read_cancelled_and_retried_by_its_id(bool isFake)
    {
        await StartAsync(wiber => Declare(wiber));
        IJobStarter jobs = isFake ? new FakeJobStarter() : Jobs;
        async Task<string> ReadAsync(params string[] ids) =>
            string.Join(' ', await Task.WhenAll(ids.Select(async id => (await jobs.GetJobAsync(Queue, id))?.State ?? "none")));

        await jobs.StartAsync(Queue, 0, id: "p");
        await jobs.StartChildrenAsync(Queue, $"{Queue}/p", [1, 2], id: n => $"{n}");
        await jobs.StartChildrenAsync(Queue, $"{Queue}/p/1", [3], id: n => $"{n}");
        Assert.Equal("p/after", (await jobs.StartAfterAsync(Queue, $"{Queue}/p", 4, id: "after")).Published.Id);
        await jobs.StartAsync(Queue, 5, id: "later", delay: TimeSpan.FromDays(1));
        Assert.True((await jobs.StartAsync(Queue, 5, id: "later", delay: TimeSpan.FromDays(1))).Published.Duplicate);
        Assert.Equal("waiting postponed postponed none", await ReadAsync("p/1/3", "p/after", "later", "never"));

        int[] counts =
        [
            await jobs.RetryAsync(Queue, "p"),
            await jobs.RetryAsync(Queue, "p/after"),
            await jobs.RetryAsync(Queue, "later"),
            await jobs.CancelAsync(Queue, "p/2"),
            await jobs.CancelAsync(Queue, "p/2"),
            await jobs.CancelAsync(Queue, "never", wholeRun: true),
            await jobs.CancelAsync(Queue, "p", wholeRun: true),
        ];

        Assert.Equal([0, 0, 1, 1, 0, 0, 4], counts);
        Assert.Equal("cancelled cancelled cancelled waiting", await ReadAsync("p", "p/1/3", "p/after", "later"));
        Assert.Equal(1, await jobs.CancelAsync(Queue, "later", wholeRun: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_child_that_repeats_the_id_of_another_payload_is_a_conflict(bool isFake)
    {
        await StartAsync(wiber => Declare(wiber));
        IJobStarter jobs = isFake ? new FakeJobStarter() : Jobs;
        Task StartChildrenAsync(params int[][] children) =>
            jobs.StartChildrenAsync(Queue, $"{Queue}/p", children, id: child => $"{child[0]}");
        await jobs.StartAsync(Queue, 0, id: "p");
        await StartChildrenAsync([1, 1], [1, 1]);
        await jobs.StartAfterAsync(Queue, $"{Queue}/p", 1, id: "after");

        WiberApiException child = await Assert.ThrowsAsync<WiberApiException>(() => StartChildrenAsync([1, 2], [2, 2]));
        WiberApiException followUp =
            await Assert.ThrowsAsync<WiberApiException>(() => jobs.StartAfterAsync(Queue, $"{Queue}/p", 2, id: "after"));

        Assert.Equal((WiberErrorCodes.RunConflict, WiberErrorCodes.RunConflict), (child.Code, followUp.Code));
        Assert.NotNull(await jobs.GetJobAsync(Queue, "p/2"));
        Assert.Equal(WiberErrorCodes.IdConflict, (await Assert.ThrowsAsync<WiberApiException>(() => jobs.StartAsync(Queue, 1, id: "p"))).Code);
        JobHandle kept = await jobs.StartMessageAsync(Queue, new TopicMessage<int>(1) { Id = "p", KeepFirst = true });
        Assert.True(kept.Published is { Duplicate: true, PayloadDiffers: true });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_invalid_start_is_rejected_and_a_cancelled_id_is_reported(bool isFake)
    {
        await StartAsync(wiber => Declare(wiber));
        IJobStarter jobs = isFake ? new FakeJobStarter() : Jobs;
        await jobs.StartAsync(Queue, 0, id: "p");
        await jobs.CancelAsync(Queue, "p");

        WiberApiException id = await Assert.ThrowsAsync<WiberApiException>(() => jobs.StartAsync(Queue, 0, id: ""));
        WiberApiException queue = await Assert.ThrowsAsync<WiberApiException>(() => jobs.StartAsync("no such!", 0));

        Assert.Equal(("invalid_message", WiberErrorCodes.UnknownGroup), (id.Code, queue.Code));
        Assert.True((await jobs.StartAsync(Queue, 0, id: "p")).Published is { Duplicate: true, Cancelled: true });
    }

    [Fact]
    public async Task A_run_is_retried_and_cancelled_after_its_first_job_is_gone()
    {
        await StartAsync(wiber => Declare(wiber).AddWiberWorker<int>(Queue, async (job, context, stop) =>
        {
            if (job == 0)
            {
                await Jobs.StartChildrenAsync(Queue, context.Message.JobName!, [1], cancellationToken: stop);
            }
            else
            {
                context.Message.FailPermanently("outage");
            }
        }));
        Wiber.Client.JobHandle parent = await Jobs.StartAsync(Queue, 0, id: "p");
        await parent.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1));
        await Client.AlterQueueAsync(Queue, new() { Retention = TimeSpan.FromSeconds(1) });
        await WaitUntilAsync(async () => await Jobs.GetJobAsync(Queue, "p") is null);

        Assert.Equal(1, await Jobs.RetryAsync(Queue, "p", wholeRun: true));
        await WaitUntilAsync(async () => (await Client.GetRunAsync($"{Queue}/p")).Run!.Dead == 1);
        Assert.Equal(1, await Jobs.CancelAsync(Queue, "p", wholeRun: true));
    }

    [Fact]
    public async Task A_retry_of_a_run_starts_its_failed_follow_up_after_its_children()
    {
        var outage = new Outage();
        await StartAsync(
            wiber => Declare(wiber).AddSingleton(outage).AddWiberWorker<int, StepHandler>(Queue, new() { Parallel = 4 }));
        Wiber.Client.JobHandle parent = await Jobs.StartAsync(Queue, 0, id: "p");
        Assert.Equal(2, (await parent.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1))).Dead);

        outage.HasEnded = true;
        int retried = await Jobs.RetryAsync(Queue, "p", wholeRun: true);

        Assert.Equal((2, "done"), (retried, (await parent.WaitForRunAsync().WaitAsync(TimeSpan.FromMinutes(1))).State));
        Assert.True(await Jobs.GetJobAsync(Queue, "p") is { State: "done", Run.Done: 3 });
    }

    [Fact]
    public async Task A_policy_takes_time_spans()
    {
        var policy = new QueuePolicy
        {
            FirstPause = TimeSpan.FromTicks(1),
            LongestPause = TimeSpan.FromHours(1),
            TimeLimit = Timeout.InfiniteTimeSpan,
            Retention = TimeSpan.FromDays(30),
        };

        QueuePolicy stored = (await Client.CreateQueueAsync(Queue, policy)).Policy;

        Assert.Equal(
            (1, 3_600_000, 0, 2_592_000_000), (stored.PauseMs, stored.PauseMsMax, stored.TimeLimitMs, stored.RetentionMs));
        Assert.Equal(TimeSpan.FromDays(30), stored.Retention);
        await Assert.ThrowsAsync<WiberApiException>(
            () => Client.AlterQueueAsync(Queue, new() { FirstPause = TimeSpan.FromDays(50) }));
        using var http = new HttpClient();
        using var body = new StringContent("""{"timeLimit":"00:10:00"}""");
        using HttpResponseMessage response = await http.PatchAsync(new Uri(Address, $"/v1/queues/{Queue}"), body);
        Assert.Equal(System.Net.HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Fact]
    public async Task A_second_attempt_in_the_fake_starts_no_child_twice()
    {
        var jobs = new FakeJobStarter();
        var parent = new FakeJob("q", "p");
        var handler = new StepHandler(jobs, new Outage());

        await handler.HandleAsync(0, parent.CreateContext(), default);
        await handler.HandleAsync(0, parent.CreateContext(attempt: 2), default);
        await handler.HandleAsync(2, jobs.Jobs[1].CreateContext(run: new() { Id = "q/p", Cancelled = 1 }), default);

        Assert.Equal([(1, "q/p", false, null), (2, "q/p", true, "1 cancelled")],
            jobs.Jobs.Select(job => ((int)job.Payload!, job.Parent, job.IsFollowUp, job.PermanentError)));
    }

    [Fact]
    public async Task The_fake_reports_the_result_that_a_test_sets()
    {
        var jobs = new FakeJobStarter();
        Wiber.Client.JobHandle handle = await jobs.StartAsync("q", 1);

        (jobs.Jobs[0].State, jobs.Jobs[0].Result) = ("done", "one");

        Assert.Equal(new("done", "one", null), await jobs.GetResultAsync<string>("q", handle.Published.Id!));
        Assert.Equal(new("done", "one", null), await ((IJobStarter)jobs).WaitForResultAsync<string>(handle));
        await Assert.ThrowsAsync<InvalidOperationException>(() => handle.WaitAsync());
        Assert.Throws<ArgumentException>(() => jobs.Jobs[0].CreateContext().Message.Postpone(TimeSpan.FromDays(400)));
    }

    private sealed class Outage
    {
        public bool HasEnded { get; set; }
    }

    /// <summary>Step 0 starts the child 1, which fails during the outage, and the follow-up 2.</summary>
    private sealed class StepHandler(IJobStarter jobs, Outage outage) : IJobHandler<int>
    {
        public async Task HandleAsync(int job, MessageContext context, CancellationToken cancellationToken)
        {
            Message message = context.Message;
            if (job == 0)
            {
                await jobs.StartChildrenAsync(message.Topic, message.JobName!, [1], cancellationToken: cancellationToken);
                await jobs.StartAfterAsync(message.Topic, message.JobName!, 2, cancellationToken: cancellationToken);
            }
            else if (job == 1 ? !outage.HasEnded : message.Run!.State != "done")
            {
                message.FailPermanently($"{message.Run}");
            }
        }
    }
}

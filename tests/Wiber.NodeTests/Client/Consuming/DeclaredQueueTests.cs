using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Security;
using Wiber.NodeTests.Api.Jobs;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

public sealed class DeclaredQueueTests(TwoTeamsNode node) : IClassFixture<TwoTeamsNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _admin = node.ClientOf(node.TokenOf(ApiRole.Admin));

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _admin.Dispose();
    }

    [Fact]
    public async Task A_queue_has_safe_defaults_counts_jobs_before_its_first_worker_and_rejects_another_declaration()
    {
        QueueDescription queue = await _admin.CreateQueueAsync("fresh");
        await _admin.AlterTopicAsync("fresh", new TopicSettings { Partitions = 2 });
        await _admin.PublishAsync("fresh", "job", partition: 1);
        await RejectAsync("another policy", _admin.CreateQueueAsync("fresh", new() { Attempts = 1, RetentionMs = 1_000 }));
        QueueDescription again = await _admin.CreateQueueAsync("fresh");

        Assert.True(queue is { Warning: null, Policy: { Attempts: 10, TimeLimitMs: 3_600_000, RetentionMs: 604_800_000, KeepOutput: true } });
        Assert.Equal(queue.Policy, again.Policy);
        Assert.Equal(1, (await _admin.GetGroupAsync("fresh")).Jobs!.Waiting);
        await RejectAsync("unfinished jobs", _admin.AlterTopicAsync("fresh", new TopicSettings { DeleteFinished = false }));
        await RejectAsync("is a queue", _admin.JoinGroupAsync("fresh", "m", new GroupJoin { Topics = ["fresh"] }));
    }

    [Fact]
    public async Task A_queue_and_its_waiting_jobs_show_that_the_rate_limit_holds_them()
    {
        await RejectAsync("such as 5/s", _admin.CreateQueueAsync("paced", new() { RateLimit = "often" }));
        await _admin.CreateQueueAsync("paced", new() { RateLimit = "1/60m" });
        await _admin.StartJobsAsync("paced", ["a", "b", "c"]);
        GroupAssignment joined = await _admin.JoinGroupAsync("paced", "m", new GroupJoin { Topics = ["paced"], Queue = true });

        LeaseResponse lease =
            await _admin.LeaseAsync("paced", "m", new() { JoinedAt = joined.JoinedAt, After = 0, Max = 3 }, TimeSpan.FromSeconds(60));

        QueueJobs jobs = (await _admin.GetGroupAsync("paced")).Jobs!;
        IReadOnlyList<QueueJob> listed = (await _admin.GetJobsAsync("paced")).Jobs;
        Assert.Equal((1, true, "1/h"), (lease.Messages.Count, lease.Limited, jobs.Policy!.RateLimit));
        Assert.Equal(2, (jobs.RateLimitedUntil - listed[0].Since)!.Value.TotalHours, precision: 2);
        Assert.Equal([false, true, true], listed.Select(job => job.RateLimitedUntil is not null));
        Assert.Null((await _admin.AlterQueueAsync("paced", new() { RateLimit = "0" })).Policy.RateLimit);
    }

    [Fact]
    public async Task Only_a_client_that_knows_the_rate_limit_and_the_deadline_removes_them_with_a_replacement()
    {
        await _admin.CreateQueueAsync("replaced", new() { Attempts = 3, RateLimit = "5/s", StartWithinMs = 60_000 });
        using var body = new StringContent("{}", null, "application/json");

        using HttpResponseMessage older = await node.Http.PutAsync("/v1/queues/replaced?from=latest&replace=true", body);

        Assert.True((await _admin.GetQueueAsync("replaced")).Policy is { Attempts: 10, RateLimit: "5/s", StartWithinMs: 60_000 });
        Assert.True((await _admin.DeclareQueueAsync("replaced", new(), runExisting: false, replace: true, _deadline.Token)).Policy
            is { RateLimit: null, StartWithinMs: null });
    }

    [Fact]
    public async Task A_queue_without_workers_ends_a_job_at_its_deadline()
    {
        await RejectAsync("such as 2h", _admin.CreateQueueAsync("absent", new() { StartWithinMs = 5 }));
        await _admin.CreateQueueAsync("absent", new() { StartWithin = TimeSpan.FromSeconds(1) });

        await _admin.StartJobAsync("absent", "job");

        await TestCluster.WaitUntilAsync(async () => (await _admin.GetGroupAsync("absent")).Jobs!.Dead == 1, "the deadline");
        Message letter = Assert.Single((await _admin.FetchAsync("absent.dead", FetchStart.Earliest)).Messages);
        Assert.Equal(
            "missed its deadline: no worker started the job within 1s, because none was connected",
            letter.Headers![DeadLetterHeaders.Reason]);
    }

    [Fact]
    public async Task An_unknown_name_suggests_the_nearest_one_and_creates_nothing()
    {
        await _admin.CreateQueueAsync("reports");

        await RejectAsync("did you mean \"reports\"", _admin.StartJobAsync("reprots", "job"));
        await RejectAsync("did you mean \"reports\"", GroupConsumer.JoinQueueAsync(_admin, "reprots"));
        await RejectAsync("did you mean \"reports\"", _admin.AlterQueueAsync("reprots", new()));
        await RejectAsync("attempts must be", _admin.CreateQueueAsync("reprots", new() { Attempts = -1 }));

        Assert.Equal((null, false), (node.Broker.FindConfig("reprots"), node.Broker.Groups.HasGroup("reprots")));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public async Task The_messages_of_an_existing_topic_stay_and_run_only_on_request(bool runExisting, int waiting)
    {
        string name = $"old-{waiting}";
        await _admin.PublishAsync(name, "done long ago");

        var undecided = await Assert.ThrowsAsync<WiberApiException>(() => _admin.CreateQueueAsync(name));
        QueueDescription queue = await _admin.CreateQueueAsync(name, runExisting: runExisting);

        Assert.Contains("already has messages (1); call CreateQueueAsync with runExisting", undecided.Detail, StringComparison.Ordinal);
        Assert.Equal(waiting, (await _admin.GetGroupAsync(name)).Jobs!.Waiting);
        Assert.Equal(runExisting, queue.Warning is null);
        Assert.True(node.Broker.FindConfig(name) is { HasRetention: false, DeletesFinished: false });
    }

    [Fact]
    public async Task A_running_worker_follows_a_new_policy_except_for_its_own_options()
    {
        await _admin.PublishAsync("videos", "first");
        await node.StoreOldQueueAsync("render", "videos");
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(
            _admin, "render", new() { Topics = ["videos"], Queue = true, Retry = new() { FirstPause = TimeSpan.Zero } });
        _ = worker.HandleAsync((job, stop) => Task.Delay(job.Job!.KeepsOutput ? Timeout.Infinite : 0, stop), _deadline.Token);

        await _admin.AlterQueueAsync("render", new() { Attempts = 2, TimeLimitMs = 50, PauseMs = 3_600_000 });

        QueueJob? dead = null;
        await TestCluster.WaitUntilAsync(
            async () => (dead = await (await _admin.StartJobAsync("render", "next")).WaitAsync(_deadline.Token)).State == "dead", "the policy");
        Assert.Equal((2, 2), (dead!.Attempts, dead.LastAttempt?.Number));
        Assert.StartsWith("time limit of 50ms exceeded; change the queue's QueuePolicy", dead.LastError, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_sender_with_the_weakest_rights_can_await_and_cancel_its_delayed_jobs_but_not_change_the_retention()
    {
        await _admin.CreateQueueAsync("later");
        await _admin.CreateQueueAsync("foreign");
        using WiberClient sender = node.ClientOf(await node.AddTokenAsync("later", ApiRole.Write, TokenRights.Of(ApiRole.Write, ["later"], ["later"])));
        OutgoingMessage tomorrow = OutgoingMessage.Text("tomorrow") with { Delay = TimeSpan.FromDays(1) };
        var foreign = new JobHandle(_admin, "foreign", await _admin.PublishAsync("foreign", tomorrow));
        var message = new JobHandle(sender, "later", await sender.PublishAsync("later", tomorrow));
        JobHandle late = await sender.StartJobAsync("later", tomorrow);
        JobHandle soon = await sender.StartJobAsync("later", OutgoingMessage.Text("soon") with { Delay = TimeSpan.FromMilliseconds(300) });
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(sender, "later");
        _ = worker.HandleAsync((job, stop) => job.StoreOutputAsync(job.GetText(), stop), _deadline.Token);

        Assert.Equal("done", (await soon.WaitAsync(_deadline.Token)).State);
        Assert.Equal("soon", (await soon.GetOutputAsync())!.GetText());
        Assert.True(await late.GetAsync() is { State: "postponed", Preview: "tomorrow" });
        Assert.Equal(("cancelled", "cancelled"), ((await late.CancelAsync()).State, (await late.WaitAsync(_deadline.Token)).State));
        Assert.Equal("cancelled", (await message.CancelAsync()).State);

        Assert.Null((await sender.CancelJobsAsync("later", [foreign.ToRange()]))[0].Preview);
        Assert.Equal("postponed", (await foreign.GetAsync()).State);
        Assert.Equal("forbidden", (await Assert.ThrowsAsync<WiberApiException>(
            () => sender.AlterQueueAsync("later", new() { RetentionMs = 60_000 }))).Code);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Skipped_messages_stay_only_if_the_topic_kept_them_before(bool deletesFinished)
    {
        string name = $"limited-{deletesFinished}";
        await _admin.CreateTopicAsync(new NewTopic { Topic = name, RetentionMs = 3_600_000, DeleteFinished = deletesFinished });
        await _admin.PublishAsync(name, "old");

        await _admin.CreateQueueAsync(name, runExisting: false);

        Assert.Equal(deletesFinished, node.Broker.ListUnclaimed().Contains(name));
    }

    [Fact]
    public async Task Cancelling_a_delayed_message_leaves_an_earlier_job_with_its_id()
    {
        await _admin.CreateQueueAsync("twin");
        OutgoingMessage message = OutgoingMessage.Text("job") with { Id = "ana" };
        JobHandle first = await _admin.StartJobAsync("twin", message);

        await new JobHandle(_admin, "twin", await _admin.PublishAsync("twin", message with { Delay = TimeSpan.FromDays(8) })).CancelAsync();

        Assert.Equal("waiting", (await first.GetAsync()).State);
    }

    [Fact]
    public async Task A_receive_loop_reports_a_permanent_failure_before_it_leaves()
    {
        await _admin.CreateQueueAsync("denied");
        JobHandle job = await _admin.StartJobAsync("denied", "job");

        await using (GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_admin, "denied"))
        {
            (await worker.ReceiveAsync(_deadline.Token).FirstAsync()).FailPermanently("invalid");
            worker.MarkDone();
        }

        Assert.Equal("dead", (await job.GetAsync()).State);
    }

    private static async Task RejectAsync(string error, Task request) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<WiberApiException>(() => request)).Message, StringComparison.Ordinal);
}

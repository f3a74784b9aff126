using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker.Commands;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>Only a declaration creates a queue, and the queues that earlier releases stored without a policy run on.</summary>
public sealed class QueueCreationTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);

    public void Dispose()
    {
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_join_or_a_limit_creates_no_queue_and_names_the_declaration()
    {
        await _client.CreateQueueAsync("mail");

        await RejectAsync(
            "queue \"sending\" does not exist; did you mean \"mail\"? Otherwise, declare it with CreateQueueAsync, or with AddQueue in a "
            + "host, and set QueuePolicy.Topic to \"mail\"",
            JoinAsync("sending", "mail"));
        await RejectAsync("declare it with CreateQueueAsync", _client.LimitQueueAsync("sending", 2));
        await RejectAsync("declare it with CreateQueueAsync", _client.GetJobsAsync("sending"));

        Assert.False(node.Broker.Groups.HasGroup("sending"));
    }

    [Fact]
    public async Task Only_a_declaration_converts_a_consumer_group()
    {
        await _client.PublishAsync("orders", ["read", "unread"]);
        await _client.ResetGroupAsync("billing", new() { Topic = "orders", Offset = 1 });

        await RejectAsync("does not exist", JoinAsync("billing", "orders"));
        await RejectAsync("another topic", _client.CreateQueueAsync("billing", new() { Topic = "refunds" }));
        await _client.CreateQueueAsync("billing", new() { Topic = "orders" });

        Assert.Equal(["unread"], await RunAsync("billing", 1));
    }

    [Fact]
    public async Task Each_queue_on_a_topic_runs_its_messages_and_keeps_that_topic()
    {
        await _client.PublishAsync("videos", "intro");
        await RejectAsync("already has messages", _client.CreateQueueAsync("render", new() { Topic = "videos" }));
        await _client.CreateQueueAsync("render", new() { Topic = "videos" }, runExisting: true);
        await _client.CreateQueueAsync("poster frames", new() { Topic = "videos" }, runExisting: false);
        await _client.StartJobAsync("poster frames", "outro");

        Assert.Equal(["intro", "outro"], await RunAsync("render", 2));
        Assert.Equal(["outro"], await RunAsync("poster frames", 1));
        Assert.Equal("videos", (await _client.CreateQueueAsync("render")).Topic);
        Assert.Null(node.Broker.FindTopic("render"));
        await _client.PublishAsync("stills", "poster");
        await RejectAsync("exists on another topic", _client.CreateQueueAsync("render", new() { Topic = "stills" }));
        await RejectAsync("exists on another topic", _client.AlterQueueAsync("render", new() { Topic = "stills" }));
        await RejectAsync("not in \"stills\"", JoinAsync("render", "stills"));
        await RejectAsync("not in \"stills\"", _client.ResetGroupAsync("render", new() { Topic = "stills", To = "earliest" }));
    }

    [Fact]
    public async Task A_reset_does_not_pass_an_unfinished_job()
    {
        await _client.CreateQueueAsync("passed");
        await _client.StartJobsAsync("passed", ["done", "waiting"]);
        await RunAsync("passed", 1);

        await RejectAsync("unfinished jobs", _client.ResetGroupAsync("passed", new() { Topic = "passed", Offset = 2 }));
        await RejectAsync(
            "unfinished jobs", _client.ResetGroupAsync("passed", new() { Topic = "passed", Time = DateTimeOffset.UtcNow.AddHours(1) }));

        Assert.Equal(1, (await _client.ResetGroupAsync("passed", new() { Topic = "passed", Offset = 1 })).Lag);
        Assert.Equal(0, (await _client.ResetGroupAsync("passed", new() { Topic = "passed", To = "latest" })).Lag);
    }

    [Fact]
    public async Task A_stored_queue_without_a_policy_runs_on_and_can_be_given_one()
    {
        await _client.PublishAsync("scans", ["first", "second"]);
        await node.StoreOldQueueAsync("ocr", "scans");

        Assert.Equal(["first"], await RunAsync("ocr", 1));
        await _client.LimitQueueAsync("ocr", 3);
        Assert.True(await _client.GetQueueAsync("ocr") is { Topic: "scans", Warning: not null, Policy: { Attempts: 0, MaxRunning: 3 } });
        await RejectAsync("give it one with AlterQueueAsync", _client.StartJobAsync("ocr", "rejected"));

        Assert.True(await _client.AlterQueueAsync("ocr", new()) is { Topic: "scans", Warning: null, Policy.Attempts: 10 });
        await _client.StartJobAsync("ocr", "third");
        Assert.Equal(["second", "third"], await RunAsync("ocr", 2));
    }

    [Fact]
    public async Task A_worker_of_a_stored_queue_runs_all_its_topics()
    {
        await _client.PublishAsync("north", "n");
        await _client.PublishAsync("south", "s");
        await node.StoreOldQueueAsync("regions", "north", "south");

        Assert.Equal(["n", "s"], (await RunAsync("regions", 2)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_limit_that_outlasts_the_topic_is_not_a_queue()
    {
        await _client.CreateQueueAsync("limited", new() { MaxRunning = 2 });
        await _client.DeleteTopicAsync("limited");
        await _client.PublishAsync("limited", "later");

        await RejectAsync("does not exist", JoinAsync("limited", "limited"));
        await RejectAsync("does not exist", _client.ResetGroupAsync("limited", new() { Topic = "limited", To = "earliest" }));
    }

    [Fact]
    public async Task A_join_is_admitted_only_after_a_deletion_in_flight()
    {
        var fence = new DeletionFence();
        var deleted = new TaskCompletionSource<bool>();
        Task<bool> deletion = fence.RunAsync(new DeleteGroup("q"), () => deleted.Task);
        Task<bool> join = fence.RunAsync(
            new JoinGroup("q", "m", "", 10_000, ["q"]) { IsQueue = true }, () => Task.FromResult(deleted.Task.IsCompleted));

        deleted.SetResult(true);

        Assert.Equal((true, true), (await deletion, await join));
    }

    private static async Task RejectAsync(string error, Task request) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<WiberApiException>(() => request)).Message, StringComparison.Ordinal);

    private Task<GroupAssignment> JoinAsync(string queue, string topic) =>
        _client.JoinGroupAsync(queue, "w", new GroupJoin { Topics = [topic], Queue = true });

    private async Task<string[]> RunAsync(string queue, int count)
    {
        await using GroupConsumer worker = await GroupConsumer.JoinQueueAsync(_client, queue);
        var texts = new List<string>();
        await foreach (Message job in worker.ReceiveAsync(_deadline.Token))
        {
            texts.Add(job.GetText());
            if (texts.Count == count)
            {
                worker.MarkDone();
                break;
            }
        }

        return [.. texts];
    }
}

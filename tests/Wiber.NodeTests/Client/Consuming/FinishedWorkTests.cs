using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>
/// Goal: a slow message may finish, a hanging one fails, and a crash counts only against the message that caused it. Method: consumers of
/// an in-process node. A consumer that is replaced without being closed stands for one that crashed.
/// </summary>
public sealed class FinishedWorkTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));
    private readonly ConcurrentQueue<MessageFailure> _failures = new();

    public void Dispose()
    {
        _deadline.Cancel();
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_slow_message_holds_back_only_its_own_partition_in_a_rebalance()
    {
        await using ScriptedGroupNode scripted = await ScriptedGroupNode.StartAsync(endOffset: 1, partitionCount: 3);
        using var client = new WiberClient([scripted.Uri], LongTimeouts.Client);
        var options = new GroupConsumerOptions { Topics = [ScriptedGroupNode.Topic], Parallel = 3, CommitInterval = TimeSpan.FromHours(1) };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, "g", options, _deadline.Token);
        var finish = new TaskCompletionSource();
        int started = 0;
        _ = consumer.HandleAsync(
            (message, _) =>
            {
                Interlocked.Increment(ref started);
                return message.Partition == 0 ? finish.Task : Task.CompletedTask;
            },
            _deadline.Token);
        await WaitAsync(() => Volatile.Read(ref started) == 3, "all messages to start");

        scripted.RevokeAll();
        await WaitAsync(() => scripted.Releases.Sum() == 2, "the idle partitions to be released");
        Assert.Equal([0, 1, 1], Enumerable.Range(0, 3).Select(partition => scripted.Committed(partition) ?? 0));

        finish.SetResult();
        await WaitAsync(() => scripted.Releases.Sum() == 3, "the slow partition to be released");
        Assert.Equal((1L, 3), (scripted.Committed(0), started));
    }

    [Fact]
    public async Task A_message_that_fails_after_its_consumer_rejoined_does_not_stop_the_consumer()
    {
        await SendAsync("rejoined", ["slow"]);
        await using GroupConsumer consumer = await JoinAsync("rejoined", parallel: 1, attempts: 5);
        var failing = new TaskCompletionSource();
        int started = 0;
        Task handling = consumer.HandleAsync(
            (_, _) => Interlocked.Increment(ref started) == 1 ? failing.Task : Task.CompletedTask, _deadline.Token);
        await WaitAsync(() => Volatile.Read(ref started) == 1, "the first attempt");

        (await node.Http.DeleteAsync("/v1/groups/rejoined/members/m")).EnsureSuccessStatusCode();
        while ((await _client.GetGroupAsync("rejoined", _deadline.Token)).Members.Count == 0)
        {
            await Task.Delay(10, _deadline.Token);
        }

        failing.SetException(new IOException("too late"));
        await WaitAsync(() => Volatile.Read(ref started) == 2 || handling.IsCompleted, "the second attempt");
        Assert.Null(handling.Exception);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task An_attempt_fails_at_its_time_limit(int parallel)
    {
        string topic = $"limited{parallel}";
        await SendAsync(topic, ["hang", "next"]);
        await using GroupConsumer consumer = await JoinAsync(topic, parallel, attempts: 2, TimeSpan.FromMilliseconds(50));
        var finished = new TaskCompletionSource();
        _ = consumer.HandleAsync(
            (message, stop) => message.GetText() == "hang" ? Task.Delay(Timeout.Infinite, stop) : Task.FromResult(finished.TrySetResult()),
            _deadline.Token);

        await finished.Task.WaitAsync(_deadline.Token);
        await WaitAsync(() => _failures.Count == 2, "both attempts");
        Assert.All(_failures, failure => Assert.Equal("time limit of 50ms exceeded", failure.Reason));
        Assert.IsType<OperationCanceledException>(_failures.Last().Exception, exactMatch: false);
        Assert.Equal($"{topic}.dead", _failures.Last().DeadLetter?.Topic);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 3)]
    [InlineData(4, 1)]
    [InlineData(4, 3)]
    public async Task Only_the_message_that_crashes_its_consumers_is_dead_lettered(int parallel, int attempts)
    {
        string topic = $"poison{parallel}-{attempts}";
        await SendAsync(topic, ["good0"], ["poison"], ["good2"]);

        // The state after a first crash with all three in flight.
        GroupAssignment first = await _client.JoinGroupAsync(topic, "m", new GroupJoin { Topics = [topic], SessionTimeoutMs = 60_000 });
        foreach (int partition in Enumerable.Range(0, 3))
        {
            await _client.CountAttemptAsync(
                topic, new GroupAttempt { Member = "m", JoinedAt = first.JoinedAt, Topic = topic, Partition = partition, Offset = 0 });
        }

        var finished = new ConcurrentQueue<string>();
        var consumers = new List<GroupConsumer>();
        while (finished.Count + _failures.Count < 3)
        {
            consumers.Add(await JoinAsync(topic, parallel, attempts));
            using var crash = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token);
            Task handling = consumers[^1].HandleAsync(
                async (message, stop) =>
                {
                    await (message.GetText() == "poison" ? crash.CancelAsync() : Task.Delay(200, stop));
                    stop.ThrowIfCancellationRequested();
                    finished.Enqueue(message.GetText());
                },
                crash.Token);
            await WaitAsync(() => handling.IsCompleted || finished.Count + _failures.Count >= 3, "a crash or the end");
        }

        Assert.Equal(["poison"], _failures.Select(failure => failure.Message.GetText()));
        Assert.Equal(["good0", "good2"], finished.Order(StringComparer.Ordinal));
        foreach (GroupConsumer consumer in consumers)
        {
            await consumer.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_message_that_was_sent_back_is_new_to_the_groups_of_other_topics()
    {
        await SendAsync("origin", ["order"]);
        await using (GroupConsumer failing = await JoinAsync("origin", parallel: 1, attempts: 1))
        {
            _ = failing.HandleAsync((_, _) => throw new IOException("no"), _deadline.Token);
            await WaitAsync(() => !_failures.IsEmpty, "the dead letter");
        }

        Message dead = Assert.Single((await _client.FetchAsync("origin.dead", FetchStart.Earliest)).Messages);
        await _client.PublishAsync("stage2", DeadLetter.Find(dead)!.ToOriginal(), partition: 0);
        await _client.PublishAsync("stage2", OutgoingMessage.Text("later"), partition: 0);

        await using GroupConsumer next = await JoinAsync("stage2", parallel: 1, attempts: 1);
        Assert.Equal("order", (await next.ReceiveAsync(_deadline.Token).FirstAsync()).GetText());
    }

    private static Task WaitAsync(Func<bool> condition, string what) => ScriptedGroupNode.WaitAsync(condition, what);

    private async Task SendAsync(string topic, params string[][] partitions)
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = partitions.Length });
        foreach ((int partition, string[] texts) in partitions.Index())
        {
            foreach (string text in texts)
            {
                await _client.PublishAsync(topic, OutgoingMessage.Text(text), partition: partition);
            }
        }
    }

    private Task<GroupConsumer> JoinAsync(string topic, int parallel, int attempts, TimeSpan? timeLimit = null) => GroupConsumer.JoinAsync(
        _client,
        topic,
        new GroupConsumerOptions
        {
            Topics = [topic],
            SessionTimeout = LongTimeouts.Session,
            Member = "m",
            Parallel = parallel,
            TimeLimit = timeLimit,
            CommitInterval = TimeSpan.FromHours(1),
            Retry = new RetryOptions { Attempts = attempts, FirstPause = TimeSpan.FromMilliseconds(10) },
            OnFailure = _failures.Enqueue,
        },
        _deadline.Token);
}

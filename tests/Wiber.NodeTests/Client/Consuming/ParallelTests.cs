using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>
/// Goal: messages of one partition are worked on in parallel and each key in order, and nothing is committed before it is done. Method:
/// consumers of a real node, with messages that end when the test lets them.
/// </summary>
public sealed class ParallelTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));
    private readonly CancellationTokenSource _end = new();
    private readonly ConcurrentQueue<string> _begun = new();
    private readonly ConcurrentQueue<string> _done = new();
    private readonly ConcurrentQueue<MessageFailure> _failures = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _held = new();

    public void Dispose()
    {
        _deadline.Dispose();
        _end.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task Keys_are_worked_on_side_by_side_and_each_in_order()
    {
        await SendAsync("side", "a1", "a2", "b1", "-1", "-2", "a3", "b2");
        Hold("a1", "b1", "-1", "-2");
        await using GroupConsumer consumer = await JoinAsync("side", parallel: 4);
        Task handling = HandleAsync(consumer);

        await WaitAsync(() => _begun.Count == 4, "four messages to be in hand");
        Assert.Equal(["-1", "-2", "a1", "b1"], _begun.Order(StringComparer.Ordinal));
        Free("a1");
        await WaitAsync(() => _done.Contains("a3"), "the rest of a key");
        Assert.Equal(["a1", "a2", "a3"], _done);
        Free("b1", "-1", "-2");
        await WaitAsync(() => _done.Count == 7, "all messages");

        Assert.Equal(["b1", "b2"], _done.Where(text => text[0] == 'b'));
        await EndAsync(handling);
    }

    [Fact]
    public async Task No_more_are_in_hand_than_was_said()
    {
        string[] texts = [.. Enumerable.Range(0, 50).Select(i => $"-{i}")];
        await SendAsync("few", texts);
        int inHand = 0;
        int most = 0;
        await using GroupConsumer consumer = await JoinAsync("few", parallel: 3);
        Task handling = consumer.HandleAsync(
            async (message, stop) =>
            {
                int now = Interlocked.Increment(ref inHand);
                lock (_held)
                {
                    most = Math.Max(most, now);
                }

                await Task.Delay(2, stop);
                Interlocked.Decrement(ref inHand);
                _done.Enqueue(message.GetText());
            },
            _end.Token);
        await WaitAsync(() => _done.Count == texts.Length, "all messages");

        Assert.Equal(3, most);
        await EndAsync(handling);
    }

    [Fact]
    public async Task Only_what_is_done_from_the_start_on_is_committed_and_the_work_runs_so_far_ahead_and_no_further()
    {
        string[] texts = [.. Enumerable.Range(0, MessageWindow.MessagesMax + 500).Select(i => $"-{i}")];
        await SendAsync("ahead", texts);
        Hold("-0");
        await using (GroupConsumer consumer = await JoinAsync("ahead", parallel: 4))
        {
            Task handling = HandleAsync(consumer);
            await WaitAsync(() => _done.Count == MessageWindow.MessagesMax - 1, "as much as may be done ahead");

            // Time for one too many, and for a commit that must not be.
            await Task.Delay(200);
            Assert.Equal(MessageWindow.MessagesMax - 1, _done.Count);
            Assert.Equal(0, await FindCommittedAsync("ahead") ?? 0);
            Free("-0");
            await WaitAsync(() => _done.Count == texts.Length, "all messages");
            await EndAsync(handling);
        }

        Assert.Equal(texts.Length, await FindCommittedAsync("ahead"));
    }

    [Fact]
    public async Task What_was_not_done_comes_to_the_next_consumer()
    {
        await SendAsync("left", "a1", "b1", "a2", "b2");
        Hold("b1");
        await using (GroupConsumer consumer = await JoinAsync("left", parallel: 4))
        {
            Task handling = HandleAsync(consumer);
            await WaitAsync(() => _done.Contains("a2") && _begun.Contains("b1"), "one key to be done");
            await EndAsync(handling);
        }

        Assert.Equal(1, await FindCommittedAsync("left"));
        Free("b1");
        await using GroupConsumer next = await JoinAsync("left", parallel: 1);
        Task rest = next.HandleAsync(WorkAsync, _deadline.Token);
        await WaitAsync(() => _done.Contains("b2"), "the rest");
        Assert.Equal(["a1", "a2", "b1", "a2", "b2"], _done);
        await next.DisposeAsync();
        await rest;
    }

    [Fact]
    public async Task Work_that_was_cut_short_goes_on_where_it_was()
    {
        await SendAsync("cut", "a1", "a2", "b1");
        Hold("a1");
        await using GroupConsumer consumer = await JoinAsync("cut", parallel: 2);
        using (var first = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token))
        {
            Task handling = consumer.HandleAsync(WorkAsync, first.Token);
            await WaitAsync(() => _done.Contains("b1"), "the other key");
            await first.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
        }

        Free("a1");
        Task again = HandleAsync(consumer);
        await WaitAsync(() => _done.Count == 3, "the rest");
        Assert.Equal(["b1", "a1", "a2"], _done);
        await EndAsync(again);
    }

    [Fact]
    public async Task Who_ends_gently_finishes_what_is_in_hand_and_begins_no_more()
    {
        await SendAsync("gently", "a1", "b1", "a2", "b2");
        Hold("a1", "b1");
        await using (GroupConsumer consumer = await JoinAsync("gently", parallel: 2))
        {
            using var ending = new CancellationTokenSource();
            Task handling = consumer.HandleUntilAsync(WorkAsync, ending.Token, _deadline.Token);
            await WaitAsync(() => _begun.Count == 2, "two messages to be in hand");
            await ending.CancelAsync();
            Free("a1", "b1");
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
        }

        Assert.Equal(["a1", "b1"], _done.Order(StringComparer.Ordinal));
        Assert.Equal(2, await FindCommittedAsync("gently"));
    }

    [Fact]
    public async Task Only_the_key_of_a_message_waits_that_failed()
    {
        await SendAsync("fails", "bad1", "b2", "a1", "a2");
        await using GroupConsumer consumer = await JoinAsync("fails", parallel: 2);
        Task handling = HandleAsync(consumer);
        await WaitAsync(() => _done.Contains("b2"), "the key to go on");

        Assert.Equal(["a1", "a2", "b2"], _done);
        Assert.Equal(["bad1", "bad1", "bad1"], _begun.Where(text => text == "bad1"));
        Assert.Equal([1, 2, 3], _failures.Select(each => each.Attempt));
        Assert.Equal("fails.dead", _failures.Last().DeadLetter?.Topic);
        Assert.Equal("no price", _failures.Last().Reason);
        await EndAsync(handling);
    }

    /// <summary>The cluster takes it when everything before it is done. Until then, its key waits.</summary>
    [Fact]
    public async Task A_message_is_given_up_behind_one_that_takes_long()
    {
        await SendAsync("slow", "a1", "bad1", "b2", "c1");
        Hold("a1");
        await using GroupConsumer consumer = await JoinAsync("slow", parallel: 2);
        Task handling = HandleAsync(consumer);
        await WaitAsync(() => _begun.Count(text => text == "bad1") == 3 && _done.Contains("c1"), "three attempts");
        Assert.Equal(2, _failures.Count);
        Assert.DoesNotContain("b2", _begun);

        Free("a1");
        await WaitAsync(() => _done.Contains("b2"), "the key to go on");
        Assert.Equal([1, 2, 3], _failures.Select(each => each.Attempt));
        Message dead = Assert.Single((await _client.FetchAsync("slow.dead", FetchStart.Earliest)).Messages);
        Assert.Equal(("bad1", 3), (dead.GetText(), DeadLetter.Find(dead)!.Attempts));
        Assert.Equal(3, _begun.Count(text => text == "bad1"));
        await EndAsync(handling);
    }

    [Fact]
    public async Task A_message_that_ends_its_consumer_each_time_is_found_among_others()
    {
        await SendAsync("lethal", "a1", "b1", "bomb", "c1", "d1");
        var ended = new List<GroupConsumer>();
        for (int life = 0; _failures.IsEmpty && life < 10; life++)
        {
            // Whoever comes under the same name shuts the one before out, which cannot say anything any more, as if it had crashed.
            GroupConsumer consumer = await JoinAsync("lethal", parallel: 4, commitInterval: TimeSpan.FromHours(1));
            ended.Add(consumer);
            using var crash = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token);
            Task handling = consumer.HandleAsync(
                async (message, stop) =>
                {
                    _begun.Enqueue(message.GetText());
                    if (message.GetText() is "bomb" or "d1")
                    {
                        await crash.CancelAsync();
                    }

                    stop.ThrowIfCancellationRequested();
                },
                crash.Token);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
        }

        Assert.Equal("bomb", Assert.Single(_failures).Message.GetText());

        // Attempts beside others do not count, so it takes a few more than that.
        Assert.True(_begun.Count(text => text == "bomb") >= 3);
        foreach (GroupConsumer consumer in ended)
        {
            await consumer.DisposeAsync();
        }
    }

    /// <summary>Who was given up and joins again gets the same messages again, while some of them are still in hand.</summary>
    [Fact]
    public async Task A_message_in_hand_does_not_begin_again_beside_itself()
    {
        await using ScriptedGroupNode scripted = await ScriptedGroupNode.StartAsync(endOffset: 8);
        using var client = new WiberClient([scripted.Uri], LongTimeouts.Client);
        await using GroupConsumer consumer = await JoinAsync(ScriptedGroupNode.Topic, parallel: 2, client: client);
        Hold("1:0");
        Task handling = HandleAsync(consumer);
        await WaitAsync(() => _done.Count == 7, "the other messages");

        scripted.Refuse(GroupRequest.Heartbeat, 404, "unknown_member");
        await WaitAsync(() => scripted.Count(GroupRequest.Join) == 2, "the second join");
        await scripted.PassAsync(GroupRequest.Heartbeat, 5);
        Assert.Equal(8, _begun.Count);

        Free("1:0");
        await WaitAsync(() => scripted.Committed() == 8, "the commit");
        Assert.Equal(2, _begun.Count(text => text == "1:0"));
        await EndAsync(handling);
    }

    [Fact]
    public async Task A_partition_is_let_go_of_when_all_that_is_in_hand_of_it_has_ended()
    {
        await using ScriptedGroupNode scripted = await ScriptedGroupNode.StartAsync(endOffset: 2);
        using var client = new WiberClient([scripted.Uri], LongTimeouts.Client);
        await using GroupConsumer consumer = await JoinAsync(
            ScriptedGroupNode.Topic, parallel: 2, TimeSpan.FromHours(1), client, TimeSpan.FromSeconds(1));
        Hold("1:0", "1:1");
        Task handling = HandleAsync(consumer);
        await WaitAsync(() => _begun.Count == 2, "two messages to be in hand");

        // Messages without a key begin in any order, so the others arrive only now.
        scripted.EndOffset = 8;
        await scripted.PassAsync(GroupRequest.Fetch, 3);
        scripted.RevokeAll();
        await WaitAsync(() => scripted.IsMemberCurrent, "the member to learn of the revocation");
        Free("1:0");
        await scripted.PassAsync(GroupRequest.Heartbeat, 2);
        Assert.Empty(scripted.Releases);
        Free("1:1");
        await WaitAsync(() => !scripted.Releases.IsEmpty, "the release");

        Assert.Equal((2, 2L), (_begun.Count, scripted.Committed()));
        await EndAsync(handling);
    }

    [Fact]
    public async Task What_cannot_be_done_in_parallel_is_refused()
    {
        GroupConsumerOptions[] wrong =
        [
            new() { Topics = ["t"], Parallel = 0 },
            new() { Topics = ["t"], Parallel = 257 },
            new() { Topics = ["t"], Parallel = 2, Delivery = Delivery.AtMostOnce },
        ];
        foreach (GroupConsumerOptions options in wrong)
        {
            await Assert.ThrowsAsync<ArgumentException>(() => GroupConsumer.JoinAsync(_client, "g", options));
        }

        await using GroupConsumer consumer = await JoinAsync("none", parallel: 2);
        await Assert.ThrowsAsync<InvalidOperationException>(async () =>
        {
            await foreach (Message message in consumer.ReceiveAsync(_deadline.Token))
            {
            }
        });
    }

    private static Task WaitAsync(Func<bool> condition, string what) => ScriptedGroupNode.WaitAsync(condition, what);

    /// <summary>Publishes to one partition; the first character of a text is its key, and - stands for none.</summary>
    private async Task SendAsync(string topic, params string[] texts)
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 1 });
        await _client.PublishAsync(
            topic, [.. texts.Select(text => OutgoingMessage.Text(text) with { Key = text[0] == '-' ? null : $"{text[0]}" })]);
    }

    private async Task<long?> FindCommittedAsync(string topic) =>
        (await _client.GetGroupAsync(topic)).Partitions.Single().Offset;

    private Task<GroupConsumer> JoinAsync(
        string topic,
        int parallel,
        TimeSpan? commitInterval = null,
        WiberClient? client = null,
        TimeSpan? sessionTimeout = null) => GroupConsumer.JoinAsync(
        client ?? _client,
        topic,
        new GroupConsumerOptions
        {
            Topics = [topic],
            Member = "m",
            Parallel = parallel,
            CommitInterval = commitInterval ?? TimeSpan.FromMilliseconds(20),
            SessionTimeout = sessionTimeout ?? LongTimeouts.Session,
            Retry = new RetryOptions
            {
                // The scripted node does not count.
                Attempts = client is null ? 3 : null,
                FirstPause = TimeSpan.FromMilliseconds(100),
                LongestPause = TimeSpan.FromMilliseconds(100),
            },
            OnFailure = _failures.Enqueue,
        },
        _deadline.Token);

    private void Hold(params string[] texts)
    {
        foreach (string text in texts)
        {
            _held[text] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private void Free(params string[] texts)
    {
        foreach (string text in texts)
        {
            _held[text].SetResult();
        }
    }

    private Task HandleAsync(GroupConsumer consumer) => consumer.HandleAsync(WorkAsync, _end.Token);

    private async Task WorkAsync(Message message, CancellationToken stop)
    {
        string text = message.GetText();
        _begun.Enqueue(text);
        if (_held.TryGetValue(text, out TaskCompletionSource? free))
        {
            await free.Task.WaitAsync(stop);
        }

        if (text.StartsWith("bad", StringComparison.Ordinal))
        {
            throw new MessageFailedException("no price");
        }

        _done.Enqueue(text);
    }

    private async Task EndAsync(Task handling)
    {
        Assert.False(handling.IsCompleted, handling.Exception?.ToString());
        await _end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
    }
}

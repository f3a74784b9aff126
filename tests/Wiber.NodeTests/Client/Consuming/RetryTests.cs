using System.Collections.Concurrent;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>
/// Goal: a message that fails is tried again in its order, as often as asked, and then keeps nobody. Method: consumers of a real node.
/// </summary>
public sealed class RetryTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));

    public void Dispose()
    {
        _deadline.Dispose();
        _client.Dispose();
    }

    [Fact]
    public async Task A_partition_waits_for_its_message_and_others_go_on()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "two", Partitions = 2 });
        await SendAsync("two", "bad", "after");
        var handled = new ConcurrentQueue<string>();
        var failures = new ConcurrentQueue<MessageFailure>();
        var clock = new SkippingClock();
        var backoff = TimeSpan.FromMinutes(5);
        using var client = new WiberClient([node.Http.BaseAddress!], clock.Options);
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, "two", new()
        {
            Topics = ["two"],
            SessionTimeout = LongTimeouts.Session,
            Retry = new RetryOptions { Attempts = 3, FirstPause = backoff, LongestPause = backoff },
            OnFailure = failures.Enqueue,
        });

        Task handling = HandleAsync(consumer, handled, until: "after");
        await ScriptedGroupNode.WaitAsync(() => !failures.IsEmpty, "the first failure");
        await _client.PublishAsync("two", OutgoingMessage.Text("other"), partition: 1);
        await ScriptedGroupNode.WaitAsync(() => handled.Contains("other"), "the other partition");
        await ScriptedGroupNode.WaitAsync(
            () =>
            {
                clock.Skip(backoff / 50);
                return handling.IsCompleted;
            },
            "both backoffs");
        await handling;

        Assert.Equal(["bad", "other", "bad", "bad", "after"], handled);
        Assert.Equal([1, 2, 3], failures.Select(each => each.Attempt));
        Assert.Equal("two.dead", failures.Last().DeadLetter?.Topic);
        Assert.Equal("InvalidOperationException: bad it is", failures.Last().Reason);
    }

    [Fact]
    public async Task A_message_that_ends_its_consumer_each_time_is_found_behind_others()
    {
        await SendAsync("lethal", "a", "b", "bomb", "c");
        var handled = new ConcurrentQueue<string>();
        var failures = new ConcurrentQueue<MessageFailure>();
        var ended = new List<GroupConsumer>();
        for (int life = 0; failures.IsEmpty && life < 10; life++)
        {
            // Whoever comes under the same name shuts the one before out, which cannot say anything any more, as if it had crashed.
            GroupConsumer consumer = await JoinAsync("lethal", "g", failures.Enqueue, commitInterval: TimeSpan.FromHours(1));
            ended.Add(consumer);
            await foreach (Message message in consumer.ReceiveAsync(_deadline.Token))
            {
                handled.Enqueue(message.GetText()!);
                if (message.GetText() is "bomb" or "c")
                {
                    break;
                }
            }
        }

        Assert.Equal("c", handled.Last());
        MessageFailure failure = Assert.Single(failures);
        Assert.Equal("bomb", failure.Message.GetText());

        // Once without any note, once to find it, and three counted attempts, one of which may be the second.
        Assert.InRange(handled.Count(each => each == "bomb"), 3, 5);
        foreach (GroupConsumer consumer in ended)
        {
            await consumer.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_consumer_that_ends_cleanly_within_a_message_has_not_tried_it()
    {
        await SendAsync("calm", "a");
        for (int life = 0; life < 5; life++)
        {
            await using GroupConsumer consumer = await JoinAsync("calm", "g");
            await foreach (Message message in consumer.ReceiveAsync(_deadline.Token))
            {
                break;
            }
        }

        var join = new Wiber.Client.Api.Groups.GroupJoin { Topics = ["calm"] };
        Assert.Equal(0, Assert.Single((await _client.JoinGroupAsync("g", "look", join)).Partitions).Attempts);
    }

    [Fact]
    public async Task What_is_sent_back_comes_once_and_only_to_the_group_that_gave_it_up()
    {
        await SendAsync("back", "bad");
        var handled = new ConcurrentQueue<string>();
        await using (GroupConsumer consumer = await JoinAsync("back", "one"))
        {
            await SendAsync("back", "end");
            await HandleAsync(consumer, handled, until: "end");
        }

        Message stored = Assert.Single((await _client.FetchAsync("back.dead", FetchStart.Earliest)).Messages);
        DeadLetter letter = DeadLetter.Find(stored)!;
        await _client.PublishAsync(letter.Topic, letter.ToOriginal());
        Assert.True((await _client.PublishAsync(letter.Topic, letter.ToOriginal())).Duplicate);
        await SendAsync("back", "last");

        var again = new ConcurrentQueue<string>();
        await using GroupConsumer same = await JoinAsync("back", "one");
        await HandleAsync(same, again, until: "last");
        var others = new ConcurrentQueue<string>();
        await using GroupConsumer other = await JoinAsync("back", "two");
        await HandleAsync(other, others, until: "last");

        Assert.Equal(["bad", "last"], again.Distinct());
        Assert.Equal(["bad", "end", "last"], others.Distinct());
        Assert.Equal(3, others.Count(each => each == "bad"));
    }

    /// <summary>
    /// Who gives a partition up drops what it has fetched of it. A message that was sent back to another group, and waits behind that, must
    /// not be taken for a sign that all before it was done. Which partition moves is up to the group, so it is tried until it is that of
    /// the message in hand.
    /// </summary>
    [Fact]
    public async Task Nothing_is_lost_when_a_partition_moves_with_a_message_for_another_group_in_it()
    {
        bool hasMoved = false;
        for (int round = 0; !hasMoved; round++)
        {
            string topic = $"moving{round}";
            await _client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 2 });
            foreach (int partition in new[] { 0, 1 })
            {
                foreach (string text in new[] { "a", "b", "c", "other's" })
                {
                    var message = OutgoingMessage.Text($"{text}{partition}") with
                    {
                        Headers = text == "other's" ? new Dictionary<string, string> { [DeadLetterHeaders.SentBackTo] = "other" } : null,
                    };
                    await _client.PublishAsync(topic, message, partition: partition);
                }
            }

            var options = new GroupConsumerOptions { Topics = [topic], SessionTimeout = LongTimeouts.Session };
            var handled = new ConcurrentQueue<string>();
            await using GroupConsumer first = await GroupConsumer.JoinAsync(_client, topic, options, _deadline.Token);
            IAsyncEnumerator<Message> received = first.ReceiveAsync(_deadline.Token).GetAsyncEnumerator();
            Assert.True(await received.MoveNextAsync());
            handled.Enqueue(received.Current.GetText()!);
            int inHand = received.Current.Partition;
            await using GroupConsumer second = await GroupConsumer.JoinAsync(_client, topic, options, _deadline.Token);

            // Time for the first one to learn that it is to give a partition up. Should it take longer, nothing can go wrong here.
            await Task.Delay(100);
            Task others = ReadAllAsync(second.ReceiveAsync(_deadline.Token).GetAsyncEnumerator(), handled);
            Task own = ReadAllAsync(received, handled);
            await ScriptedGroupNode.WaitAsync(() => handled.Distinct().Count() == 6, "all messages of the group to be handled");
            hasMoved = second.Partitions.Any(each => each.Partition == inHand);
            await first.DisposeAsync();
            await second.DisposeAsync();
            await Task.WhenAll(own, others);
        }
    }

    [Fact]
    public async Task A_message_whose_failure_could_not_be_told_is_not_done()
    {
        await SendAsync("untold", "a");
        await using GroupConsumer consumer = await JoinAsync("untold", "g");
        int times = 0;
        await foreach (Message message in consumer.ReceiveAsync(_deadline.Token))
        {
            Assert.Equal("a", message.GetText());
            if (++times == 2)
            {
                break;
            }

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => consumer.FailAsync("why", new CancellationToken(canceled: true)));
        }

        Assert.Equal(2, times);
    }

    [Fact]
    public async Task Without_an_end_a_message_comes_again_until_it_is_done()
    {
        await SendAsync("endless", "a", "b");
        var options = new GroupConsumerOptions
        {
            Topics = ["endless"],
            SessionTimeout = LongTimeouts.Session,
            Retry = new RetryOptions { Attempts = null, FirstPause = TimeSpan.FromMilliseconds(1), LongestPause = TimeSpan.FromMilliseconds(2) },
        };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(_client, "g", options, _deadline.Token);
        var handled = new List<string>();
        await foreach (Message message in consumer.ReceiveAsync(_deadline.Token))
        {
            handled.Add(message.GetText()!);
            if (message.GetText() == "b")
            {
                break;
            }

            if (handled.Count < 8)
            {
                Assert.Equal(handled.Count, (await consumer.FailAsync("not yet", _deadline.Token)).Attempt);
            }
        }

        Assert.Equal([.. Enumerable.Repeat("a", 8), "b"], handled);
    }

    [Fact]
    public async Task Retries_that_cannot_be_are_refused_at_once()
    {
        var retry = new RetryOptions();
        GroupConsumerOptions[] wrong =
        [
            new() { Topics = ["t"], Retry = retry with { Attempts = 0 } },
            new() { Topics = ["t"], Retry = retry with { FirstPause = TimeSpan.FromHours(1) } },
            new() { Topics = ["t"], Retry = retry, Delivery = Delivery.AtMostOnce },
            new() { Topics = ["t"], Retry = retry, CommitInterval = null },
        ];
        foreach (GroupConsumerOptions options in wrong)
        {
            await Assert.ThrowsAsync<ArgumentException>(() => GroupConsumer.JoinAsync(_client, "g", options));
        }
    }

    private static async Task ReadAllAsync(IAsyncEnumerator<Message> messages, ConcurrentQueue<string> handled)
    {
        await using (messages)
        {
            while (await messages.MoveNextAsync())
            {
                handled.Enqueue(messages.Current.GetText()!);
            }
        }
    }

    private async Task SendAsync(string topic, params string[] texts)
    {
        foreach (string text in texts)
        {
            await _client.PublishAsync(topic, OutgoingMessage.Text(text), partition: 0);
        }
    }

    private Task<GroupConsumer> JoinAsync(
        string topic, string group, Action<MessageFailure>? report = null, TimeSpan? commitInterval = null) => GroupConsumer.JoinAsync(
            _client,
            group,
            new GroupConsumerOptions
            {
                Topics = [topic],
                SessionTimeout = LongTimeouts.Session,
                Member = "m",
                CommitInterval = commitInterval ?? TimeSpan.FromMilliseconds(20),
                Retry = new RetryOptions { Attempts = 3, FirstPause = TimeSpan.FromMilliseconds(300), LongestPause = TimeSpan.FromMilliseconds(300) },
                OnFailure = report,
            },
            _deadline.Token);

    /// <summary>Handles messages, of which those with the text "bad" fail, until one with another text was handled.</summary>
    private async Task HandleAsync(GroupConsumer consumer, ConcurrentQueue<string> handled, string until)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token);
        Task handling = consumer.HandleAsync(
            async (message, stop) =>
            {
                string text = message.GetText()!;
                handled.Enqueue(text);
                if (text == "bad")
                {
                    throw new InvalidOperationException("bad it is");
                }

                if (text == until)
                {
                    consumer.MarkDone();
                    await done.CancelAsync();
                }
            },
            done.Token);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handling);
        Assert.False(_deadline.IsCancellationRequested, "it took too long");
    }
}

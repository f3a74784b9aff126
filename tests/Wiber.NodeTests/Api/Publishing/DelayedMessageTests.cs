using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Background;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>
/// Goal: a message with a delay is delivered at its time, once and as it was sent, unless it is cancelled. Method: a node of its own,
/// asked as any client would.
/// </summary>
[Sleeps]
public sealed class DelayedMessageTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Later = TimeSpan.FromHours(1);

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_message_is_delivered_at_its_time_as_it_was_sent()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "reminders", Partitions = 4 });
        OutgoingMessage sent = OutgoingMessage.Json("""{"call":"ana"}"""u8.ToArray()) with
        {
            Id = "call-7",
            Key = "ana",
            Sender = "shop",
            Recipient = "ben",
            Headers = new Dictionary<string, string> { ["trace"] = "7" },
        };

        PublishAnswer waiting = await _client.PublishAsync("reminders", sent with { Delay = Soon }, partition: 2);

        Assert.Equal((PlannedDelivery.WaitingTopic, "call-7"), (waiting.Topic, waiting.Id));
        Message delivered = Assert.Single(await ReadAsync("reminders", 1));
        Assert.True(delivered.Timestamp >= waiting.DeliverAt, $"delivered at {delivered.Timestamp:O}, but due at {waiting.DeliverAt:O}");
        Assert.Equal(
            ("call-7", "ana", "shop", "ben", "application/json", """{"call":"ana"}""", 2),
            (delivered.Id, delivered.Key, delivered.Sender, delivered.Recipient, delivered.ContentType, delivered.GetText(), delivered.Partition));
        Assert.Equal(sent.Headers, delivered.Headers);
        await WaitUntilGoneAsync(waiting);
    }

    [Fact]
    public async Task Messages_of_a_request_keep_their_order_and_those_without_a_delay_come_at_once()
    {
        OutgoingMessage[] messages =
        [
            .. Enumerable.Range(0, 50).Select(i => OutgoingMessage.Text($"{i}") with { Delay = Soon }),
            OutgoingMessage.Text("now"),
            OutgoingMessage.Text("past") with { DeliverAt = DateTimeOffset.UnixEpoch },
        ];

        IReadOnlyList<PublishAnswer> answers = await _client.PublishAsync("ordered", messages);

        Assert.Equal((PlannedDelivery.WaitingTopic, "ordered", "ordered"), (answers[0].Topic, answers[50].Topic, answers[51].Topic));
        Assert.Equal((null, null), (answers[50].DeliverAt, answers[51].DeliverAt));
        IReadOnlyList<Message> delivered = await ReadAsync("ordered", messages.Length);
        Assert.Equal(["now", "past", .. Enumerable.Range(0, 50).Select(i => $"{i}")], delivered.Select(each => each.GetText()));

        // Whoever sent it knows it by its id.
        Assert.Equal(answers[0].Id, delivered[2].Id);
    }

    [Fact]
    public async Task Of_one_id_one_message_is_delivered()
    {
        OutgoingMessage message = OutgoingMessage.Text("x") with { Id = "once", Delay = Soon };
        await _client.PublishAsync("once", message);
        PublishAnswer last = await _client.PublishAsync("once", message with { Delay = 2 * Soon });

        await WaitUntilGoneAsync(last);

        Assert.Equal("once", Assert.Single(await ReadAsync("once", 1)).Id);
    }

    [Fact]
    public async Task Another_payload_cannot_take_the_id_of_a_waiting_message()
    {
        const string Topic = "reserved";
        OutgoingMessage first = OutgoingMessage.Text("first") with { Id = "a", Key = "k" };
        OutgoingMessage second = OutgoingMessage.Text("second") with { Id = "a", Key = "k" };
        await _client.CreateTopicAsync(new NewTopic { Topic = Topic, CleanupPolicy = CleanupPolicies.Compact });
        PublishAnswer waiting = await _client.PublishAsync(Topic, first with { Delay = Later });
        static async Task AssertConflictAsync(Task publish) =>
            Assert.Equal(WiberErrorCodes.IdConflict, (await Assert.ThrowsAsync<WiberApiException>(() => publish)).Code);

        // Concurrent messages use the pipelined connection.
        PublishAnswer[] kept =
            await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => _client.PublishAsync(Topic, second with { KeepFirst = true })));
        await AssertConflictAsync(_client.PublishAsync(Topic, second));
        await AssertConflictAsync(_client.PublishAsync(Topic, second with { Delay = TimeSpan.FromMilliseconds(1) }));
        await AssertConflictAsync(_client.PublishAsync(Topic, second with { ExpectedOffset = OutgoingMessage.NoValue }));
        await AssertConflictAsync(_client.PublishBatchAsync(Topic, 0, [second]));
        await AssertConflictAsync(_client.PublishAsync(Topic, [second, OutgoingMessage.Text("other") with { Key = "other" }]));
        using var content = new StringContent("""{"id":"a","key":"k","payload":"second"}""", null, "application/json");
        using HttpResponseMessage plain = await node.Http.PostAsync(new Uri($"/v1/topics/{Topic}/messages", UriKind.Relative), content);

        Assert.Equal(409, (int)plain.StatusCode);
        Assert.All(kept, result => Assert.True(result is { Duplicate: true, PayloadDiffers: true }));
        Assert.True(IsThere(waiting));
        Assert.False((await _client.PublishAsync(Topic, first)).Duplicate);
        Assert.Equal(["other", "first"], (await ReadAsync(Topic, 2)).Select(message => message.GetText()));
    }

    /// <summary>Kafka, ds_messaging, a mirror and a concurrent publish store their message without seeing the waiting one.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_message_whose_id_was_taken_while_it_waited_is_delivered_once_with_a_derived_id(bool isOtherDeleted)
    {
        string topic = $"displaced-{isOtherDeleted}";
        OutgoingMessage message = OutgoingMessage.Text("first") with { Id = "a", Delay = Soon };
        PublishAnswer[] waiting;
        using (await node.Get<DelayedDelivery>().HoldAsync(CancellationToken.None))
        {
            waiting = [await _client.PublishAsync(topic, message), await _client.PublishAsync(topic, message)];
            var other = new MessageBatchWriter();
            other.Begin(topic);
            Assert.True(other.TryAdd(new MessageContent { Id = "a", Payload = "other" }, out _));
            await node.SubmitAsync(new ProposalBatch([Proposal.Of(EntryKind.Messages, other.Body.Span)]));
            await (isOtherDeleted ? _client.DeleteMessageAsync(topic, 0, 0) : Task.CompletedTask);
        }

        await Task.WhenAll(waiting.Select(WaitUntilGoneAsync));

        Message delivered = Assert.Single(await ReadAsync(topic, 1), each => each.Offset > 0);
        Assert.Equal(("first", "a"), (delivered.GetText(), delivered.Headers![PlannedDeliveryHeaders.Id]));
        Assert.StartsWith("conflict-", delivered.Id, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_message_is_not_delivered_even_if_it_is_due_at_once()
    {
        const string Topic = "rejected";
        await _client.PublishAsync(Topic, OutgoingMessage.Text("first") with { Id = "delivered" });
        await _client.PublishAsync(Topic, OutgoingMessage.Text("first") with { Id = "waiting", Delay = Later });
        OutgoingMessage second = OutgoingMessage.Text("second") with { KeepFirst = true, Delay = TimeSpan.FromMilliseconds(1) };

        PublishAnswer[] results = await Task.WhenAll(Enumerable.Range(0, 40).Select(
            i => _client.PublishAsync(Topic, second with { Id = i % 2 == 0 ? "delivered" : "waiting" })));
        await WaitUntilGoneAsync(await _client.PublishAsync(Topic, OutgoingMessage.Text("last") with { Delay = Soon }));

        Assert.All(results, result => Assert.True(result.PayloadDiffers && !IsThere(result)));
        Assert.Equal(["first", "last"], (await ReadAsync(Topic, 2)).Select(message => message.GetText()));
    }

    [Fact]
    public async Task What_is_cancelled_is_not_delivered_and_what_is_delivered_cannot_be_cancelled()
    {
        // Long enough to be cancelled in time, however busy the machine is.
        TimeSpan delay = TimeSpan.FromSeconds(5);
        PublishAnswer first = await _client.PublishAsync("cancelled", OutgoingMessage.Text("first") with { Delay = delay });
        PublishAnswer second = await _client.PublishAsync("cancelled", OutgoingMessage.Text("second") with { Delay = delay });

        await _client.DeleteMessageAsync(first.Topic, first.Partition, first.Offset!.Value);
        await WaitUntilGoneAsync(second);

        Assert.Equal("second", Assert.Single(await ReadAsync("cancelled", 1)).GetText());
        WiberApiException late = await Assert.ThrowsAsync<WiberApiException>(
            () => _client.DeleteMessageAsync(second.Topic, second.Partition, second.Offset!.Value));
        Assert.Equal("unknown_message", late.Code);
    }

    /// <summary>So a leader leaves it that falls between the two.</summary>
    [Fact]
    public async Task What_was_delivered_and_not_removed_is_not_delivered_again()
    {
        PublishAnswer waiting;
        using (await node.Get<DelayedDelivery>().HoldAsync(CancellationToken.None))
        {
            waiting = await _client.PublishAsync("half", OutgoingMessage.Text("x") with { Delay = Soon });
            var round = new DeliveryRound(node.Broker, new DelaySchedule(node.Broker));
            round.Add(new DuePlace(waiting.Offset!.Value, Due: default, Target: 0));
            await node.SubmitAsync(new ProposalBatch([.. round.Parts.Select(part => part.Seal().Batch.Proposal)]));
            Assert.Single(await ReadAsync("half", 1));
            Assert.True(IsThere(waiting));
        }

        await WaitUntilGoneAsync(waiting);

        Assert.Single(await ReadAsync("half", 1));
    }

    [Fact]
    public async Task A_conflict_is_not_delivered_later_if_its_original_is_cancelled_during_the_write()
    {
        PublishAnswer original = await _client.PublishAsync("raced", OutgoingMessage.Text("first") with { Id = "x", Delay = TimeSpan.FromHours(1) });
        WriteContext context = node.Get<WriteContext>();
        TopicMetadata topic = node.Broker.FindTopic("raced")!;
        RoutedBatch batch = context.Router.Begin(topic);
        Assert.True(batch.TryAdd(new() { Id = "x", Payload = "second" }, out _));
        var cancel = new Node.Broker.Commands.DeleteMessage(node.Broker.FindTopic(original.Topic)!.Number, 0, original.Offset!.Value);

        var write = new WriteOperation(context, WritePolicy.Default, topic, batch);
        foreach (ProposalBatch step in write.Run())
        {
            await node.SubmitAsync(ProposalBatch.Of(cancel));
            await node.SubmitAsync(step);
        }

        MessageResult result = write.Result!.Describe(write.Routed!.Places[0]);
        Assert.True(result.PayloadDiffers);
        Assert.Null(node.Broker.FindMessage(result.Topic, result.Partition, result.Offset));
    }

    [Fact]
    public async Task A_topic_that_is_deleted_takes_its_delayed_messages_along()
    {
        PublishAnswer waiting = await _client.PublishAsync("gone", OutgoingMessage.Text("x") with { Delay = Soon });
        await _client.DeleteTopicAsync("gone");

        await WaitUntilGoneAsync(waiting);

        Assert.DoesNotContain(await _client.GetTopicsAsync(), topic => topic.Topic == "gone");
    }

    [Fact]
    public async Task A_recreated_topic_does_not_get_the_delayed_messages_of_the_deleted_one()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "reborn", Partitions = 3 });
        PublishAnswer[] waiting;
        using (await node.Get<DelayedDelivery>().HoldAsync(CancellationToken.None))
        {
            waiting =
            [
                await _client.PublishAsync("reborn", OutgoingMessage.Text("ghost") with { Delay = Soon }, partition: 0),
                await _client.PublishAsync("reborn", OutgoingMessage.Text("stuck") with { Delay = Soon }, partition: 2),
            ];

            // A request would wait for the hold.
            await node.SubmitAsync(ProposalBatch.Of(new DeleteTopic("reborn")));
            await _client.PublishAsync("reborn", OutgoingMessage.Text("fresh"));
        }

        await Task.WhenAll(waiting.Select(WaitUntilGoneAsync));

        Assert.Equal("fresh", Assert.Single(await ReadAsync("reborn", 1)).GetText());
    }

    [Fact]
    public async Task Emptying_a_topic_keeps_its_delayed_messages()
    {
        using (await node.Get<DelayedDelivery>().HoldAsync(CancellationToken.None))
        {
            await _client.PublishAsync(
                "emptied", [OutgoingMessage.Text("now"), OutgoingMessage.Text("later") with { Delay = Soon }]);
            using HttpResponseMessage emptied = await node.Http.DeleteAsync("/v1/topics/emptied/messages");
            emptied.EnsureSuccessStatusCode();
        }

        Assert.Equal("later", Assert.Single(await ReadAsync("emptied", 1)).GetText());
    }

    private bool IsThere(PublishAnswer answer) =>
        node.Broker.FindMessage(answer.Topic, answer.Partition, answer.Offset!.Value) is not null;

    private Task WaitUntilGoneAsync(PublishAnswer waiting) =>
        TestCluster.WaitUntilAsync(() => Task.FromResult(!IsThere(waiting)), "the message to be delivered");

    private async Task<IReadOnlyList<Message>> ReadAsync(string topic, int count)
    {
        IReadOnlyList<Message> messages = [];
        await TestCluster.WaitUntilAsync(
            async () => (messages = (await _client.FetchAsync(topic, FetchStart.Earliest)).Messages).Count >= count,
            $"{count} messages in {topic}");
        return messages;
    }
}

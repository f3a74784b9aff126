using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Background;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.NodeTests.Background;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>In a compacted topic, a write replaces the value of its key in whichever partition it is.</summary>
public sealed class FollowedKeyTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private const int Partitions = 4;

    private static readonly OutgoingMessage Value = OutgoingMessage.Text("new") with { Key = "key" };
    private static readonly OutgoingMessage Tombstone = new() { Payload = default, IsPayloadNull = true, Key = "key" };
    private static readonly int Hashed = KeyPartition.Of("key", Partitions);
    private static readonly int Older = (Hashed + 1) % Partitions;
    private static readonly int Newest = (Hashed + 2) % Partitions;

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);
    private readonly string _topic = Guid.NewGuid().ToString("N");

    public async ValueTask InitializeAsync()
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.Supports(ClusterFeature.JobRows)), "the cluster version to be raised");
        await _client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = Partitions, CleanupPolicy = CleanupPolicies.Compact });
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("single")]
    [InlineData("list")]
    [InlineData("encoded")]
    [InlineData("unacknowledged")]
    [InlineData("conditional")]
    [InlineData("delayed")]
    public async Task A_write_replaces_a_key_that_is_in_several_partitions(string way)
    {
        foreach (OutgoingMessage message in (OutgoingMessage[])[Value, Tombstone])
        {
            await WriteForeignAsync(Hashed, Older);
            long offset = await WriteForeignAsync(Newest);

            await (way switch
            {
                "single" => _client.PublishAsync(_topic, message),
                "list" => _client.PublishAsync(_topic, [Value with { Payload = "first"u8.ToArray() }, message]),
                "encoded" => _client.PublishBatchAsync(_topic, Newest, [message]),
                "unacknowledged" => _client.PublishAsync(_topic, message, Acks.None),
                "conditional" => _client.PublishAsync(_topic, message with { ExpectedOffset = offset }),
                _ => DeliverAsync(message),
            });

            Assert.Equal(message.IsPayloadNull ? "" : $"{Newest}: new", await ListCurrentAsync());
        }
    }

    [Fact]
    public async Task Pipelined_writes_and_plain_posts_follow_their_keys_after_partitions_are_added()
    {
        string[] keys = [.. Enumerable.Range(0, 200).Select(i => $"{i}")];
        await _client.PublishAsync(_topic, [.. keys.Select(key => Value with { Key = key })]);
        await _client.AlterTopicAsync(_topic, new TopicSettings { Partitions = 7 });

        foreach (string key in keys[..100])
        {
            using var content = new StringContent($$"""{"key":"{{key}}","payloadIsNull":true}""");
            using HttpResponseMessage response = await node.Http.PostAsync(new Uri($"/v1/topics/{_topic}/messages", UriKind.Relative), content);
            response.EnsureSuccessStatusCode();
        }

        await Task.WhenAll(keys[100..].Select(key => _client.PublishAsync(_topic, Tombstone with { Key = key })));

        Assert.Equal("", await ListCurrentAsync());
    }

    [Fact]
    public async Task Writes_in_flight_to_different_partitions_leave_one_value()
    {
        async Task WriteAsync(int i)
        {
            Exception? error = await Record.ExceptionAsync(
                () => _client.PublishAsync(_topic, Value with { Key = $"{i / Partitions}" }, partition: i % Partitions));
            Assert.True(error is null or WiberApiException { Code: "invalid_message" }, error?.ToString());
        }

        await Task.WhenAll(Enumerable.Range(0, 50 * Partitions).Select(WriteAsync));

        Assert.Equal(50, (await ListCurrentAsync()).Split(", ").Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_schedule_follows_its_key(bool isOnRequest)
    {
        await WriteForeignAsync(Older, Newest);

        await _client.CreateScheduleAsync(_topic, isOnRequest ? "0 0 29 2 *" : "* * * * * *", _topic, Value);
        await (isOnRequest ? _client.RunScheduleAsync(_topic) : Task.CompletedTask);

        await TestCluster.WaitUntilAsync(async () => await ListCurrentAsync() == $"{Newest}: new", "the run to replace both values");
        await _client.RemoveScheduleAsync(_topic);
    }

    [Fact]
    public async Task Another_partition_than_that_of_the_value_is_rejected()
    {
        await WriteForeignAsync(Newest);

        WiberApiException single = await Assert.ThrowsAsync<WiberApiException>(() => _client.PublishAsync(_topic, Tombstone, partition: Older));
        WiberApiException batch = await Assert.ThrowsAsync<WiberApiException>(() => _client.PublishBatchAsync(_topic, Older, [Value]));
        WiberApiException delayed = await Assert.ThrowsAsync<WiberApiException>(
            () => _client.PublishAsync(_topic, Value with { Delay = TimeSpan.FromHours(1) }, partition: Older));

        Assert.All([single, batch, delayed], error => Assert.Contains($"specify partition {Newest}", error.Message, StringComparison.Ordinal));
        Assert.Equal($"{Newest}: foreign", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_retry_is_stored_once_even_if_its_key_has_moved()
    {
        OutgoingMessage numbered = Value with { FirstTry = new PublishIdentity(7, 1) };
        await WriteForeignAsync(Older);
        await _client.PublishAsync(_topic, numbered);
        Assert.True((await _client.PublishAsync(_topic, numbered)).Duplicate);
        await WriteForeignAsync(Newest);

        Assert.True((await Assert.ThrowsAsync<WiberApiException>(() => _client.PublishAsync(_topic, numbered))).MayBeStored);

        Assert.Equal($"{Older}: new, {Newest}: foreign", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_tombstone_past_the_stable_offset_deletes_the_values_in_other_partitions()
    {
        await WriteForeignAsync(Older, Newest);
        ProducerEpoch producer = await OpenTransactionAsync(Newest, "other");

        await _client.PublishAsync(_topic, Tombstone);
        await AbortAsync(producer);

        Assert.Equal("", await ListCurrentAsync());
    }

    [Theory]
    [InlineData("key")]
    [InlineData("other")]
    public async Task A_write_is_rejected_while_a_transaction_hides_an_older_value(string undecidedKey)
    {
        await WriteForeignAsync(Older, Newest);
        ProducerEpoch producer = await OpenTransactionAsync(Older, undecidedKey);
        await (undecidedKey == "key" ? Task.CompletedTask : WriteForeignAsync(Older, Newest));
        using var content = new StringContent("""{"key":"key","payloadIsNull":true}""");

        using HttpResponseMessage response = await node.Http.PostAsync(new Uri($"/v1/topics/{_topic}/messages", UriKind.Relative), content);
        await AbortAsync(producer);
        await _client.PublishAsync(_topic, Tombstone);

        Assert.Contains("not_ready", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal("", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_manual_run_is_rejected_while_a_transaction_hides_an_older_value()
    {
        await WriteForeignAsync(Older, Newest);
        await _client.CreateScheduleAsync(_topic, "0 0 29 2 *", _topic, Value);
        ProducerEpoch producer = await OpenTransactionAsync(Older, "key");

        using HttpResponseMessage response = await node.Http.PostAsync(new Uri($"/v1/schedules/{_topic}/run", UriKind.Relative), null);
        await AbortAsync(producer);

        Assert.Contains("not_ready", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal($"{Older}: foreign, {Newest}: foreign", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_due_schedule_deletes_the_older_values_before_its_run()
    {
        await WriteForeignAsync(Older, Newest);
        WriteContext context = node.Get<WriteContext>();
        TopicMetadata topic = node.Broker.FindTopic(_topic)!;
        RoutedBatch batch = context.Router.Begin(topic);
        Assert.True(batch.TryAdd(Value.ToContent(), out _));

        // The leader fails after the append.
        foreach (ProposalBatch step in new WriteOperation(context, WritePolicy.DueSchedule, topic, batch).Run())
        {
            await node.SubmitAsync(step);
            if (step.Proposals[0].Kind == EntryKind.Messages)
            {
                break;
            }
        }

        Assert.Equal($"{Newest}: new", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_duplicate_is_compared_with_an_original_that_an_open_transaction_hides()
    {
        ProducerEpoch producer = await OpenTransactionAsync(Hashed, "other");
        PublishAnswer first = await _client.PublishAsync(_topic, Value with { Id = "x" });

        PublishAnswer second = await _client.PublishAsync(_topic, Value with { Id = "x" });
        await AbortAsync(producer);

        Assert.Equal((true, first.Timestamp), (second.Duplicate, second.Timestamp));
    }

    [Fact]
    public async Task A_transaction_cannot_leave_a_value_in_another_partition()
    {
        await WriteForeignAsync(Newest);
        TransactionEpoch epoch = await _client.InitTransactionsAsync(_topic, null, default);
        Task CommitAsync(int partition) =>
            _client.CommitTransactionAsync(_topic, epoch, WiberClient.EncodeFrame(_topic, partition, [Value], 256), areCopies: false, default);

        Assert.Equal("invalid_message", (await Assert.ThrowsAsync<WiberApiException>(() => CommitAsync(Older))).Code);
        await CommitAsync(Newest);

        Assert.Equal($"{Newest}: new", await ListCurrentAsync());
    }

    [Fact]
    public async Task A_transaction_is_rejected_while_its_key_has_an_older_value_in_another_partition()
    {
        await WriteForeignAsync(Older, Newest);
        async Task DeleteAsync() => await _client.CommitTransactionAsync(
            _topic, await _client.InitTransactionsAsync(_topic, null, default), WiberClient.EncodeFrame(_topic, Newest, [Tombstone], 256), areCopies: false, default);

        WiberApiException rejection = await Assert.ThrowsAsync<WiberApiException>(DeleteAsync);
        await _client.PublishAsync(_topic, Value);
        await DeleteAsync();

        Assert.Contains("outside a transaction", rejection.Message, StringComparison.Ordinal);
        Assert.Equal("", await ListCurrentAsync());
    }

    private async Task<ProducerEpoch> OpenTransactionAsync(int partition, string key)
    {
        var init = ProposalBatch.Of([new InitTransactions(_topic, ProducerEpoch.None, 600_000)]);
        await node.SubmitAsync(init);
        ProducerEpoch producer = init.Results[0].Outcome!.Transaction!.Producer;
        var batch = new MessageBatchWriter();
        batch.Begin(_topic, partition, TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true));
        Assert.True(batch.TryAdd(new MessageContent { Key = key, Payload = "undecided" }, out _));
        var write = new ProposalBatch([Proposal.Of(EntryKind.Messages, batch.Body.Span)]);
        await node.SubmitAsync(write);
        Assert.True(write.Results[0].Outcome!.IsStored);
        return producer;
    }

    private async Task AbortAsync(ProducerEpoch producer) =>
        await node.SubmitAsync(ProposalBatch.Of([new EndTransaction(_topic, producer, IsCommit: false, RaisesEpoch: true)]));

    private async Task DeliverAsync(OutgoingMessage message)
    {
        await _client.PublishAsync(_topic, message with { Delay = TimeSpan.FromMilliseconds(50) });
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.DelayedCount == 0), "the delivery");
    }

    /// <summary>Writes the key like a mirror or a Kafka producer, which keep their choice, and returns the last offset.</summary>
    private async Task<long> WriteForeignAsync(params int[] partitions)
    {
        OutgoingMessage copy = OutgoingMessage.Text("foreign") with { Key = "key" };
        long offset = 0;
        foreach (int partition in partitions)
        {
            offset = (await _client.PublishCopiesAsync(_topic, partition, [copy], default)).BaseOffset!.Value;
        }

        return offset;
    }

    private async Task<string> ListCurrentAsync()
    {
        FetchAnswer page = await _client.FetchAsync(_topic, FetchStart.Earliest, limit: 1_000, filter: new() { Current = true });
        return string.Join(", ", page.Messages.Select(message => $"{message.Partition}: {message.GetText()}"));
    }
}

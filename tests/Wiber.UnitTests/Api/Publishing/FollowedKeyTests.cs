using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Mirroring;
using Wiber.Node.Broker;
using Wiber.Testing;
using Wiber.UnitTests.Api.OpenApi;

namespace Wiber.UnitTests.Api.Publishing;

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

    public async Task InitializeAsync()
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.Supports(ClusterFeature.JobRows)), "the cluster version to be raised");
        await _client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = Partitions, CleanupPolicy = CleanupPolicies.Compact });
    }

    public Task DisposeAsync()
    {
        _client.Dispose();
        return Task.CompletedTask;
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

        Assert.All([single, batch], error => Assert.Contains($"omit the partition, or specify {Newest}", error.Message, StringComparison.Ordinal));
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

    private async Task DeliverAsync(OutgoingMessage message)
    {
        await _client.PublishAsync(_topic, message with { Delay = TimeSpan.FromMilliseconds(50) });
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.DelayedCount == 0), "the delivery");
    }

    /// <summary>Writes the key like a mirror or a Kafka producer, which keep their choice, and returns the last offset.</summary>
    private async Task<long> WriteForeignAsync(params int[] partitions)
    {
        OutgoingMessage copy = OutgoingMessage.Text("foreign") with { Key = "key", HeaderList = [new(MirrorCopy.OffsetHeader, "0")] };
        long offset = 0;
        foreach (int partition in partitions)
        {
            offset = (await _client.PublishBatchAsync(_topic, partition, [copy])).BaseOffset!.Value;
        }

        return offset;
    }

    private async Task<string> ListCurrentAsync()
    {
        FetchAnswer page = await _client.FetchAsync(_topic, FetchStart.Earliest, limit: 1_000, filter: new() { Current = true });
        return string.Join(", ", page.Messages.Select(message => $"{message.Partition}: {message.GetText()}"));
    }
}

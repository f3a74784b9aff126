using System.Net;
using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>Conditions and current values, as a client of one node sees them.</summary>
public sealed class ConditionalPublishTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly OutgoingMessage Plain = OutgoingMessage.Text("value") with { Key = "key" };
    private static readonly OutgoingMessage Create = Plain with { ExpectedOffset = OutgoingMessage.NoValue };
    private static readonly MessageFilter Current = new() { Current = true };

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);
    private readonly string _topic = Guid.NewGuid().ToString("N");

    public async ValueTask InitializeAsync()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = _topic, CleanupPolicy = CleanupPolicies.Compact });
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task No_way_to_publish_drops_the_condition()
    {
        await _client.PublishAsync(_topic, Create);

        await AssertRejectedAsync("condition_failed", () => _client.PublishAsync(_topic, Create));
        await AssertRejectedAsync("condition_failed", () => _client.PublishAsync(_topic, Create, Acks.None, partition: 0));
        await AssertRejectedAsync("condition_failed", () => _client.PublishAsync(_topic, [Create with { Payload = new byte[70_000] }]));
        await AssertRejectedAsync("cannot be delayed", () => _client.PublishAsync(_topic, Create with { Delay = TimeSpan.FromDays(1) }));
        await AssertRejectedAsync("must have a key", () => _client.PublishAsync(_topic, Create with { Key = null }));
        await AssertRejectedAsync("expectedOffset", () => _client.PublishAsync(_topic, Create with { ExpectedOffset = -2 }));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.PublishAsync(_topic, [.. Enumerable.Repeat(Plain, 100), Create]));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.PublishBatchAsync(_topic, 0, [Create]));
        await Assert.ThrowsAsync<ArgumentException>(() => _client.PublishAsync(_topic, Create with { IsCopy = true, Id = "inherited" }));
        Assert.Equal(WiberErrorCodes.NeedsWiber, Assert.Throws<WiberApiException>(() => EncodedBody.Of(_topic, [Create])).Code);
        using var two = new StringContent("""[{"key":"a","payload":""},{"key":"key","payload":""}]""");
        using HttpResponseMessage response =
            await node.Http.PostAsync(new Uri($"/v1/topics/{_topic}/messages?expectedOffset=-1", UriKind.Relative), two);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal(1, (await _client.GetTopicAsync(_topic)).MessageCount);
    }

    [Fact]
    public async Task A_key_cannot_be_created_again_in_an_added_partition()
    {
        await _client.PublishAsync(_topic, Create);
        await _client.AlterTopicAsync(_topic, new TopicSettings { Partitions = 16 });

        await AssertRejectedAsync("condition_failed", () => _client.PublishAsync(_topic, Create));
        await _client.PublishAsync(_topic, Plain with { ExpectedOffset = 0, Payload = default, IsPayloadNull = true }, partition: 0);

        Assert.Equal(0, (await _client.PublishAsync(_topic, Create)).Partition);
    }

    [Fact]
    public async Task The_topic_must_exist_and_be_compacted()
    {
        await AssertRejectedAsync("unknown_topic", () => _client.PublishAsync("plain", Create));
        Assert.Null(node.Broker.FindTopic("plain"));
        await _client.PublishAsync("plain", Plain);

        await AssertRejectedAsync("is not compacted", () => _client.PublishAsync("plain", Create));
        await AssertRejectedAsync("is not compacted", () => _client.FetchAsync("plain", FetchStart.Last(1), filter: Current));
        await AssertRejectedAsync("timestamp order", () => _client.FetchAsync(_topic, FetchStart.Earliest, filter: Current, order: new()));
    }

    [Fact]
    public async Task A_conflict_fails_only_its_own_caller_of_a_shared_publisher()
    {
        await using var publisher = new TopicPublisher(_client, _topic);
        OutgoingMessage[] messages = [Plain, Plain, Create, Plain, Plain with { ExpectedOffset = 2 }];

        Task<PublishAnswer>[] results = [.. messages.Select(message => publisher.PublishAsync(message))];

        await AssertRejectedAsync("condition_failed", () => results[2]);
        Assert.Equal(3, (await results[4]).Offset);
    }

    [Fact]
    public async Task A_conditional_batch_neither_leaves_nor_enters_the_cluster()
    {
        await _client.PublishAsync(_topic, Create);

        using Wiber.Node.Broker.Reading.BatchReadResult read = node.Broker.ReadBatches(_topic, 0, 0, 1);
        byte[] batch = Assert.Single(read.Batches).Body.ToArray();

        Assert.True(MessageBatchValidator.TryValidate(batch, out _));
        Assert.False(MessageBatchValidator.TryValidate(BatchCondition.Add(batch, 0), out _));
    }

    [Fact]
    public async Task A_read_of_current_values_returns_each_key_once_even_if_it_is_overwritten()
    {
        // The last keys are past the first page and the largest prefetched one.
        OutgoingMessage[] all = [.. Enumerable.Range(0, 11_100).Select(key => Plain with { Key = $"{key}" })];
        await _client.PublishAsync(_topic, all[..10_000]);
        await _client.PublishAsync(_topic, all[10_000..]);
        var reader = new TopicReader(new ClusterSource(_client, _topic, filter: Current), _ => { });
        var keys = new HashSet<string?>();

        await foreach (Message message in reader.ReadAsync(FetchStart.Earliest, CancellationToken.None))
        {
            Assert.True(keys.Add(message.Key));
            if (keys.Count == 1)
            {
                await _client.PublishAsync(_topic, [all[0], all[^1]]);
            }
        }

        Assert.Equal(all.Length, keys.Count);
    }

    private static async Task AssertRejectedAsync(string reason, Func<Task> request) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<WiberApiException>(request)).Message, StringComparison.Ordinal);
}

using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Topics;

/// <summary>The settings and rules of compacted topics, as a client of one node sees them.</summary>
public sealed class CompactedTopicTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private static readonly OutgoingMessage Keyless = OutgoingMessage.Text("value");
    private static readonly OutgoingMessage Keyed = Keyless with { Key = "key" };

    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public async ValueTask InitializeAsync() => await TestCluster.WaitUntilAsync(
        () => Task.FromResult(node.Broker.ClusterVersion == ClusterVersion.Newest), "the cluster version is raised");

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Altering_other_settings_keeps_compaction()
    {
        await _client.CreateTopicAsync(
            new NewTopic { Topic = "kept", CleanupPolicy = CleanupPolicies.Compact, CompactionLagMs = 5 });

        TopicDescription altered = await _client.AlterTopicAsync("kept", new TopicSettings { Partitions = 2 });

        Assert.Equal(
            ("compact", 86_400_000L, 5L), (altered.CleanupPolicy, altered.TombstoneRetentionMs, altered.CompactionLagMs));
        await AssertRejectedAsync("must have a key", () => _client.PublishAsync("kept", Keyless, partition: 1));
        await AssertRejectedAsync("cannot both", () => _client.AlterTopicAsync("kept", new() { DeleteFinished = true }));
        await AssertRejectedAsync("do not apply", () => _client.AlterTopicAsync("kept", new() { RetentionMs = 1000 }));
        await AssertRejectedAsync("not \"squash\"", () => _client.AlterTopicAsync("kept", new() { CleanupPolicy = "squash" }));
    }

    [Fact]
    public async Task Compaction_can_be_enabled_and_disabled_for_a_topic_with_messages()
    {
        await _client.PublishAsync("used", [Keyed, Keyed]);

        await _client.AlterTopicAsync("used", new() { CleanupPolicy = CleanupPolicies.Compact });
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.CountUnindexed("used") == 0), "the key index");
        await _client.PublishAsync("used", Keyed with { ExpectedOffset = 1 });

        await _client.AlterTopicAsync("used", new() { CleanupPolicy = CleanupPolicies.Delete });
        await _client.PublishAsync("used", Keyless);
        await AssertRejectedAsync(
            "only to compacted topics", () => _client.AlterTopicAsync("used", new() { CompactionLagMs = 1 }));
    }

    [Fact]
    public async Task A_delayed_message_without_a_key_does_not_hold_back_the_others_once_the_topic_is_compacted()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "later" });
        DateTimeOffset due = DateTimeOffset.UtcNow.AddSeconds(1);
        using (await node.Get<DelayedDelivery>().HoldAsync(CancellationToken.None))
        {
            await _client.PublishAsync("later", [Keyless with { DeliverAt = due }, Keyed with { DeliverAt = due }]);
            await _client.AlterTopicAsync("later", new TopicSettings { CleanupPolicy = CleanupPolicies.Compact });
        }

        await TestCluster.WaitUntilAsync(
            async () => (await _client.GetTopicAsync("later")).MessageCount == 1, "the message with a key to be delivered");
    }

    [Fact]
    public async Task A_request_with_a_message_without_a_key_stores_nothing()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "keys", Partitions = 4, CleanupPolicy = CleanupPolicies.Compact });
        OutgoingMessage[] spread = [.. Enumerable.Range(0, 20).Select(key => Keyed with { Key = $"{key}" }), Keyless];

        await AssertRejectedAsync("must have a key", () => _client.PublishAsync("keys", Keyless, Acks.None));
        await AssertRejectedAsync("must have a key", () => _client.PublishAsync("keys", spread));
        await AssertRejectedAsync("must have a key", () => _client.PublishBatchAsync("keys", 0, [Keyed, Keyless]));
        await AssertRejectedAsync(
            "must have a key", () => _client.PublishAsync("keys", Keyless with { Delay = TimeSpan.FromHours(1) }));
        await _client.PublishAsync("keys", Keyed);

        Assert.Equal(1, (await _client.GetTopicAsync("keys")).MessageCount);
    }

    private static async Task AssertRejectedAsync(string reason, Func<Task> request) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<WiberApiException>(request)).Message, StringComparison.Ordinal);
}

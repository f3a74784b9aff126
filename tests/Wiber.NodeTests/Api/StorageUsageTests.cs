using System.Security.Cryptography;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

/// <summary>
/// The sizes that a node reports follow what is published, deleted and reclaimed, in the log and in the archive.
/// </summary>
public sealed class StorageUsageTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const int PayloadBytes = 100_000;

    [Fact]
    public async Task Deleted_messages_and_topics_are_reclaimable_until_a_reclaim_frees_them()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await PublishAsync(client, "a", 4);
        await PublishAsync(client, "b", 3);
        Assert.Equal((4, 4, 0), await MeasureAsync(client, "a"));

        await client.DeleteMessageAsync("a", 0, 1);
        await client.DeleteTopicAsync("b");
        await PublishAsync(client, "b", 1);
        Assert.Equal((3, 4, 1), await MeasureAsync(client, "a"));
        Assert.Equal((1, 1, 0), await MeasureAsync(client, "b"));
        Assert.Equal((4, 8, 4), await MeasureAsync(client));

        NodeReclaim result = Assert.Single(await new SpaceReclaim(client, _ => { }).RunAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal((NodeReclaim.Reclaimed, 4), (result.Outcome, InPayloads(result.FreedBytes)));
        Assert.Equal((4, 4, 0), await MeasureAsync(client));

        await PublishAsync(client, "a", 2);
        Assert.Equal((5, 5, 0), await MeasureAsync(client, "a"));
        Assert.Contains(
            "wiber_topic_live_bytes{topic=\"a\"} 50", await node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);
    }

    private static async Task PublishAsync(WiberClient client, string topic, int count)
    {
        for (int i = 0; i < count; i++)
        {
            await client.PublishAsync(topic, [OutgoingMessage.Binary(RandomNumberGenerator.GetBytes(PayloadBytes))]);
        }
    }

    private static int InPayloads(long? bytes) => (int)Math.Round((double)bytes!.Value / PayloadBytes);

    private static async Task<(int Live, int Disk, int Reclaimable)> MeasureAsync(WiberClient client, string name)
    {
        TopicDescription topic = await client.GetTopicAsync(name);
        return (InPayloads(topic.LiveBytes), InPayloads(topic.DiskBytes), InPayloads(topic.ReclaimableBytes));
    }

    private async Task<(int Live, int Disk, int Reclaimable)> MeasureAsync(WiberClient client)
    {
        StorageStatus storage = (await client.GetStatusAsync(node.Http.BaseAddress!)).Storage!;
        return (InPayloads(storage.LiveBytes), InPayloads(storage.DiskBytes), InPayloads(storage.ReclaimableBytes));
    }
}

using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Topics;

/// <summary>A node deletes finished messages, and reports the loss of unfinished ones.</summary>
[Sleeps]
public sealed class FinishedMessageTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task Unfinished_messages_stay_until_the_setting_is_disabled_and_then_expire_visibly()
    {
        using var client = new WiberClient(node.Cluster, LongTimeouts.Client);
        Task WaitForCountAsync(long count) =>
            TestCluster.WaitUntilAsync(async () => (await client.GetTopicAsync("t")).MessageCount == count, $"{count} messages");

        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.Supports(ClusterFeature.GroupRetention)), "the cluster version");
        await client.CreateTopicAsync(new NewTopic { Topic = "t", DeleteFinished = true, RetentionMessages = 1 });
        await client.PublishAsync("t", [.. Enumerable.Repeat(OutgoingMessage.Text("job"), 5)]);
        var partition = new TopicPartition(node.Broker.FindTopic("t")!.Number, 0);
        await node.Get<LogProposer>().ProposeAsync(new ResetOffsets("g", [new(partition, 2)]), Caller.Cluster);
        await WaitForCountAsync(3);

        await client.AlterTopicAsync("t", new TopicSettings { DeleteFinished = false });
        await WaitForCountAsync(1);

        Assert.Equal(2, (await client.GetGroupAsync("g")).Expired);
        Assert.Contains("\"overtakenGroups\":[\"g\"]", await node.Http.GetStringAsync("/v1/status"), StringComparison.Ordinal);
        Assert.Contains("expired_messages_total{group=\"g\"} 2", await node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);
    }
}

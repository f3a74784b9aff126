using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Publishing;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.PowerShell.Messages;

namespace Wiber.NodeTests.Module;

public sealed class LoopRouterTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_loop_of_jobs_keeps_its_order_and_fails_once_the_queue_is_deleted(int partitions)
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.CreateTopicAsync(new NewTopic { Topic = $"jobs-{partitions}", Partitions = partitions });
        string queue = (await client.CreateQueueAsync($"jobs-{partitions}")).Queue;
        OutgoingMessage first = OutgoingMessage.Text("x") with { Id = "first" };
        await client.PublishAsync(queue, first, partition: 0);
        var router = new LoopRouter(client);

        for (int i = 0; i < 4; i++)
        {
            PublishAnswer result = (await router.PublishAsync(PublishTarget.Queue(queue), [i == 0 ? first : "x"], true, CancellationToken.None))[0];
            Assert.Equal((0, i), (result.Partition, (int)result.Offset!));
        }

        await client.DeleteGroupAsync(queue);
        await Assert.ThrowsAsync<WiberApiException>(() => router.PublishAsync(PublishTarget.Queue(queue), ["x"], true, CancellationToken.None));
    }

    [Theory]
    [InlineData("delayed", null)]
    [InlineData("duplicates", "same")]
    public async Task A_loop_uses_one_producer(string topic, string? id)
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        var message = new OutgoingMessage { Payload = "x"u8.ToArray(), Id = id, Delay = id is null ? TimeSpan.FromHours(1) : null };
        await client.PublishAsync(topic, message);
        var router = new LoopRouter(client);
        HashSet<ulong> producers = [];
        for (int i = 0; i < 3; i++)
        {
            await router.PublishAsync(new(topic), [message], true, CancellationToken.None);
            producers.Add(client.ProducerId);
        }

        Assert.Single(producers);
    }
}

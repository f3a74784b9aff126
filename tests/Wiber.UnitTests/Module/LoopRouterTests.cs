using Wiber.Client;
using Wiber.Client.Api;
using Wiber.PowerShell.Messages;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Module;

public sealed class LoopRouterTests(SingleNode node) : IClassFixture<SingleNode>
{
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
            await router.PublishAsync(topic, message, null, CancellationToken.None);
            producers.Add(client.ProducerId);
        }

        Assert.Single(producers);
    }
}

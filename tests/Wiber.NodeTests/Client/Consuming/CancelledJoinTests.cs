using Wiber.Client;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A consumer that is stopped while its join is in flight. A proxy before a real node cancels it at that moment.</summary>
public sealed class CancelledJoinTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task It_leaves_no_member_behind(bool isQueue)
    {
        string name = $"cancelled-{isQueue}";
        using var direct = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await direct.PublishAsync(name, "x");

        if (isQueue)
        {
            await direct.EnsureQueueAsync(name);
        }

        await using GroupConsumer other = await GroupConsumer.JoinAsync(
            direct, name, new() { Topics = [name], Queue = isQueue, Member = "other", SessionTimeout = LongTimeouts.Session });

        using var stop = new CancellationTokenSource();
        await using FakeApiNode proxy = await FakeApiNode.StartAsync(async (context, body) =>
        {
            if (context.Request.Method == "PUT")
            {
                // The node has the member, and the consumer has no response yet.
                context.Response.OnStarting(stop.CancelAsync);
            }

            await FakeApiNode.ForwardAsync(context, body, node.Http);
        });
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => GroupConsumer.JoinAsync(
            client, name, new() { Topics = [name], Queue = isQueue, SessionTimeout = LongTimeouts.Session }, stop.Token));

        Assert.Equal("other", Assert.Single((await direct.GetGroupAsync(name)).Members).Member);
    }
}

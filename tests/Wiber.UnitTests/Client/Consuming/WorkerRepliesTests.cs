using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Consuming;

/// <summary>The work is done before its reply is sent, so a slow reply must not make the consumer repeat it.</summary>
public sealed class WorkerRepliesTests
{
    [Fact]
    public async Task The_time_limit_pauses_during_a_reply_and_applies_again_after_it()
    {
        var limit = TimeSpan.FromSeconds(1);
        var clock = new ManualClock();
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, _) =>
        {
            clock.Advance(1.5 * limit);
            await FakeApiNode.StoredAsync(context);
        });
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);
        var request = new Message
        {
            Topic = "requests",
            Partition = 0,
            Offset = 0,
            Headers = new Dictionary<string, string> { [ReplyHeaders.ReplyTo] = "t", [ReplyHeaders.CorrelationId] = "1" },
        };
        var replies = new WorkerReplies(client);
        PublishAnswer? stored = null;
        var invoker = new HandlerInvoker(
            async (message, token) =>
            {
                // The module replies to a copy if the script block has read the headers.
                stored = await replies.SendAsync(message with { }, OutgoingMessage.Text("done"), _ => { }, token);
                clock.Advance(limit);
                token.ThrowIfCancellationRequested();
            },
            limit,
            clock);

        AttemptError? error = await invoker.InvokeAsync(request, CancellationToken.None);

        Assert.NotNull(stored);
        Assert.StartsWith("time limit", error?.Reason, StringComparison.Ordinal);
    }
}

using Wiber.Client.Api;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>Messages that are delivered later, on real nodes that are killed.</summary>
public sealed class DelayTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    private const string Topic = "reminders";

    [Fact]
    public async Task Messages_are_delivered_in_order_and_never_early_over_a_restart_of_all_nodes()
    {
        TestCluster cluster = await nodes.ResetAsync();
        OutgoingMessage[] messages =
            [.. Enumerable.Range(0, 20).Select(i => OutgoingMessage.Text($"{i}") with { Delay = TimeSpan.FromMilliseconds(3_000 + (250 * i)) })];
        IReadOnlyList<PublishAnswer> answers = await cluster.Client.PublishAsync(Topic, messages);

        await cluster.KillAllAsync();
        await cluster.StartAllAsync();
        await cluster.WaitForLeaderAsync();

        IReadOnlyList<Message> delivered = await ReadAsync(cluster, messages.Length);
        Assert.Equal(messages.Select((_, i) => $"{i}"), delivered.Select(each => each.GetText()));
        Assert.All(delivered.Zip(answers), each => Assert.True(each.First.Timestamp >= each.Second.DeliverAt, "delivered early"));
    }

    /// <summary>Leaders are killed while they deliver: what the last one stored and did not remove, the next one finds.</summary>
    [Fact]
    public async Task Every_message_is_delivered_once_though_leaders_are_killed_when_it_is_due()
    {
        const int Count = 3_000;
        TestCluster cluster = await nodes.ResetAsync();
        DateTimeOffset first = DateTimeOffset.UtcNow.AddSeconds(5);
        OutgoingMessage[] messages =
            [.. Enumerable.Range(0, Count).Select(i => OutgoingMessage.Text($"{i}") with { DeliverAt = first.AddMilliseconds(3 * i) })];
        foreach (OutgoingMessage[] request in messages.Chunk(500))
        {
            await cluster.Client.PublishAsync(Topic, request);
        }

        for (int kill = 0; kill < 3; kill++)
        {
            int delivered = (kill * 800) + 200;
            await ReadAsync(cluster, delivered);
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            await cluster.Node(leader).StartAsync();
        }

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetTopicAsync(PlannedDelivery.WaitingTopic)).MessageCount == 0, "all to be delivered");
        IReadOnlyList<Message> all = await ReadAsync(cluster, Count);
        Assert.Equal(Enumerable.Range(0, Count), all.Select(each => int.Parse(each.GetText()!)).Order());
    }

    private static async Task<IReadOnlyList<Message>> ReadAsync(TestCluster cluster, int count)
    {
        FetchAnswer? answer = null;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                answer = await cluster.Client.FetchAsync(
                    Topic, FetchStart.Earliest, limit: 10_000, consistency: ReadConsistency.Linearizable);
                return answer.Messages.Count >= count;
            },
            $"{count} messages");
        return answer!.Messages;
    }
}

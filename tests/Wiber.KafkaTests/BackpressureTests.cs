using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>Goal: one producer cannot fill the leader's queue. Method: two nodes whose link is slowed, and a producer without a limit.</summary>
public sealed class BackpressureTests
{
    private const int Messages = 20;

    [Fact]
    public async Task A_producer_adds_only_a_few_requests_to_the_queue_of_a_slow_link()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 2,
            hasKafkaPorts: true,
            profile: TestProfile.Local);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = "t", Partitions = 1 });
        Uri leader = cluster.Address(await cluster.WaitForLeaderAsync()).ClientUri;
        await cluster.Client.SlowAsync(leader, new NodeSlowdown { LinkBitsPerSecond = 4_000_000 });
        long before = (await cluster.Client.GetStatusAsync(leader)).CommitIndex;
        using IProducer<Null, byte[]> producer = new ProducerBuilder<Null, byte[]>(
            new ProducerConfig { BootstrapServers = KafkaAddress.BootstrapOf(cluster.Config.Nodes) }).Build();

        Task delivered = Task.WhenAll(Enumerable.Range(0, Messages).Select(_ => producer.ProduceAsync("t", new() { Value = new byte[900_000] })));
        long queued = 0;
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                NodeStatus? status = (await cluster.GetStatusesAsync()).FirstOrDefault(each => each.Role == "leader");
                queued = Math.Max(queued, status?.LastLogIndex - status?.CommitIndex ?? 0);
                return status?.CommitIndex >= before + 2;
            },
            "the first commits");
        await cluster.Client.HealAsync(leader);
        await delivered;

        Assert.InRange(queued, 0, Messages / 4);
    }
}

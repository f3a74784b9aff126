using Confluent.Kafka;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>librdkafka with <c>group.protocol=consumer</c> (KIP-848), against three nodes.</summary>
public sealed class ConsumerProtocolTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private int _rebalances;

    [Fact]
    public async Task A_group_keeps_its_offsets_when_a_rolling_restart_changes_its_protocol()
    {
        string topic = await nodes.CreateTopicAsync();
        await ProduceAsync(topic, 0, 0, 0);
        using IConsumer<Null, string> classic = Join(topic, GroupProtocol.Classic);
        Assert.Equal(0, await CommitNextAsync(classic));

        using IConsumer<Null, string> upgraded = Join(topic, GroupProtocol.Consumer);
        classic.Close();
        Assert.Equal(1, await CommitNextAsync(upgraded));

        using IConsumer<Null, string> downgraded = Join(topic, GroupProtocol.Classic);
        upgraded.Close();
        Assert.Equal(2, await CommitNextAsync(downgraded));
    }

    [Fact]
    public async Task Members_keep_their_assignments_when_the_leader_is_killed()
    {
        string topic = await nodes.CreateTopicAsync(partitions: 2);
        using IConsumer<Null, string> a = Join(topic, GroupProtocol.Consumer), b = Join(topic, GroupProtocol.Consumer);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult((a.Consume(10), b.Consume(10), a.Assignment.Count, b.Assignment.Count) is (_, _, 1, 1)),
            "each consumer to have one partition");
        int rebalances = _rebalances;

        string leader = await nodes.Cluster.WaitForLeaderAsync();
        await nodes.Cluster.Node(leader).KillAsync();
        await nodes.Cluster.Node(leader).StartAsync();
        await ProduceAsync(topic, 0, 1);

        // A commit proves that the next coordinator has the member and its epoch.
        Assert.Equal((0, 0), (await CommitNextAsync(a), await CommitNextAsync(b)));
        Assert.Equal(rebalances, _rebalances);

        b.Close();
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult((a.Consume(10), a.Assignment.Count) is (_, 2)),
            "the remaining consumer to have both partitions");
    }

    private static async Task<long> CommitNextAsync(IConsumer<Null, string> consumer)
    {
        ConsumeResult<Null, string>? next = null;
        await TestCluster.WaitUntilAsync(
            () =>
            {
                try
                {
                    next ??= consumer.Consume(100);
                    if (next is not null)
                    {
                        consumer.Commit(next);
                    }

                    return Task.FromResult(next is not null);
                }
                catch (KafkaException exception) when (!exception.Error.IsFatal)
                {
                    return Task.FromResult(false);
                }
            },
            "a message to be consumed and committed");
        return next!.Offset.Value;
    }

    private async Task ProduceAsync(string topic, params int[] partitions)
    {
        var config = new ProducerConfig { BootstrapServers = nodes.Bootstrap, EnableIdempotence = true };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        await Task.WhenAll(
            partitions.Select(each => producer.ProduceAsync(new TopicPartition(topic, each), new() { Value = "v" })));
    }

    private IConsumer<Null, string> Join(string topic, GroupProtocol protocol)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = nodes.Bootstrap,
            GroupId = topic,
            GroupProtocol = protocol,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            TopicMetadataRefreshIntervalMs = 2_000,
        };
        IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(config)
            .SetPartitionsAssignedHandler((_, partitions) => { _rebalances += partitions.Count; })
            .SetPartitionsRevokedHandler((_, partitions) => { _rebalances += partitions.Count; })
            .Build();
        consumer.Subscribe(topic);
        return consumer;
    }
}

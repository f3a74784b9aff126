using Confluent.Kafka;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: librdkafka sends a transaction's offsets although its cached group coordinator has left the metadata. Method: the leader
/// is killed between two transactions.
/// </summary>
public sealed class TransactionFailoverTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Offsets_are_sent_after_the_coordinator_has_failed()
    {
        string topic = await nodes.CreateTopicAsync();
        using IConsumer<Null, string> consumer = new ConsumerBuilder<Null, string>(
            new ConsumerConfig { BootstrapServers = nodes.Bootstrap, GroupId = "g" }).SetLogHandler((_, _) => { }).Build();

        // Disposed only on success, because Dispose would wait for a blocked call.
        IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = nodes.Bootstrap, TransactionalId = "p" })
            .SetLogHandler((_, _) => { }).Build();
        IAdminClient metadata = new DependentAdminClientBuilder(producer.Handle).Build();
        async Task CommitAsync(long offset, int brokerCount)
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(topic, new() { Value = "m" });
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(metadata.GetMetadata(topic, Timeout).Brokers.Count == brokerCount), "the live brokers");

            // The call ignores its own timeout when it blocks.
            await Task.Run(
                    () => producer.SendOffsetsToTransaction([new(topic, 0, offset)], consumer.ConsumerGroupMetadata, Timeout))
                .WaitAsync(Timeout);
            producer.CommitTransaction(Timeout);
        }

        producer.InitTransactions(Timeout);
        await CommitAsync(offset: 1, brokerCount: 3);
        await nodes.Cluster.Node(await nodes.Cluster.WaitForLeaderAsync()).KillAsync();
        await CommitAsync(offset: 2, brokerCount: 2);

        Assert.Equal(2, Assert.Single(consumer.Committed([new TopicPartition(topic, 0)], Timeout)).Offset.Value);
        metadata.Dispose();
        producer.Dispose();
    }
}

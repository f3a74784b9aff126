using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>Confluent's client creates, fills and restores a compacted topic.</summary>
public sealed class CompactionTests
{
    private const string Topic = "changelog";
    private const int Keys = 10;
    private const int Count = 3_000;

    [Fact]
    public async Task A_consumer_reads_the_latest_values_across_the_gaps_and_reaches_the_end()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, log: new LogOptions { SegmentBytes = 1024 * 1024 }, hasKafkaPorts: true, profile: TestProfile.Local);
        string servers = string.Join(',', cluster.Config.Nodes.Select(node => node.KafkaAddress));

        // This client retries until the cluster version allows compaction.
        await cluster.Client.CreateTopicAsync(new() { Topic = "ready", CleanupPolicy = "compact" });
        await CreateAsync(servers);

        using (IProducer<string?, string?> producer = new ProducerBuilder<string?, string?>(
            new ProducerConfig { BootstrapServers = servers, BatchNumMessages = 7 }).Build())
        {
            await producer.ProduceAsync(Topic, new() { Key = "first", Value = "kept" });
            await Task.WhenAll(Enumerable.Range(0, Count).Select(i =>
                producer.ProduceAsync(Topic, new() { Key = $"key {i % Keys}", Value = $"{i}".PadRight(1000) })));
            await producer.ProduceAsync(Topic, new() { Key = "key 0", Value = null });
            var rejected = await Assert.ThrowsAsync<ProduceException<string?, string?>>(
                () => producer.ProduceAsync(Topic, new() { Value = "no key" }));
            Assert.Equal(ErrorCode.InvalidRecord, rejected.Error.Code);
        }

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.Client.GetTopicAsync(Topic)).MessageCount < Count / 2, "the topic is compacted");
        using IConsumer<string, string?> consumer = new ConsumerBuilder<string, string?>(new ConsumerConfig
        {
            BootstrapServers = servers, GroupId = "none", EnableAutoCommit = false, EnablePartitionEof = true,
        }).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Offset.Beginning));
        Dictionary<string, string?> table = [];
        int read = 0;
        for (; consumer.Consume(TimeSpan.FromSeconds(30)) is { IsPartitionEOF: false } result; read++)
        {
            table[result.Message.Key] = result.Message.Value?.TrimEnd();
        }

        Assert.InRange(read, Keys + 1, Count / 2);
        Assert.Equal(Count + 2, consumer.Position(new TopicPartition(Topic, 0)).Value);
        Assert.Equal(("kept", null, "2991", "2999"), (table["first"], table["key 0"], table["key 1"], table["key 9"]));
    }

    private static async Task CreateAsync(string servers)
    {
        using IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = servers }).Build();
        Dictionary<string, string> configs = new() { ["cleanup.policy"] = "compact", ["retention.ms"] = "1" };
        await admin.CreateTopicsAsync(
            [new TopicSpecification { Name = Topic, NumPartitions = 1, ReplicationFactor = -1, Configs = configs }]);
        var resource = new ConfigResource { Type = ResourceType.Topic, Name = Topic };

        // This request replaces all settings.
        await admin.AlterConfigsAsync(new()
        {
            [resource] = [new() { Name = "delete.retention.ms", Value = "60000" }, new() { Name = "retention.ms", Value = "1" }],
        });

        Dictionary<string, ConfigEntryResult> described = (await admin.DescribeConfigsAsync([resource]))[0].Entries;
        Assert.Equal(("compact", "60000"), (described["cleanup.policy"].Value, described["delete.retention.ms"].Value));
    }
}

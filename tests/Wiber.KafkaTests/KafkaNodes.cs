using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>Three nodes that Kafka clients can reach, for all tests of a class.</summary>
public class KafkaNodes : IAsyncLifetime
{
    private TestCluster? _cluster;
    private int _topics;

    public TestCluster Cluster => _cluster ?? throw new InvalidOperationException("not started");

    /// <summary>What clients are told to connect to first.</summary>
    public string Bootstrap => string.Join(',', Cluster.Config.Nodes.Select(node => node.KafkaAddress));

    protected virtual TestTiming Timing => TestTiming.Stable;

    protected virtual LimitOptions Limits => new();

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(raft: Timing.Raft, limits: Limits, hasKafkaPorts: true, profile: TestProfile.Local);

    public async ValueTask DisposeAsync() => await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);

    /// <summary>Makes a topic of its own for a test.</summary>
    public async Task<string> CreateTopicAsync(int partitions = 1)
    {
        string topic = $"topic-{Interlocked.Increment(ref _topics)}";
        using IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Bootstrap }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = partitions, ReplicationFactor = 3 }]);
        return topic;
    }

    /// <summary>Reads so many messages of a partition from its beginning.</summary>
    public List<ConsumeResult<byte[], byte[]>> ReadAll(string topic, int count, int partition = 0)
    {
        using IConsumer<byte[], byte[]> consumer = new ConsumerBuilder<byte[], byte[]>(
            new ConsumerConfig { BootstrapServers = Bootstrap, GroupId = "none", EnableAutoCommit = false }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, partition, Offset.Beginning));
        var messages = new List<ConsumeResult<byte[], byte[]>>();
        while (messages.Count < count && consumer.Consume(TimeSpan.FromSeconds(30)) is { } message)
        {
            messages.Add(message);
        }

        Assert.Equal(count, messages.Count);
        return messages;
    }
}

/// <summary>The same nodes with the default election timeout, so that a fault of a second causes an election.</summary>
public sealed class ElectingKafkaNodes : KafkaNodes
{
    protected override TestTiming Timing => TestTiming.Product;
}

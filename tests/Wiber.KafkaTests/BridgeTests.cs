using System.Text;
using Confluent.Kafka;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Kafka;

namespace Wiber.KafkaTests;

/// <summary>The bridge handles what a Kafka cluster allows and a Wiber cluster does not.</summary>
public sealed class BridgeTests(BridgeTests.Bridged kafka) : IClassFixture<BridgeTests.Bridged>
{
    private const long AfterGap = 5_000_000_000;

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("team/billing")]
    [InlineData("team%2Fbilling")]
    public async Task A_group_name_reaches_Kafka_unchanged(string group)
    {
        string topic = kafka.Produce([Text("done"), Text("next")]);
        using IConsumer<byte[], byte[]> consumer = new ConsumerBuilder<byte[], byte[]>(
            new ConsumerConfig { BootstrapServers = kafka.Brokers.Addresses, GroupId = group }).Build();
        consumer.Commit([new TopicPartitionOffset(topic, 0, 1)]);

        await using GroupConsumer member =
            await GroupConsumer.JoinAsync(kafka.Client, group, new GroupConsumerOptions { Topics = [topic] });
        using var deadline = new CancellationTokenSource(Deadline);

        Assert.Equal("next", (await member.ReceiveAsync(deadline.Token).FirstAsync()).GetText());
    }

    [Fact]
    public async Task An_empty_text_filter_is_rejected()
    {
        string topic = kafka.Produce([Text("any")]);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => kafka.Client.FetchAsync(topic, FetchStart.Earliest, filter: new MessageFilter { Text = "" }));

        Assert.Contains("text is empty", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_offline_partition_hides_no_other_and_is_named()
    {
        using WiberClient client = kafka.SparseBridge.Connect();
        using WiberClient impatient =
            kafka.SparseBridge.Connect(new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(2) });

        IReadOnlyList<TopicDescription> topics = await client.GetTopicsAsync();
        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => impatient.GetTopicAsync(SparseBroker.OfflineTopic));

        Assert.Equal(
            [(SparseBroker.OfflineTopic, true, 0), (SparseBroker.Topic, false, AfterGap + 1)],
            topics.Select(topic => (topic.Topic, topic.Partitions[0].Offline, topic.Partitions[0].EndOffset)));
        Assert.Contains(
            $"partition 0 of topic \"{SparseBroker.OfflineTopic}\" has no leader", error.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2 << 20, 1_700_000_000_000)]
    [InlineData(1, 1_700_000_000_000_000)]
    public async Task An_unusual_record_changes_no_other(int valueBytes, long timestampMs)
    {
        var unusual =
            new Message<byte[], byte[]> { Value = new byte[valueBytes], Timestamp = new(timestampMs, TimestampType.CreateTime) };
        string topic = kafka.Produce([Text("a"), Text("b"), unusual, Text("c")]);
        var forward = new List<Message>();
        var backward = new List<Message>();

        for (FetchStart start = FetchStart.Earliest; forward.Count < 4;)
        {
            FetchAnswer page = await kafka.Client.FetchAsync(topic, start);
            Assert.NotEmpty(page.Messages);
            forward.AddRange(page.Messages);
            start = FetchStart.AtCursor(page.Cursor!);
        }

        await ReadLastAsync(kafka.Client, topic, 4, backward);

        Assert.All([forward, backward], messages =>
        {
            Assert.Equal([0, 1, 2, 3], messages.Select(each => each.Offset));
            Assert.Equal(valueBytes, messages[2].GetBytes().Length);
            Assert.Equal(
                ["k=a", "k=b", "k=c"], messages.Where(each => each.Offset != 2).Select(each => $"{each.Key}={each.GetText()}"));
        });
    }

    [Fact]
    public async Task The_last_messages_are_found_across_a_gap_in_few_requests()
    {
        using WiberClient client = kafka.SparseBridge.Connect();
        var last = new List<Message>();

        await ReadLastAsync(client, SparseBroker.Topic, 3, last);
        FetchAnswer forward = await client.FetchAsync(SparseBroker.Topic, FetchStart.At(2_999), limit: 2);

        Assert.Equal([2_998, 2_999, AfterGap], last.Select(each => each.Offset));
        Assert.Equal([2_999, AfterGap], forward.Messages.Select(each => each.Offset));
    }

    [Fact]
    public async Task The_brokers_are_those_of_the_cluster()
    {
        using WiberClient client = kafka.SparseBridge.Connect();

        ClusterNodeStatus broker = Assert.Single((await client.GetKafkaBrokersAsync()).Nodes);

        Assert.Equal(("1", $"kafka://{kafka.Sparse.Address}"), (broker.Id, broker.Url));
    }

    [Theory]
    [InlineData(3, null)]
    [InlineData(null, "dead")]
    public async Task Retry_options_that_Kafka_lacks_are_rejected_before_joining(int? attempts, string? deadLetterTopic)
    {
        var options =
            new GroupConsumerOptions { Topics = ["t"], Retry = new() { Attempts = attempts, DeadLetterTopic = deadLetterTopic } };

        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => GroupConsumer.JoinAsync(kafka.Client, "g", options));

        Assert.Equal(WiberErrorCodes.NeedsWiber, error.Code);
    }

    private static Message<byte[], byte[]> Text(string text) => new()
    {
        Key = "k"u8.ToArray(), Value = Encoding.UTF8.GetBytes(text),
        Headers = [new Header("content-type", "text/plain"u8.ToArray())],
    };

    /// <summary>Pages backward. A search that is linear in the offsets would need thousands of requests.</summary>
    private static async Task ReadLastAsync(WiberClient client, string topic, int count, List<Message> messages)
    {
        string? before = null;
        for (int requests = 0; messages.Count < count; requests++)
        {
            Assert.InRange(requests, 0, 50);
            FetchAnswer page = await client.FetchAsync(topic, FetchStart.Last(count - messages.Count, before));
            messages.InsertRange(0, page.Messages);
            before = page.Before;
        }
    }

    /// <summary>A mock cluster and a <see cref="SparseBroker"/>, each with a bridge.</summary>
    public sealed class Bridged : IAsyncLifetime
    {
        private int _topics;

        internal MockBrokers Brokers { get; } = new(count: 1);

        private KafkaBridge Bridge { get; set; } = null!;

        internal SparseBroker Sparse { get; } = new([.. Enumerable.Range(0, 3_000).Select(offset => (long)offset), AfterGap]);

        internal KafkaBridge SparseBridge { get; private set; } = null!;

        internal WiberClient Client { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Bridge = await KafkaBridge.StartAsync(new KafkaPlace(Brokers.Addresses));
            Client = Bridge.Connect();
            SparseBridge = await KafkaBridge.StartAsync(new KafkaPlace(Sparse.Address));
        }

        public ValueTask DisposeAsync()
        {
            Client.Dispose();
            Bridge.Dispose();
            SparseBridge.Dispose();
            Brokers.Dispose();
            Sparse.Dispose();
            return ValueTask.CompletedTask;
        }

        /// <summary>Creates a topic of one partition with these records.</summary>
        internal string Produce(Message<byte[], byte[]>[] records)
        {
            string topic = $"topic-{++_topics}";
            Brokers.CreateTopic(topic, partitions: 1);
            using IProducer<byte[], byte[]> producer = new ProducerBuilder<byte[], byte[]>(
                new ProducerConfig { BootstrapServers = Brokers.Addresses, MessageMaxBytes = 4 << 20 }).Build();
            Array.ForEach(records, record => producer.Produce(topic, record));
            Assert.Equal(0, producer.Flush(Deadline));
            return topic;
        }
    }
}

using Confluent.Kafka;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Lifecycle;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Compares what a Kafka consumer costs a node for 1 and for 100 partitions. Both topics hold the same batches, which are written to
/// the partitions in turns. They are read from the log, and again from the archive.
/// </summary>
internal static class PartitionReadsTrial
{
    private const int Messages = 400_000;
    private const int PayloadBytes = 256;
    private const int ManyPartitions = 100;
    private const int Rounds = 5;
    private const double CpuRatioMax = 2;
    private const double ReadRatioMax = 4;

    private static readonly TimeSpan ConsumeTimeout = TimeSpan.FromSeconds(30);

    public static async Task<int> RunAsync(int batchMessages)
    {
        // One large segment keeps the messages in the log until the reclaim.
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, log: new() { SegmentBytes = 1 << 30 }, hasKafkaPorts: true, profile: TestProfile.Local);
        NodeProcess node = cluster.Node(cluster.NodeIds.Single());
        int messages = Messages / (batchMessages * ManyPartitions) * batchMessages * ManyPartitions;
        await FillAsync(cluster, 1, messages, batchMessages);
        await FillAsync(cluster, ManyPartitions, messages, batchMessages);

        bool hasLogPassed = Compare("log", node, messages);
        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromMinutes(10));
        return Compare("archive", node, messages) && hasLogPassed ? 0 : 1;
    }

    private static string TopicOf(int partitions) => $"partitions-{partitions}";

    private static async Task FillAsync(TestCluster cluster, int partitions, int messages, int batchMessages)
    {
        string topic = TopicOf(partitions);
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = partitions });
        OutgoingMessage[] CreateBatch() =>
            [.. Enumerable.Range(0, batchMessages).Select(_ => OutgoingMessage.Text(RandomData.CreateText(PayloadBytes)))];

        for (int sent = 0; sent < messages; sent += batchMessages * ManyPartitions)
        {
            await Task.WhenAll(Enumerable.Range(0, ManyPartitions)
                .Select(batch => cluster.Client.PublishBatchAsync(topic, batch % partitions, CreateBatch())));
        }
    }

    private static bool Compare(string tier, NodeProcess node, int messages)
    {
        (Cost One, Cost Many)[] rounds =
            [.. Enumerable.Range(0, Rounds).Select(_ => (Consume(node, 1, messages), Consume(node, ManyPartitions, messages)))];
        double one = rounds.Average(round => round.One.CpuTime.TotalMilliseconds);
        double many = rounds.Average(round => round.Many.CpuTime.TotalMilliseconds);
        double readRatio = rounds.Average(round => round.Many.ReadBytes) / ((double)messages * PayloadBytes);
        Console.WriteLine(
            $"{tier}: {one:N0} ms of CPU for 1 partition, {many:N0} ms for {ManyPartitions} ({many / one:F2} times); "
            + $"{readRatio:F2} bytes read per byte delivered");
        return many / one <= CpuRatioMax && readRatio <= ReadRatioMax;
    }

    private static Cost Consume(NodeProcess node, int partitions, int messages)
    {
        var before = new Cost(NodeUsage.CpuTime(node), NodeUsage.ReadBytes(node));
        using IConsumer<Ignore, Ignore> consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig
        {
            BootstrapServers = $"{node.Node.KafkaAddress}",
            GroupId = "none",
            EnableAutoCommit = false,
            FetchQueueBackoffMs = 10,
        }).Build();
        consumer.Assign(
            Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(TopicOf(partitions), partition, Offset.Beginning)));
        for (int read = 0; read < messages; read++)
        {
            _ = consumer.Consume(ConsumeTimeout) ?? throw new TimeoutException($"only {read} of {messages} messages arrived");
        }

        return new Cost(NodeUsage.CpuTime(node) - before.CpuTime, NodeUsage.ReadBytes(node) - before.ReadBytes);
    }

    private readonly record struct Cost(TimeSpan CpuTime, long ReadBytes);
}

using System.Text;
using Confluent.Kafka;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Replaces the nodes of another build one by one under a steady load, each with every build leading in between: no message may be
/// lost, doubled or moved, whichever builds talk to each other. Cluster.toml gets ports for Kafka clients with the first new node, and
/// they must serve when the last one is replaced. The first new node starts with an empty folder, so it needs a snapshot from a leader
/// of the old build. After the upgrade, the nodes must archive the old build's log.
/// </summary>
internal static class UpgradeTrial
{
    private const double MessagesPerSecond = 500;
    private const int KafkaMessages = 2_000;

    private static readonly LogOptions SmallSegments = new() { SegmentBytes = 1 << 20 };
    private static readonly TimeSpan KafkaPatience = TimeSpan.FromSeconds(60);

    /// <param name="before">The program that all nodes run at first.</param>
    /// <param name="after">The one that they run in the end.</param>
    public static async Task<int> RunAsync(string before, string after)
    {
        Use(before);
        await using TestCluster cluster = await TestCluster.StartAsync(log: SmallSegments, profile: TestProfile.Local);
        await TrimLogAsync(cluster);
        await using PublishLoad load = PublishLoad.Start(cluster, "upgrade", publishers: 8, MessagesPerSecond);
        string bootstrap = "";
        foreach (string id in cluster.NodeIds.ToArray())
        {
            await load.WaitForMoreAsync((int)MessagesPerSecond);
            await cluster.Node(id).StopAsync();
            Use(after);
            if (bootstrap.Length == 0)
            {
                // Nodes of the older build may know no such setting; those that run have read the file.
                bootstrap = AddKafkaPorts(cluster.Config);
                await RejoinBySnapshotAsync(cluster, id);
            }
            else
            {
                await cluster.Node(id).StartAsync();
            }

            await cluster.WaitForCatchUpAsync();
            foreach (string leader in cluster.NodeIds)
            {
                await MoveLeaderAsync(cluster, leader);
                await load.WaitForMoreAsync((int)MessagesPerSecond / 5);
            }

            string versions = string.Join(", ", (await cluster.GetStatusesAsync()).Select(node => $"{node.Node} {node.Version}"));
            Console.WriteLine($"replaced {id}: {versions}; {load.AcknowledgedCount} acknowledged");
        }

        List<string> failures = await ProduceAsync(cluster, bootstrap);
        IReadOnlyList<NodeReclaim> reclaims = await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromMinutes(1));
        failures.AddRange(reclaims.Where(node => node.Outcome != NodeReclaim.Reclaimed).Select(node => $"{node.Node}: {node.Problem}"));
        await load.WaitForMoreAsync((int)MessagesPerSecond);
        await load.StopAsync();
        failures.AddRange(Compare(await cluster.ReadAllAsync("n1", load.Topic), bootstrap, load.Topic));
        return await TrialReport.EndAsync(cluster, load, failures);
    }

    private static void Use(string program) =>
        Environment.SetEnvironmentVariable(NodeExecutable.PathVariable, Path.GetFullPath(program));

    private static async Task TrimLogAsync(TestCluster cluster)
    {
        const string topic = "expired";
        await cluster.Client.CreateTopicAsync(new NewTopic { Topic = topic });
        OutgoingMessage[] batch = RandomData.CreateMegabyte();
        for (int megabyte = 0; megabyte < 5; megabyte++)
        {
            await cluster.Client.PublishBatchAsync(topic, 0, batch);
        }

        await cluster.Client.DeleteTopicAsync(topic);
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(cluster.NodeIds.All(id => Directory.GetFiles(LogFolderOf(id), "*.log").Length <= 2)), "the log to be trimmed");

        string LogFolderOf(string id) => Path.Combine(cluster.Address(id).DataDirectory, "log");
    }

    private static async Task RejoinBySnapshotAsync(TestCluster cluster, string id)
    {
        await cluster.WipeAsync(id);
        await cluster.Node(id).StartAsync();
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(cluster.LogLines(id, "SNAPSHOT -> installed the snapshot").Any()), $"{id} to install a snapshot");
        await cluster.WaitForRoleAsync(id, "voter");
    }

    private static async Task MoveLeaderAsync(TestCluster cluster, string id)
    {
        if (await cluster.WaitForLeaderAsync() != id)
        {
            await cluster.Client.MoveLeaderAsync(id);
        }
    }

    private static string AddKafkaPorts(ClusterConfig config)
    {
        int[] ports = FreePorts.Pick(config.Nodes.Count);
        NodeConfig[] nodes = [.. config.Nodes.Zip(ports, (node, port) => node with { KafkaPort = port })];
        var changed = new ClusterConfig(config.Name, config.FilePath, config.DataDirectory, config.Raft, nodes) { Log = config.Log };
        ClusterConfigWriter.Save(changed, overwrite: true);
        return string.Join(',', nodes.Select(node => node.KafkaAddress));
    }

    /// <summary>Has a Kafka client write while leadership moves on.</summary>
    private static async Task<List<string>> ProduceAsync(TestCluster cluster, string bootstrap)
    {
        const string topic = "kafka";
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true }).Build();
        var stored = new string?[KafkaMessages];
        for (int number = 0; number < KafkaMessages; number++)
        {
            string text = $"{number}";
            producer.Produce(topic, new Message<Null, string> { Value = text }, report =>
            {
                if (!report.Error.IsError)
                {
                    stored[report.Offset.Value] = text;
                }
            });
            if (number == KafkaMessages / 2)
            {
                await cluster.Client.MoveLeaderAsync();
            }
        }

        producer.Flush(KafkaPatience);
        int right = stored.Index().Count(each => each.Item == $"{each.Index}");
        Console.WriteLine($"a Kafka client wrote {right} of {KafkaMessages} messages in their order");
        return right == KafkaMessages ? [] : [$"a Kafka client wrote {KafkaMessages} messages, and {right} are where they belong"];
    }

    /// <summary>Compares what a Kafka client reads of a topic with what Wiber's own client reads.</summary>
    private static IEnumerable<string> Compare(IReadOnlyList<Message> messages, string bootstrap, string topic)
    {
        using IConsumer<Ignore, byte[]> consumer = new ConsumerBuilder<Ignore, byte[]>(
            new ConsumerConfig { BootstrapServers = bootstrap, GroupId = "none" }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        foreach (Message message in messages)
        {
            ConsumeResult<Ignore, byte[]>? read = consumer.Consume(KafkaPatience);
            if (read?.Offset != message.Offset || Encoding.UTF8.GetString(read.Message.Value) != message.GetText())
            {
                yield return $"a Kafka client reads offset {read?.Offset} where Wiber's reads {message.Offset}";
                yield break;
            }
        }

        Console.WriteLine($"a Kafka client read the same {messages.Count} messages as Wiber's");
    }
}

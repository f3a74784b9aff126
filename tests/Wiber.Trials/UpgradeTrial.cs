using System.Text;
using Confluent.Kafka;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Replaces the nodes of another build one by one under a steady load, each with every build leading in between: no message may be
/// lost, doubled or moved, whichever builds talk to each other. Cluster.toml gets ports for Kafka clients with the first new node, and
/// they must serve when the last one is replaced.
/// </summary>
internal static class UpgradeTrial
{
    private const double MessagesPerSecond = 500;
    private const int KafkaMessages = 2_000;

    private static readonly TimeSpan KafkaPatience = TimeSpan.FromSeconds(60);

    /// <param name="before">The program that all nodes run at first.</param>
    /// <param name="after">The one that they run in the end.</param>
    public static async Task<int> RunAsync(string before, string after)
    {
        Use(before);
        await using TestCluster cluster = await TestCluster.StartAsync(profile: TestProfile.Local);
        await using PublishLoad load = PublishLoad.Start(cluster, "upgrade", publishers: 8, MessagesPerSecond);
        string bootstrap = "";
        foreach (string id in cluster.NodeIds.ToArray())
        {
            await load.WaitForMoreAsync((int)MessagesPerSecond);
            await cluster.Node(id).StopAsync();
            Use(after);

            // Nodes of the older build may know no such setting; those that run have read the file.
            bootstrap = bootstrap.Length > 0 ? bootstrap : AddKafkaPorts(cluster.Config);
            await cluster.Node(id).StartAsync();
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
        await load.StopAsync();
        failures.AddRange(Compare(await cluster.ReadAllAsync("n1", load.Topic), bootstrap, load.Topic));
        return await TrialReport.EndAsync(cluster, load, failures);
    }

    private static void Use(string program) =>
        Environment.SetEnvironmentVariable(NodeExecutable.PathVariable, Path.GetFullPath(program));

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
        var changed = new ClusterConfig(config.Name, config.FilePath, config.DataDirectory, config.Raft, nodes);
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

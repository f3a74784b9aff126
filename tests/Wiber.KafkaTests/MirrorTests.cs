using System.Text;
using Confluent.Kafka;
using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Kafka;
using Wiber.Client.Mirroring;
using Wiber.Client.Security;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>
/// Goal: a cluster of Wiber and a Kafka cluster can take each other's place: messages go over whole, whatever is killed meanwhile, and groups
/// go on where they are.
/// Method: the Kafka port of three nodes stands for a Kafka cluster, and librdkafka's mock cluster where that can serve.
/// </summary>
public sealed class MirrorTests(KafkaNodes nodes) : IClassFixture<KafkaNodes>
{
    private const int Count = 30_000;

    [Fact]
    public async Task A_mirror_that_is_killed_goes_on_without_losing_or_doubling()
    {
        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        const string Topic = "killed-mirror";
        await PublishAsync(other.Client, Topic, partitions: 2);
        (string from, string to) = (other.Config.FilePath, MirrorRun.KafkaOf(nodes.Cluster.Config));
        for (int part = 1; part <= 3; part++)
        {
            using MirrorRun killed = MirrorRun.Start(from, to, "--topic", Topic, "--no-check");
            int wanted = part * Count / 4;
            await TestCluster.WaitUntilAsync(async () => killed.HasEnded || await CountAsync(Topic) >= wanted, "a part to be copied");
            await killed.KillAsync();
        }

        using MirrorRun last = MirrorRun.Start(from, to, "--topic", Topic);
        (int exitCode, string output, string errors) = await last.WaitAsync();

        Assert.True(exitCode == 0, output + errors);
        for (int partition = 0; partition < 2; partition++)
        {
            List<ConsumeResult<byte[], byte[]>> read = nodes.ReadAll(Topic, Count / 2, partition);
            Assert.All(read.Index(), each => Assert.Equal($"{each.Index}", Encoding.UTF8.GetString(each.Item.Message.Value)));
        }

        Assert.Equal(Count, await CountAsync(Topic));
    }

    [Fact]
    public async Task Any_message_of_Kafka_comes_over_as_it_is()
    {
        string topic = await nodes.CreateTopicAsync();
        using (IProducer<byte[]?, byte[]?> producer = new ProducerBuilder<byte[]?, byte[]?>(
            new ProducerConfig { BootstrapServers = nodes.Bootstrap }).Build())
        {
            foreach ((byte[]? key, byte[]? value) in ((byte[]?, byte[]?)[])[(null, [1, 0xff]), ([0xfe], null), ([], []), ("k"u8.ToArray(), "{ \"a\":\n 1 }"u8.ToArray())])
            {
                await producer.ProduceAsync(topic, new Message<byte[]?, byte[]?>
                {
                    Key = key,
                    Value = value,
                    Headers = [new Header("h", [0x80]), new Header("h", null), new Header("content-type", "application/json"u8.ToArray()), new Header("wiber-id", "same"u8.ToArray())],
                    Timestamp = new Timestamp(1_700_000_000_000, TimestampType.CreateTime),
                });
            }
        }

        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(nodes.Bootstrap));
        using WiberClient client = kafka.Connect();
        ClusterMirror mirror = await MirrorClusters.OpenAsync(new MirrorSide(client, true), new MirrorSide(other.Client, false), [topic]);
        await mirror.CopyAsync();
        MirrorCheck check = Assert.Single(await mirror.CheckAsync());

        Assert.Equal((4, true), (check.Count, check.IsRight));
        FetchAnswer copies = await other.Client.FetchAsync(topic, FetchStart.Earliest);
        Assert.Equal([true, false, false, false], copies.Messages.Select(each => each.Key is null && each.KeyBytes is null));
        Assert.Equal([false, true, false, false], copies.Messages.Select(each => each.IsPayloadNull));
        Assert.All(copies.Messages, each => Assert.Equal(
            ["h", "h", "wiber-id", "wiber-mirror-path", "wiber-mirror-offset"], each.GetHeaders().Select(header => header.Name)));
        Assert.All(copies.Messages, each => Assert.Equal(1_700_000_000_000, each.ClientTimestamp!.Value.ToUnixTimeMilliseconds()));
    }

    [Fact]
    public async Task Groups_go_on_at_the_other_cluster_where_they_are()
    {
        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        const string Topic = "groups-mirrored";
        await PublishAsync(other.Client, Topic, partitions: 1);

        // The target counts otherwise than the source: a message is removed there, and the target once had another.
        await other.Client.DeleteMessageAsync(Topic, 0, 5);
        await nodes.Cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 1 });
        await nodes.Cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("before"));
        await nodes.Cluster.Client.DeleteMessageAsync(Topic, 0, 0);
        foreach ((string group, long offset) in ((string, long)[])[("early", 3), ("late", 20_000), ("done", Count)])
        {
            await other.Client.CommitAsync(
                group, new GroupCommit { Offsets = [new CommitOffset { Topic = Topic, Partition = 0, Offset = offset }] });
        }

        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(nodes.Bootstrap));
        using WiberClient client = kafka.Connect();
        ClusterMirror mirror = await MirrorClusters.OpenAsync(new MirrorSide(other.Client, false), new MirrorSide(client, true), [Topic]);
        await mirror.CopyAsync();

        Assert.Equal(["done", "early", "late"], (await mirror.CopyGroupsAsync()).Order(StringComparer.Ordinal));
        Assert.Equal(4, await FindAsync("early"));
        Assert.Equal(20_000, await FindAsync("late"));
        Assert.Equal(Count, await FindAsync("done"));

        async Task<long?> FindAsync(string group) => (await nodes.Cluster.Client.GetGroupAsync(group)).Partitions.Single().Offset;
    }

    [Fact]
    public async Task A_message_that_is_refused_ends_the_mirror_and_nothing_behind_it_is_copied()
    {
        const int Refused = 300;
        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        const string Topic = "refused-mirrored";
        await other.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 2 });
        await other.Client.PublishBatchAsync(Topic, 1, [.. Enumerable.Range(0, 2 * Refused).Select(
            i => new OutgoingMessage { Payload = new byte[i == Refused ? 200_000 : 10] })]);
        await nodes.Cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 2, MessageBytesMax = 100_000 });
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(nodes.Bootstrap));
        using WiberClient client = kafka.Connect();
        ClusterMirror mirror = await MirrorClusters.OpenAsync(new MirrorSide(other.Client, false), new MirrorSide(client, true), [Topic]);

        // The other partition has nothing to copy, and would be followed for ever.
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => mirror.FollowAsync().WaitAsync(TimeSpan.FromMinutes(1)));

        Assert.Equal("too_large", error.Code);
        Assert.Contains($"{Topic}[1] from offset {Refused}:", error.Detail, StringComparison.Ordinal);
        Assert.Equal(Refused, await CountAsync(Topic));
    }

    [Fact]
    public async Task What_others_publish_at_the_target_meanwhile_does_no_harm()
    {
        await using TestCluster other = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        const string Topic = "shared-target";
        await PublishAsync(other.Client, Topic, partitions: 1);
        await nodes.Cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 1 });
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(nodes.Bootstrap));
        using WiberClient client = kafka.Connect();
        ClusterMirror mirror = await MirrorClusters.OpenAsync(new MirrorSide(other.Client, false), new MirrorSide(client, true), [Topic]);

        Task copying = mirror.CopyAsync();
        while (!copying.IsCompleted)
        {
            await nodes.Cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("another's"));
        }

        await copying;
        MirrorCheck check = Assert.Single(await mirror.CheckAsync());
        Assert.Equal((Count, true), (check.Count, check.IsRight));
    }

    [Fact]
    public async Task A_reader_finds_what_was_just_published_wherever_it_reads()
    {
        const int Messages = 30;
        const string Topic = "jumps";
        await nodes.Cluster.Client.CreateTopicAsync(new NewTopic { Topic = Topic, Partitions = 1 });
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(nodes.Bootstrap));
        using WiberClient client = kafka.Connect();
        for (int i = 0; i < Messages; i++)
        {
            await client.PublishAsync(Topic, OutgoingMessage.Text($"{i}"));
            foreach (int offset in (int[])[i, i / 2, i])
            {
                FetchAnswer answer = await client.FetchAsync(Topic, FetchStart.At(offset), limit: 1, partition: 0);
                Assert.Equal($"{offset}", Assert.Single(answer.Messages).GetText());
            }
        }

        Assert.Empty((await client.FetchAsync(Topic, FetchStart.At(Messages + 1), partition: 0)).Messages);

        // A consumer of Kafka has some ten threads.
        Assert.All(MirrorRun.FindBridges(Environment.ProcessId), bridge => Assert.InRange(bridge.Threads.Count, 1, 200));
    }

    [Fact]
    public async Task A_wrong_password_and_silent_brokers_are_told()
    {
        var security = TestSecurity.OfNetwork();
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, security: security, hasKafkaPorts: true, profile: TestProfile.Local);
        KafkaPlace With(string password) => new(cluster.Config.Nodes[0].KafkaAddress!.ToString())
        {
            Settings = new Dictionary<string, string>
            {
                ["security.protocol"] = "sasl_ssl",
                ["sasl.mechanism"] = "PLAIN",
                ["sasl.username"] = "anybody",
                ["sasl.password"] = password,
                ["ssl.ca.location"] = cluster.Config.Tls!.Authority,
            },
        };

        using (KafkaBridge right = await KafkaBridge.StartAsync(With(security.Tokens[ApiRole.Admin])))
        using (WiberClient client = right.Connect())
        {
            Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("x"))).Offset);
        }

        Assert.Equal("kafka_login", (await RefusalOfAsync(With("wrong"))).Code);
        Assert.Equal("kafka_login", (await RefusalOfAsync(With("wrong"), client => client.PublishAsync("t", OutgoingMessage.Text("x")))).Code);
        WiberApiException silent = await RefusalOfAsync(new KafkaPlace("127.0.0.1:1"));
        Assert.Equal("kafka_unreachable", silent.Code);
        Assert.Contains("127.0.0.1:1", silent.Detail, StringComparison.Ordinal);
        WiberApiException setting = await Assert.ThrowsAsync<WiberApiException>(() => KafkaBridge.StartAsync(
            new KafkaPlace("127.0.0.1:1") { Settings = new Dictionary<string, string> { ["sasl.jaas.config"] = "x" } }));
        Assert.Contains("JAAS", setting.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mock_cluster_of_librdkafka_takes_and_gives_messages()
    {
        const int Messages = 1_000;
        using IAdminClient mock = new AdminClientBuilder(new Dictionary<string, string>
        {
            ["bootstrap.servers"] = "ignored", ["test.mock.num.brokers"] = "3",
        }).SetLogHandler((_, _) => { }).Build();
        string brokers = string.Join(',', mock.GetMetadata(TimeSpan.FromSeconds(10)).Brokers.Select(each => $"{each.Host}:{each.Port}"));
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(brokers));
        using WiberClient client = kafka.Connect();

        await client.PublishAsync("mocked", [.. Enumerable.Range(0, Messages).Select(i => OutgoingMessage.Text($"{i}") with { Key = "k" })]);
        var read = new List<string>();
        await foreach (Message message in client.ReceiveAsync("mocked", FetchStart.Earliest))
        {
            read.Add(message.GetText());
            if (read.Count == Messages)
            {
                break;
            }
        }

        Assert.Equal(Enumerable.Range(0, Messages).Select(i => $"{i}"), read);
    }

    [Fact]
    public async Task Partitions_of_a_lost_broker_are_found_again_at_the_next_one()
    {
        const string Topic = "led";
        using var brokers = new MockBrokers(count: 3);
        brokers.CreateTopic(Topic, partitions: 2);
        brokers.SetLeader(Topic, 0, broker: 1);
        brokers.SetLeader(Topic, 1, broker: 3);
        using KafkaBridge kafka = await KafkaBridge.StartAsync(new KafkaPlace(brokers.Addresses));

        // A bridge's first read can take longer than the short timeout below.
        using WiberClient patient = kafka.Connect(new WiberClientOptions());
        await patient.FetchAsync(Topic, FetchStart.Latest);

        // The attempt timeout must not apply to reads through the bridge.
        var reports = new List<string>();
        using WiberClient client = kafka.Connect(new WiberClientOptions
        {
            CallTimeout = TimeSpan.FromSeconds(5),
            AttemptTimeout = TimeSpan.FromMilliseconds(1),
            Report = reports.Add,
        });
        Assert.Empty((await FindEndAsync()).Messages);

        brokers.Lose(3);
        WiberApiException lost = await Assert.ThrowsAsync<WiberApiException>(FindEndAsync);
        brokers.SetLeader(Topic, 1, broker: 2);

        Assert.Equal("kafka_unreachable", lost.Code);
        Assert.Empty((await FindEndAsync()).Messages);
        Assert.DoesNotContain(reports, report => report.Contains("did not respond in time", StringComparison.Ordinal));

        Task<FetchAnswer> FindEndAsync() => client.FetchAsync(Topic, FetchStart.Latest);
    }

    private static async Task<WiberApiException> RefusalOfAsync(KafkaPlace place, Func<WiberClient, Task>? call = null)
    {
        using KafkaBridge kafka = await KafkaBridge.StartAsync(place);
        using WiberClient client = kafka.Connect(new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(5) });
        return await Assert.ThrowsAsync<WiberApiException>(() => (call ?? (each => each.GetTopicsAsync()))(client));
    }

    private static async Task PublishAsync(WiberClient client, string topic, int partitions)
    {
        await client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = partitions });
        for (int partition = 0; partition < partitions; partition++)
        {
            foreach (int[] part in Enumerable.Range(0, Count / partitions).Chunk(5_000))
            {
                await client.PublishBatchAsync(topic, partition, [.. part.Select(i => OutgoingMessage.Text($"{i}"))]);
            }
        }
    }

    private async Task<long> CountAsync(string topic)
    {
        try
        {
            return (await nodes.Cluster.Client.GetTopicAsync(topic)).MessageCount;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return 0;
        }
    }
}

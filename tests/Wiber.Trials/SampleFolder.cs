using System.IO.Compression;
using System.Text;
using Confluent.Kafka;
using Wiber.Admin;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Makes what is kept of this build for the builds to come: a node's folder and a backup that hold the sample data.
/// </summary>
internal static class SampleFolder
{
    public static IReadOnlyList<string> OfTheProcess { get; } = ["node.lock", "node.pid", "owner", "logs", "spare", "spare-archive"];

    public static async Task<int> MakeAsync(string folder)
    {
        Directory.CreateDirectory(folder);
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, log: new LogOptions { SegmentBytes = LogOptions.SegmentBytesMin }, hasKafkaPorts: true);
        await SampleData.FillAsync(cluster.Client);
        await WorkerSampleData.FillAsync(cluster.Client);
        await TeamSampleData.FillAsync(cluster.Client);
        await JobSampleData.FillAsync(cluster);
        await LockSampleData.FillAsync(cluster.Client);
        await OutputSampleData.FillAsync(cluster.Client);
        await QueueSampleData.FillAsync(cluster.Client);
        await JobStateSampleData.FillAsync(cluster.Client);
        await RunSampleData.FillAsync(cluster.Client);
        WriteTransactions(cluster, "archived");
        await cluster.Client.CreateTopicAsync(new() { Topic = ConditionSampleData.Topic, CleanupPolicy = "compact" });
        await ConditionSampleData.PublishAsync(cluster.Client, offset: 0);

        // The messages so far move into the archive, and those of Kafka stay in the log.
        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromMinutes(1));
        await FillByKafkaAsync(cluster);
        WriteTransactions(cluster, "logged");
        await ConditionSampleData.PublishAsync(cluster.Client, offset: 1);
        string backup = Path.Combine(Directory.CreateTempSubdirectory("wiber-sample-").FullName, "sample.wiberbackup");
        await cluster.Client.BackupAsync(new BackupFile(backup));
        await cluster.Node("n1").StopAsync();

        string data = cluster.Address("n1").DataDirectory;
        using (ZipArchive archive = ZipFile.Open(Path.Combine(folder, "folder.zip"), ZipArchiveMode.Create))
        {
            foreach (string file in Directory.GetFiles(data, "*", SearchOption.AllDirectories).Order())
            {
                string name = Path.GetRelativePath(data, file).Replace('\\', '/');
                if (!OfTheProcess.Contains(name.Split('/')[0]))
                {
                    archive.CreateEntryFromFile(file, name, CompressionLevel.SmallestSize);
                }
            }
        }

        using (ZipArchive archive = ZipFile.Open(Path.Combine(folder, "backup.zip"), ZipArchiveMode.Create))
        {
            archive.CreateEntryFromFile(backup, "sample.wiberbackup", CompressionLevel.SmallestSize);
        }

        Directory.Delete(Path.GetDirectoryName(backup)!, recursive: true);
        return 0;
    }

    private static ClientConfig KafkaLogin(TestCluster cluster) => new()
    {
        BootstrapServers = $"{cluster.Address("n1").KafkaAddress}",
        SecurityProtocol = SecurityProtocol.SaslSsl,
        SslCaLocation = cluster.Config.Tls!.Authority,
        SaslMechanism = SaslMechanism.Plain,
        SaslUsername = "admin",
        SaslPassword = cluster.AdminToken,
    };

    /// <summary>Aborts one transaction, and commits one with <paramref name="text"/>.</summary>
    private static void WriteTransactions(TestCluster cluster, string text)
    {
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(
            new ProducerConfig(KafkaLogin(cluster)) { TransactionalId = "teller" }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        producer.Produce(TeamSampleData.Ledger, new Message<Null, string> { Value = "aborted" });
        producer.Flush();
        producer.AbortTransaction();
        producer.BeginTransaction();
        producer.Produce(TeamSampleData.Ledger, new Message<Null, string> { Value = text });
        producer.CommitTransaction();
    }

    /// <summary>Puts in what only Kafka clients do: an idempotent producer, a group of theirs, and fields that are no text.</summary>
    private static async Task FillByKafkaAsync(TestCluster cluster)
    {
        using IProducer<byte[], byte[]?> producer = new ProducerBuilder<byte[], byte[]?>(
            new ProducerConfig(KafkaLogin(cluster)) { EnableIdempotence = true }).Build();
        for (int number = 0; number < SampleData.KafkaCount; number++)
        {
            await producer.ProduceAsync(SampleData.KafkaTopic, new Message<byte[], byte[]?>
            {
                Key = [0xff, (byte)number],
                Value = number == 0 ? null : Encoding.UTF8.GetBytes($"kafka {number}"),
                Headers = [new Header("twice", "one"u8.ToArray()), new Header("twice", null)],
            });
        }

        using IConsumer<byte[], byte[]> consumer = new ConsumerBuilder<byte[], byte[]>(
            new ConsumerConfig(KafkaLogin(cluster))
            {
                GroupId = SampleData.KafkaGroup,
                AutoOffsetReset = AutoOffsetReset.Earliest,
                EnableAutoCommit = false,
            }).Build();
        consumer.Subscribe(SampleData.KafkaTopic);
        consumer.Commit(consumer.Consume());
    }
}

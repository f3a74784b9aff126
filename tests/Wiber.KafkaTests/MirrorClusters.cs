using Wiber.Admin.Mirroring;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Kafka;
using Wiber.Testing;

namespace Wiber.KafkaTests;

/// <summary>Two single-node clusters with the same name, each reachable over HTTP and through its Kafka port.</summary>
public sealed class MirrorClusters : IAsyncLifetime
{
    private readonly List<IDisposable> _disposables = [];
    private TestCluster[] _clusters = [];
    private MirrorSide[] _kafka = [];
    private int _topics;

    public TestCluster ClusterA => _clusters[0];

    public TestCluster ClusterB => _clusters[1];

    public WiberClient A => ClusterA.Client;

    public WiberClient B => ClusterB.Client;

    public string BrokerA => _clusters[0].Config.Nodes[0].KafkaAddress!.ToString();

    public static Task SendAsync(WiberClient client, string topic, params string[] texts) =>
        client.PublishAsync(topic, [.. texts.Select(OutgoingMessage.Text)], partition: 0);

    public static async Task<IReadOnlyList<Message>> ReadAsync(
        WiberClient client, string topic, long from = 0, int partition = 0) =>
        (await client.FetchAsync(topic, FetchStart.At(from), 10_000, partition: partition)).Messages;

    /// <summary>Returns the payloads of a partition, separated by spaces.</summary>
    public static async Task<string> TextsAsync(WiberClient client, string topic, long from = 0, int partition = 0) =>
        string.Join(' ', (await ReadAsync(client, topic, from, partition)).Select(each => each.GetText()));

    /// <summary>Sends a message in a transaction, and leaves the transaction open.</summary>
    public static async Task<Confluent.Kafka.IProducer<string, string>> BeginTransactionAsync(
        TestCluster cluster, string topic, string text)
    {
        Confluent.Kafka.IProducer<string, string> producer = new Confluent.Kafka.ProducerBuilder<string, string>(
            [new("bootstrap.servers", cluster.Config.Nodes[0].KafkaAddress!.ToString()), new("transactional.id", topic)]).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(1));
        producer.BeginTransaction();
        await producer.ProduceAsync(topic, new() { Value = text });
        return producer;
    }

    internal static Task<ClusterMirror> OpenAsync(
        MirrorSide source, MirrorSide target, IReadOnlyList<string> topics, Action<string>? report = null) =>
        ClusterMirror.OpenAsync(source, target, new MirrorOptions { Topics = topics, Report = report });

    /// <summary>Opens a mirror and copies once.</summary>
    internal static async Task<ClusterMirror> CopyAsync(MirrorSide source, MirrorSide target, params string[] topics)
    {
        ClusterMirror mirror = await OpenAsync(source, target, topics);
        await mirror.CopyAsync();
        return mirror;
    }

    internal MirrorSide SideA(bool isKafka = false) => isKafka ? _kafka[0] : new MirrorSide(A, false);

    internal MirrorSide SideB(bool isKafka = false) => isKafka ? _kafka[1] : new MirrorSide(B, false);

    /// <summary>Creates a topic with a new name in A, and sends messages to it.</summary>
    public async Task<string> CreateTopicAsync(params string[] texts)
    {
        string topic = $"t{Interlocked.Increment(ref _topics)}";
        await A.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 1 });
        await SendAsync(A, topic, texts);
        return topic;
    }

    /// <summary>Creates a topic in A through its Kafka port.</summary>
    public async Task CreateKafkaTopicAsync(string topic, Dictionary<string, string> configs)
    {
        using var admin = new Confluent.Kafka.AdminClientBuilder([new("bootstrap.servers", BrokerA)]).Build();
        await admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = 1, ReplicationFactor = 1, Configs = configs }]);
    }

    public async ValueTask InitializeAsync()
    {
        _clusters = await Task.WhenAll(Enumerable.Range(0, 2).Select(
            _ => TestCluster.StartAsync(nodes: 1, hasKafkaPorts: true, profile: TestProfile.Local)));
        KafkaBridge[] bridges = await Task.WhenAll(
            _clusters.Select(each => KafkaBridge.StartAsync(new KafkaPlace(each.Config.Nodes[0].KafkaAddress!.ToString()))));
        _kafka = [.. bridges.Select(each => new MirrorSide(each.Connect(), true))];
        _disposables.AddRange([.. _kafka.Select(each => each.Client), .. bridges]);
    }

    public async ValueTask DisposeAsync()
    {
        _disposables.ForEach(each => each.Dispose());
        await Task.WhenAll(_clusters.Select(each => each.DisposeAsync().AsTask()));
    }
}

using System.Buffers.Binary;
using Wiber.Client;
using Wiber.Fuzz.Corpus;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Node.Broker;
using Wiber.Node.Replica;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Kafka;

/// <summary>A node with a Kafka port, and the requests that the conformance tests send to it.</summary>
public sealed class KafkaConformance : IAsyncLifetime
{
    internal const sbyte TopicResource = 2;

    private KafkaWire _wire = null!;

    internal SingleNode Node { get; } = new() { HasAllPorts = true };

    public async ValueTask InitializeAsync()
    {
        await Node.InitializeAsync();
        await ConnectAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _wire.Dispose();
        await Node.DisposeAsync();
    }

    internal WiberClient CreateClient() => new(Node.Cluster);

    internal async Task RestartAsync()
    {
        _wire.Dispose();
        await Node.RestartAsync(keepsData: true);
        await ConnectAsync();
    }

    internal Task<TResponse> CallAsync<TResponse>(short key, short version, Action<KafkaWriter, short> write)
        where TResponse : IKafkaMessage<TResponse> => _wire.CallAsync<TResponse>(key, version, write);

    /// <summary>Creates a topic with configs of the form <c>name=value</c>.</summary>
    internal async Task CreateAsync(string topic, int partitions = 1, params string[] configs) =>
        Assert.Equal(KafkaError.None, await TryCreateAsync(Topic(topic, partitions, configs), isDryRun: false));

    internal static CreateTopicsRequest.CreatableTopic Topic(string name, int partitions, params string[] configs) => new()
    {
        Name = name,
        NumPartitions = partitions,
        ReplicationFactor = -1,
        Configs =
        [
            .. configs.Select(each => each.Split('='))
                .Select(pair => new CreateTopicsRequest.CreatableTopicConfig { Name = pair[0], Value = pair[1] }),
        ],
    };

    internal async Task<KafkaError> TryCreateAsync(CreateTopicsRequest.CreatableTopic topic, bool isDryRun)
    {
        var request = new CreateTopicsRequest { Topics = [topic], ValidateOnly = isDryRun };
        return (KafkaError)(await CallAsync<CreateTopicsResponse>(CreateTopicsRequest.ApiKey, 7, request.Write))
            .Topics[0].ErrorCode;
    }

    /// <summary>A batch with one record per timestamp.</summary>
    internal static byte[] Batch(
        IEnumerable<long> timestampsMs, int valueBytes = 1, Func<int, bool>? hasKey = null, long producer = -1)
    {
        using var writer = new RecordBatchWriter();
        writer.Begin(0, 0);
        foreach ((int index, long timestampMs) in timestampsMs.Index())
        {
            writer.Add(
                index, timestampMs, "k"u8, hasKey?.Invoke(index) ?? true, new byte[valueBytes], hasValue: true, headerCount: 0);
        }

        writer.End();
        byte[] batch = writer.Written.ToArray();
        if (producer >= 0)
        {
            batch.AsSpan(RecordBatchFormat.ProducerEpoch..RecordBatchFormat.Count).Clear();
            BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(RecordBatchFormat.ProducerId), producer);
            SampleRecords.Seal(batch);
        }

        return batch;
    }

    internal async Task<ProduceResponse.PartitionProduceResponse> ProduceAsync(string topic, byte[] batch, int partition = 0)
    {
        var request = new ProduceRequest
        {
            Acks = -1, TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = batch }] }],
        };
        return (await CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, request.Write)).Responses[0].PartitionResponses[0];
    }

    /// <summary>Returns the records of the first partitions of a topic.</summary>
    internal async Task<byte[][]> FetchAsync(string topic, long offset, int bytesMax = int.MaxValue, int partitions = 1)
    {
        IEnumerable<FetchRequest.FetchPartition> wanted = Enumerable.Range(0, partitions).Select(
            partition =>
                new FetchRequest.FetchPartition { Partition = partition, FetchOffset = offset, PartitionMaxBytes = bytesMax });
        var request = new FetchRequest { MaxBytes = bytesMax, Topics = [new() { Topic = topic, Partitions = [.. wanted] }] };
        FetchResponse response = await CallAsync<FetchResponse>(FetchRequest.ApiKey, 12, request.Write);
        Assert.All(response.Responses[0].Partitions, partition => Assert.Equal(0, partition.ErrorCode));
        return [.. response.Responses[0].Partitions.Select(partition => partition.Records!.Value.ToArray())];
    }

    internal async Task<(long Offset, long TimestampMs)> FindOffsetAsync(string topic, long timestampMs)
    {
        var request =
            new ListOffsetsRequest { Topics = [new() { Name = topic, Partitions = [new() { Timestamp = timestampMs }] }] };
        ListOffsetsResponse.ListOffsetsPartitionResponse found =
            (await CallAsync<ListOffsetsResponse>(ListOffsetsRequest.ApiKey, 7, request.Write)).Topics[0].Partitions[0];
        Assert.Equal(0, found.ErrorCode);
        return (found.Offset, found.Timestamp);
    }

    private async Task ConnectAsync()
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(Node.Broker.ClusterVersion == ClusterVersion.Newest
                && Node.Get<ReplicaLoop>().Status.Leader is not null),
            "the node to lead at the newest cluster version");
        _wire = await KafkaWire.ConnectAsync(Node);
    }
}

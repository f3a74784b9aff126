using System.Buffers.Binary;
using System.Text;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Kafka.Transactions;

/// <summary>A transactional producer that sends each request only when the test asks, in either protocol.</summary>
internal sealed record WireProducer(KafkaWire Wire, string Id, bool IsSecondProtocol = true)
{
    private readonly Dictionary<(string Topic, short Epoch), int> _sequences = [];

    public string Key { get; init; } = "key";

    public long ProducerId { get; set; } = -1;

    public short Epoch { get; set; } = -1;

    public async Task<KafkaError> InitAsync(int timeoutMs = 60_000)
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = Id, TransactionTimeoutMs = timeoutMs, ProducerId = ProducerId, ProducerEpoch = Epoch,
        };
        InitProducerIdResponse response = await Wire.CallAsync<InitProducerIdResponse>(InitProducerIdRequest.ApiKey, 4, request.Write);
        (ProducerId, Epoch) = response.ErrorCode == 0 ? (response.ProducerId, response.ProducerEpoch) : (ProducerId, Epoch);
        return (KafkaError)response.ErrorCode;
    }

    public async Task<KafkaError[]> AddAsync(params string[] topics)
    {
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = Id,
            V3AndBelowProducerId = ProducerId,
            V3AndBelowProducerEpoch = Epoch,
            V3AndBelowTopics = [.. topics.Select(topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic { Name = topic, Partitions = [0] })],
        };
        var response = await Wire.CallAsync<AddPartitionsToTxnResponse>(AddPartitionsToTxnRequest.ApiKey, 3, request.Write);
        return [.. response.ResultsByTopicV3AndBelow.Select(topic => (KafkaError)topic.ResultsByPartition[0].PartitionErrorCode)];
    }

    /// <summary>Sends one message to partition 0.</summary>
    public async Task<KafkaError> SendAsync(string topic, string value)
    {
        int sequence = _sequences.GetValueOrDefault((topic, Epoch));
        var request = new ProduceRequest
        {
            TransactionalId = Id,
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = Encode(value, sequence) }] }],
        };
        var response = await Wire.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, (short)(IsSecondProtocol ? 12 : 11), request.Write);
        var error = (KafkaError)response.Responses[0].PartitionResponses[0].ErrorCode;
        _sequences[(topic, Epoch)] = sequence + (error == KafkaError.None ? 1 : 0);
        return error;
    }

    public async Task<KafkaError> StageAsync(string group, string topic, long offset, string member = "", int generation = -1)
    {
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = Id,
            GroupId = group,
            ProducerId = ProducerId,
            ProducerEpoch = Epoch,
            MemberId = member,
            GenerationId = generation,
            Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = offset }] }],
        };
        var response = await Wire.CallAsync<TxnOffsetCommitResponse>(TxnOffsetCommitRequest.ApiKey, Version, request.Write);
        return (KafkaError)response.Topics[0].Partitions[0].ErrorCode;
    }

    public async Task<KafkaError> EndAsync(bool isCommit)
    {
        EndTxnResponse response = await Wire.CallAsync<EndTxnResponse>(EndTxnRequest.ApiKey, Version, EndRequest(isCommit).Write);
        (ProducerId, Epoch) = response.ProducerId >= 0 ? (response.ProducerId, response.ProducerEpoch) : (ProducerId, Epoch);
        return (KafkaError)response.ErrorCode;
    }

    public EndTxnRequest EndRequest(bool isCommit) =>
        new() { TransactionalId = Id, ProducerId = ProducerId, ProducerEpoch = Epoch, Committed = isCommit };

    private short Version => (short)(IsSecondProtocol ? 5 : 3);

    private byte[] Encode(string value, int sequence)
    {
        using var writer = new RecordBatchWriter();
        writer.Begin(0, -1, RecordBatchFormat.IsTransactional);
        writer.Add(
            0, 1_700_000_000_000, Encoding.UTF8.GetBytes(Key), hasKey: true, Encoding.UTF8.GetBytes(value), hasValue: true, headerCount: 0);
        writer.End();
        byte[] batch = writer.Written.ToArray();
        BinaryPrimitives.WriteInt64BigEndian(batch.AsSpan(RecordBatchFormat.ProducerId), ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(batch.AsSpan(RecordBatchFormat.ProducerEpoch), Epoch);
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchFormat.BaseSequence), sequence);
        BinaryPrimitives.WriteUInt32BigEndian(
            batch.AsSpan(RecordBatchFormat.Crc), Crc32C.Compute(batch.AsSpan(RecordBatchFormat.Attributes)));
        return batch;
    }
}

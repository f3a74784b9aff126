using System.Buffers.Binary;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Protocol.Messages;

namespace Wiber.Testing.Requests;

/// <summary>
/// An idempotent Kafka producer for partition 0 of one topic, with blocking requests and no threads or timers. It measures what
/// the cluster costs without the waits of a client library. It sends the requests of the first transaction protocol.
/// </summary>
public sealed class RawProducer : IDisposable
{
    private const int ProduceKey = 0;
    private const int InitProducerIdKey = 22;
    private const int AddPartitionsToTxnKey = 24;
    private const int EndTxnKey = 26;
    private const int TimeoutMs = 60_000;
    private const int TransactionalAttribute = 0x10;

    private readonly TcpClient _connection;
    private readonly byte[] _topic;
    private readonly byte[]? _transactionalId;
    private readonly long _producerId;
    private readonly short _epoch;
    private int _sequence;

    /// <summary>Connects to the leader and requests a producer id.</summary>
    public RawProducer(NodeConfig leader, ReadOnlySpan<byte> topic, byte[]? transactionalId)
    {
        _connection = new TcpClient(leader.Host, leader.KafkaPort!.Value) { NoDelay = true, ReceiveTimeout = TimeoutMs };
        (_topic, _transactionalId) = (topic.ToArray(), transactionalId);
        byte[] response = Exchange(Request(InitProducerIdKey, version: 0).String(transactionalId).Integer(TimeoutMs, 4), ^12);
        _producerId = BinaryPrimitives.ReadInt64BigEndian(response.AsSpan(^10));
        _epoch = BinaryPrimitives.ReadInt16BigEndian(response.AsSpan(^2));
    }

    /// <summary>Stores one message. With a transactional id, it does so in a transaction of its own.</summary>
    public void Send(byte[] value)
    {
        if (_transactionalId is not null)
        {
            Exchange(TransactionRequest(AddPartitionsToTxnKey).Count(1).String(_topic).Count(1).Integer(0, 4), ^2);
        }

        KafkaEncoder produce = Request(ProduceKey, version: 3).String(_transactionalId).Integer(-1, 2).Integer(TimeoutMs, 4);
        Exchange(produce.Count(1).String(_topic).Count(1).Integer(0, 4).Bytes(EncodeBatch(value)), ^22);
        if (_transactionalId is not null)
        {
            Exchange(TransactionRequest(EndTxnKey).Integer(1, 1), ^2);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    private static KafkaEncoder Encoder() => new(isFlexible: false);

    private static KafkaEncoder Request(int key, int version) =>
        Encoder().Integer(key, 2).Integer(version, 2).Integer(0, 4).String(null);

    private KafkaEncoder TransactionRequest(int key) =>
        Request(key, version: 0).String(_transactionalId).Integer(_producerId, 8).Integer(_epoch, 2);

    private byte[] EncodeBatch(byte[] value)
    {
        long nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        byte[] record = Encoder().Integer(0, 1).ZigZag(0).ZigZag(0).ZigZag(-1).ZigZag(value.Length).Raw(value).ZigZag(0).ToArray();
        byte[] content = Encoder()
            .Integer(_transactionalId is null ? 0 : TransactionalAttribute, 2).Integer(0, 4).Integer(nowMs, 8).Integer(nowMs, 8)
            .Integer(_producerId, 8).Integer(_epoch, 2).Integer(_sequence++, 4).Count(1).ZigZag(record.Length).Raw(record)
            .ToArray();
        byte[] batch = Encoder().Integer(-1, 4).Integer(2, 1).Integer(Crc32C.Compute(content), 4).Raw(content).ToArray();
        return Encoder().Integer(0, 8).Bytes(batch).ToArray();
    }

    private byte[] Exchange(KafkaEncoder request, Index errorPosition)
    {
        NetworkStream stream = _connection.GetStream();
        stream.Write(Encoder().Bytes(request.ToArray()).ToArray());
        Span<byte> size = stackalloc byte[sizeof(int)];
        stream.ReadExactly(size);
        byte[] response = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
        stream.ReadExactly(response);
        short error = BinaryPrimitives.ReadInt16BigEndian(response.AsSpan(errorPosition));
        return error == 0 ? response : throw new IOException($"the leader rejected a request with Kafka error {error}");
    }
}

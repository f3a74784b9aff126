using System.Buffers.Binary;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records.Codecs;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>
/// The batch that a producer sends for a partition. Records are read in place and once: a fault in one of them is found when
/// <c>foreach</c> comes to it, so store nothing before the end. What was packed is unpacked into pooled memory, which
/// <see cref="Dispose"/> gives back.
/// <code>
/// using RecordBatch batch = RecordBatch.Open(records, bytesMax);
/// foreach (RecordView record in batch) ...
/// </code>
/// </summary>
internal sealed class RecordBatch : IDisposable
{
    private readonly UnpackedRecords? _unpacked;
    private ReadOnlyMemory<byte> _records;

    private RecordBatch(ReadOnlySpan<byte> header, ReadOnlyMemory<byte> records, UnpackedRecords? unpacked)
    {
        _records = records;
        _unpacked = unpacked;
        Count = BinaryPrimitives.ReadInt32BigEndian(header[RecordBatchFormat.Count..]);
        IsTransactional =
            (BinaryPrimitives.ReadInt16BigEndian(header[RecordBatchFormat.Attributes..]) & RecordBatchFormat.IsTransactional) != 0;
        BaseTimestamp = BinaryPrimitives.ReadInt64BigEndian(header[RecordBatchFormat.BaseTimestamp..]);
    }

    /// <summary>Records in the batch, at least one.</summary>
    public int Count { get; }

    public bool IsTransactional { get; }

    /// <summary>Bytes of the records, unpacked.</summary>
    public int Bytes => _records.Length;

    /// <summary>Milliseconds since 1970; the times of the records are counted from here.</summary>
    public long BaseTimestamp { get; }

    /// <summary>Checks the header and the checksum, and unpacks the records if they are packed.</summary>
    /// <param name="records">What a produce request has for a partition.</param>
    /// <param name="bytesMax">The most that the records may take unpacked.</param>
    /// <param name="budget">Is charged for decompressed records.</param>
    /// <exception cref="KafkaException">It is not a batch that can be stored.</exception>
    public static RecordBatch Open(ReadOnlyMemory<byte> records, int bytesMax, IMemoryBudget? budget = null)
    {
        ReadOnlySpan<byte> batch = records.Span;
        CheckFrame(batch);
        ReadOnlyMemory<byte> content = records[RecordBatchFormat.HeaderBytes..];
        if (content.Length > bytesMax)
        {
            throw UnpackedRecords.TooLarge(bytesMax);
        }

        uint checksum = BinaryPrimitives.ReadUInt32BigEndian(batch[RecordBatchFormat.Crc..]);
        if (Crc32C.Compute(batch[RecordBatchFormat.Attributes..]) != checksum)
        {
            throw new KafkaException(KafkaError.CorruptMessage, "the record batch is corrupt: checksum mismatch; send it again");
        }

        int attributes = BinaryPrimitives.ReadInt16BigEndian(batch[RecordBatchFormat.Attributes..]);
        CheckAttributes(attributes);
        var codec = (RecordCodec)(attributes & RecordBatchFormat.CodecMask);
        UnpackedRecords? unpacked = codec == RecordCodec.None ? null : RecordUnpacker.Unpack(codec, content, bytesMax, budget);
        try
        {
            content = unpacked?.Written ?? content;
            CheckCount(batch, content.Length);
            return new RecordBatch(batch, content, unpacked);
        }
        catch (KafkaException)
        {
            unpacked?.Dispose();
            throw;
        }
    }

    /// <summary>How the producer of a batch numbers its records, so that a retry is stored once, and how many there are.</summary>
    public static (RecordNumbers Numbers, int Count)? FindNumbers(ReadOnlyMemory<byte> records) =>
        records.Length >= RecordBatchFormat.HeaderBytes
        && records.Span[RecordBatchFormat.MagicOffset] == RecordBatchFormat.Magic
        && ReadNumbers(records.Span) is { } numbers
            ? (numbers, BinaryPrimitives.ReadInt32BigEndian(records.Span[RecordBatchFormat.Count..]))
            : null;

    public RecordReader GetEnumerator()
    {
        ObjectDisposedException.ThrowIf(_records.IsEmpty, this);
        return new RecordReader(_records, Count, BaseTimestamp);
    }

    /// <summary>Ends the life of all slices.</summary>
    public void Dispose()
    {
        _records = default;
        _unpacked?.Dispose();
    }

    private static RecordNumbers? ReadNumbers(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadInt64BigEndian(header[RecordBatchFormat.ProducerId..]) is >= 0 and var producer
            ? new RecordNumbers(
                producer,
                BinaryPrimitives.ReadInt16BigEndian(header[RecordBatchFormat.ProducerEpoch..]),
                BinaryPrimitives.ReadInt32BigEndian(header[RecordBatchFormat.BaseSequence..]))
            : null;

    /// <summary>Is there one whole batch of the right format, and nothing else?</summary>
    private static void CheckFrame(ReadOnlySpan<byte> batch)
    {
        if (batch.IsEmpty)
        {
            throw new KafkaException(KafkaError.InvalidRecord, "the request contains no record batch for the partition");
        }

        int magic = batch.Length > RecordBatchFormat.MagicOffset ? batch[RecordBatchFormat.MagicOffset] : RecordBatchFormat.Magic;
        if (magic != RecordBatchFormat.Magic)
        {
            throw new KafkaException(
                KafkaError.InvalidRecord,
                $"message format {magic} is not supported; use a client for Kafka 0.11 or later, which sends format 2");
        }

        long bytes = batch.Length < RecordBatchFormat.HeaderBytes
            ? RecordBatchFormat.HeaderBytes
            : RecordBatchFormat.LeaderEpoch + (long)BinaryPrimitives.ReadInt32BigEndian(batch[RecordBatchFormat.Length..]);
        if (bytes > batch.Length || bytes < RecordBatchFormat.HeaderBytes)
        {
            throw new KafkaException(
                KafkaError.CorruptMessage,
                $"invalid record batch length: the header specifies {bytes} bytes, and {batch.Length} bytes were received; "
                + "check the producer's Kafka client library");
        }

        if (bytes < batch.Length)
        {
            throw new KafkaException(
                KafkaError.InvalidRecord, "unexpected data after the record batch; a request must contain one batch per partition");
        }
    }

    private static void CheckAttributes(int attributes)
    {
        string? refusal =
            (attributes & RecordBatchFormat.IsControl) != 0 ? "clients cannot produce control batches"
            : (attributes & RecordBatchFormat.HasLogTimestamps) != 0 ? "producers cannot set the timestamp type to LogAppendTime"
            : null;
        if (refusal is not null)
        {
            throw new KafkaException(KafkaError.InvalidRecord, refusal);
        }
    }

    private static void CheckCount(ReadOnlySpan<byte> batch, int contentBytes)
    {
        int count = BinaryPrimitives.ReadInt32BigEndian(batch[RecordBatchFormat.Count..]);
        if (count <= 0 || count > contentBytes / RecordBatchFormat.RecordBytesMin)
        {
            throw new KafkaException(
                KafkaError.InvalidRecord, $"invalid record count: the batch specifies {count} records in {contentBytes} bytes; "
                    + "check the producer's Kafka client library");
        }

        int lastOffsetDelta = BinaryPrimitives.ReadInt32BigEndian(batch[RecordBatchFormat.LastOffsetDelta..]);
        if (lastOffsetDelta != count - 1)
        {
            throw new KafkaException(
                KafkaError.InvalidRecord,
                $"the record batch has {count} records, which does not match its last offset delta of {lastOffsetDelta}; "
                + "check the producer's Kafka client library");
        }
    }
}

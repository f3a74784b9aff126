using System.Buffers.Binary;
using Wiber.Node.Storage;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>
/// Writes the batches that consumers get, one behind the other and not packed. The buffer is pooled: <see cref="Clear"/> keeps it
/// for the next answer, <see cref="Dispose"/> gives it back, and then the writer can begin again, too. Not for several threads at
/// once.
/// <code>
/// writer.Begin(offset, term);
/// writer.Add(offset, timestampMs, key, hasKey: true, value, hasValue: true, headerCount: 1);
/// writer.AddHeader(name, value, hasValue: true);
/// writer.End();
/// </code>
/// </summary>
/// <param name="capacityBytes">Bytes to make room for at first.</param>
internal sealed class RecordBatchWriter(int capacityBytes = 0) : IDisposable
{
    /// <summary>Attributes, two numbers, two lengths, the number of headers, and the record's own length.</summary>
    private const int FieldsBytesMax = 1 + (6 * ZigZag.BytesMax);

    private byte[] _buffer = [];
    private int _end;
    private int _batchStart;
    private long _baseOffset;
    private long _lastOffset;
    private long _baseTimestampMs;
    private long _maxTimestampMs;
    private (long LastOffset, long MaxTimestampMs) _beforeRecord;
    private int _recordStart;
    private int _recordLengthBytes;
    private int _headersLeft;

    /// <summary>Records in the batch that was begun and not ended.</summary>
    public int Count { get; private set; }

    /// <summary>All batches that were ended. Valid until the writer is used again.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _batchStart);

    /// <summary>Bytes so far, those of a batch that is not ended included.</summary>
    public int Bytes => _end;

    /// <summary>Forgets all batches.</summary>
    public void Clear()
    {
        _end = 0;
        _batchStart = 0;
        _headersLeft = 0;
        Count = 0;
    }

    /// <summary>Begins a batch behind those that were ended.</summary>
    /// <param name="baseOffset">The offset of its first record, or one before it.</param>
    /// <param name="leaderEpoch">The leader's term.</param>
    /// <param name="attributes">The flags of <see cref="RecordBatchFormat"/>.</param>
    public void Begin(long baseOffset, int leaderEpoch, int attributes = 0)
    {
        _end = _batchStart;
        _headersLeft = 0;
        Count = 0;
        _baseOffset = baseOffset;
        Span<byte> header = Reserve(RecordBatchFormat.HeaderBytes)[..RecordBatchFormat.HeaderBytes];
        _end += header.Length;
        header.Clear();
        BinaryPrimitives.WriteInt64BigEndian(header, baseOffset);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchFormat.LeaderEpoch..], leaderEpoch);
        header[RecordBatchFormat.MagicOffset] = RecordBatchFormat.Magic;
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchFormat.Attributes..], (short)attributes);

        // A control batch must have a producer. No real producer has the id 0.
        short producer = (short)((attributes & RecordBatchFormat.IsControl) == 0 ? -1 : 0);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchFormat.ProducerId..], producer);
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchFormat.ProducerEpoch..], producer);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchFormat.BaseSequence..], -1);
    }

    /// <summary>Adds a record. Its headers must follow.</summary>
    /// <param name="offset">Higher than that of the record before.</param>
    /// <param name="timestampMs">Milliseconds since 1970.</param>
    /// <param name="key">Any bytes.</param>
    /// <param name="hasKey">Else it is null.</param>
    /// <param name="value">Any bytes.</param>
    /// <param name="hasValue">Else it is null.</param>
    /// <param name="headerCount">How many times <see cref="AddHeader"/> will be called.</param>
    public void Add(
        long offset,
        long timestampMs,
        ReadOnlySpan<byte> key,
        bool hasKey,
        ReadOnlySpan<byte> value,
        bool hasValue,
        int headerCount)
    {
        RequireHeaders(areToCome: false);
        if (Count++ == 0)
        {
            _baseTimestampMs = timestampMs;
            _maxTimestampMs = timestampMs;
        }

        _beforeRecord = (_lastOffset, _maxTimestampMs);
        _maxTimestampMs = Math.Max(_maxTimestampMs, timestampMs);
        _lastOffset = offset;
        long timestampDelta = timestampMs - _baseTimestampMs;
        long offsetDelta = offset - _baseOffset;
        int bytes = 1 + ZigZag.Measure(timestampDelta) + ZigZag.Measure(offsetDelta)
            + MeasureField(key, hasKey) + MeasureField(value, hasValue)
            + ZigZag.Measure(headerCount) + (headerCount * RecordBatchFormat.RecordHeaderBytesMin);

        Span<byte> target = Reserve(FieldsBytesMax + key.Length + value.Length);
        _recordStart = _end;
        _recordLengthBytes = ZigZag.Write(target, bytes);
        int position = _recordLengthBytes;
        target[position++] = 0;
        position += ZigZag.Write(target[position..], timestampDelta);
        position += ZigZag.Write(target[position..], offsetDelta);
        position += WriteField(target[position..], key, hasKey);
        position += WriteField(target[position..], value, hasValue);
        position += ZigZag.Write(target[position..], headerCount);
        _end += position;
        _headersLeft = headerCount;
    }

    /// <summary>Adds the next header of the record that was added last.</summary>
    /// <param name="name">In UTF-8.</param>
    /// <param name="value">Any bytes.</param>
    /// <param name="hasValue">Else it is null.</param>
    public void AddHeader(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, bool hasValue)
    {
        RequireHeaders(areToCome: true);
        Span<byte> target = Reserve((2 * ZigZag.BytesMax) + name.Length + value.Length);
        int nameBytes = WriteField(target, name, isPresent: true);
        _end += nameBytes + WriteField(target[nameBytes..], value, hasValue);
        if (--_headersLeft == 0)
        {
            WriteRecordLength();
        }
    }

    /// <summary>Removes the record that was just added. The batch must be ended next.</summary>
    public void RemoveLast()
    {
        (_lastOffset, _maxTimestampMs) = _beforeRecord;
        _end = _recordStart;
        Count--;
    }

    /// <summary>Writes a control batch with an abort marker, which moves a consumer past an offset that has no record.</summary>
    public void AddMarker(long offset, int leaderEpoch, long timestampMs)
    {
        // The key is version 0 and type 0 (abort); the value is version 0 and coordinator epoch 0.
        ReadOnlySpan<byte> zeros = [0, 0, 0, 0, 0, 0];
        Begin(offset, leaderEpoch, RecordBatchFormat.IsTransactional | RecordBatchFormat.IsControl);
        Add(offset, timestampMs, zeros[..sizeof(int)], hasKey: true, zeros, hasValue: true, headerCount: 0);
        End();
    }

    /// <summary>Ends the batch. One without records is forgotten.</summary>
    public void End()
    {
        RequireHeaders(areToCome: false);
        if (Count > 0)
        {
            Span<byte> batch = _buffer.AsSpan(_batchStart, _end - _batchStart);
            BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchFormat.Length..], batch.Length - RecordBatchFormat.LeaderEpoch);
            BinaryPrimitives.WriteInt32BigEndian(
                batch[RecordBatchFormat.LastOffsetDelta..], checked((int)(_lastOffset - _baseOffset)));
            BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchFormat.BaseTimestamp..], _baseTimestampMs);
            BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchFormat.MaxTimestamp..], _maxTimestampMs);
            BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchFormat.Count..], Count);
            BinaryPrimitives.WriteUInt32BigEndian(
                batch[RecordBatchFormat.Crc..], Crc32C.Compute(batch[RecordBatchFormat.Attributes..]));
            _batchStart = _end;
        }

        _end = _batchStart;
        Count = 0;
    }

    public void Dispose()
    {
        Clear();
        byte[] buffer = _buffer;
        _buffer = [];
        BufferPool.Shared.Return(buffer);
    }

    private static int MeasureField(ReadOnlySpan<byte> field, bool isPresent) =>
        isPresent ? ZigZag.Measure(field.Length) + field.Length : 1;

    private static int WriteField(Span<byte> target, ReadOnlySpan<byte> field, bool isPresent)
    {
        int lengthBytes = ZigZag.Write(target, isPresent ? field.Length : -1);
        if (!isPresent)
        {
            return lengthBytes;
        }

        field.CopyTo(target[lengthBytes..]);
        return lengthBytes + field.Length;
    }

    /// <summary>
    /// The length in front was written for headers as small as they can be. With the real ones it seldom takes more bytes: then the
    /// record moves.
    /// </summary>
    private void WriteRecordLength()
    {
        int bodyStart = _recordStart + _recordLengthBytes;
        int bytes = _end - bodyStart;
        int missing = ZigZag.Measure(bytes) - _recordLengthBytes;
        if (missing > 0)
        {
            Reserve(missing);
            _buffer.AsSpan(bodyStart, bytes).CopyTo(_buffer.AsSpan(bodyStart + missing));
            _end += missing;
        }

        ZigZag.Write(_buffer.AsSpan(_recordStart), bytes);
    }

    private void RequireHeaders(bool areToCome)
    {
        if (_headersLeft > 0 != areToCome)
        {
            throw new InvalidOperationException(
                $"internal error: a Kafka record was written out of order, with {_headersLeft} of its headers still unwritten");
        }
    }

    /// <summary>Makes room behind what is written.</summary>
    private Span<byte> Reserve(int bytes)
    {
        int needed = checked(_end + bytes);
        if (needed > _buffer.Length)
        {
            byte[] grown = BufferPool.Shared.Rent(
                Math.Max(Math.Max(needed, capacityBytes), (int)Math.Min(2L * _buffer.Length, Array.MaxLength)));
            _buffer.AsSpan(0, _end).CopyTo(grown);
            BufferPool.Shared.Return(_buffer);
            _buffer = grown;
        }

        return _buffer.AsSpan(_end);
    }
}

using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>A record in a batch. Key, value and headers are slices of the batch, and valid as long as it is.</summary>
internal readonly struct RecordView
{
    private readonly ReadOnlyMemory<byte> _record;
    private readonly int _keyStart;
    private readonly int _keyBytes;
    private readonly int _valueStart;
    private readonly int _valueBytes;
    private readonly int _headersStart;

    /// <param name="record">The record without its length.</param>
    /// <param name="baseTimestampMs">What its time is counted from.</param>
    /// <exception cref="KafkaException">It is not a record.</exception>
    public RecordView(ReadOnlyMemory<byte> record, long baseTimestampMs)
    {
        _record = record;
        ReadOnlySpan<byte> bytes = record.Span;

        // The first byte has no meaning yet. The offset is not needed: some producers get it wrong, and Kafka counts itself, too.
        int position = 1;
        TimestampMs = baseTimestampMs + ZigZag.ReadInt64(bytes, ref position);
        ZigZag.ReadInt32(bytes, ref position);
        _keyBytes = ReadLength(bytes, ref position);
        _keyStart = position;
        position += Math.Max(_keyBytes, 0);
        _valueBytes = ReadLength(bytes, ref position);
        _valueStart = position;
        position += Math.Max(_valueBytes, 0);
        HeaderCount = ZigZag.ReadInt32(bytes, ref position);
        _headersStart = position;
        int headerBytes = bytes.Length - position;
        int headersMax = headerBytes / RecordBatchFormat.RecordHeaderBytesMin;
        if (HeaderCount < 0 || HeaderCount > headersMax || (HeaderCount == 0 && headerBytes > 0))
        {
            throw new KafkaException(
                KafkaError.InvalidRecord,
                $"invalid header count: a record specifies {HeaderCount} headers in {headerBytes} bytes; "
                + "check the producer's Kafka client library");
        }
    }

    /// <summary>Milliseconds since 1970 by the producer's clock; -1 if it set none.</summary>
    public long TimestampMs { get; }

    public ReadOnlyMemory<byte>? Key => Slice(_record, _keyStart, _keyBytes);

    public ReadOnlyMemory<byte>? Value => Slice(_record, _valueStart, _valueBytes);

    public int HeaderCount { get; }

    /// <summary>For <c>foreach</c>, in the producer's order. Names may repeat.</summary>
    public RecordHeaderReader Headers => new(_record[_headersStart..], HeaderCount);

    /// <summary>A field; null if its length is below 0.</summary>
    internal static ReadOnlyMemory<byte>? Slice(ReadOnlyMemory<byte> source, int start, int bytes)
    {
        // Not in one expression: null would become empty memory there.
        if (bytes < 0)
        {
            return null;
        }

        return source.Slice(start, bytes);
    }

    /// <summary>The length of a field that lies at <paramref name="position"/> then, whole; -1 for null.</summary>
    internal static int ReadLength(ReadOnlySpan<byte> source, ref int position)
    {
        int bytes = ZigZag.ReadInt32(source, ref position);
        return bytes >= -1 && bytes <= source.Length - position
            ? bytes
            : throw new KafkaException(
                KafkaError.InvalidRecord,
                $"invalid field length: a record specifies {bytes} bytes, and {source.Length - position} remain; "
                + "check the producer's Kafka client library");
    }
}

/// <summary>A header of a record.</summary>
/// <param name="Name">Its name, in UTF-8.</param>
/// <param name="Value">Any bytes, or null.</param>
internal readonly record struct RecordHeader(ReadOnlyMemory<byte> Name, ReadOnlyMemory<byte>? Value);

/// <summary>Goes through the headers of a record in place.</summary>
internal struct RecordHeaderReader(ReadOnlyMemory<byte> headers, int count)
{
    private readonly ReadOnlyMemory<byte> _headers = headers;
    private int _left = count;
    private int _position;

    /// <summary>The header that <see cref="MoveNext"/> went to.</summary>
    public RecordHeader Current { get; private set; }

    public readonly RecordHeaderReader GetEnumerator() => this;

    /// <summary>Goes to the next header; false when there is none.</summary>
    /// <exception cref="KafkaException">What follows is not a header.</exception>
    public bool MoveNext()
    {
        if (_left == 0)
        {
            return _position == _headers.Length
                ? false
                : throw new KafkaException(KafkaError.InvalidRecord, "unexpected data after the headers of a record; "
                    + "check the producer's Kafka client library");
        }

        _left--;
        ReadOnlySpan<byte> bytes = _headers.Span;
        int nameBytes = RecordView.ReadLength(bytes, ref _position);
        if (nameBytes < 0)
        {
            throw new KafkaException(KafkaError.InvalidRecord, "a record has a header without a name; give every header a name");
        }

        ReadOnlyMemory<byte> name = _headers.Slice(_position, nameBytes);
        _position += nameBytes;
        int valueBytes = RecordView.ReadLength(bytes, ref _position);
        Current = new RecordHeader(name, RecordView.Slice(_headers, _position, valueBytes));
        _position += Math.Max(valueBytes, 0);
        return true;
    }
}

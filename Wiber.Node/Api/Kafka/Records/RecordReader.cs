using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>Goes through the records of a batch in place, and checks each on the way.</summary>
internal ref struct RecordReader
{
    private readonly ReadOnlyMemory<byte> _records;
    private readonly ReadOnlySpan<byte> _bytes;
    private readonly long _baseTimestampMs;
    private RecordView _current;
    private int _left;
    private int _position;

    /// <param name="records">The records, one behind the other.</param>
    /// <param name="count">How many there are.</param>
    /// <param name="baseTimestampMs">What their times are counted from.</param>
    public RecordReader(ReadOnlyMemory<byte> records, int count, long baseTimestampMs)
    {
        _records = records;
        _bytes = records.Span;
        _baseTimestampMs = baseTimestampMs;
        _left = count;
    }

    /// <summary>The record that <see cref="MoveNext"/> went to.</summary>
    public readonly RecordView Current => _current;

    /// <summary>Goes to the next record; false when there is none.</summary>
    /// <exception cref="KafkaException">What follows is not a record.</exception>
    public bool MoveNext()
    {
        if (_left == 0)
        {
            return _position == _bytes.Length
                ? false
                : throw new KafkaException(KafkaError.InvalidRecord, "unexpected data after the last record of the batch; "
                    + "check the producer's Kafka client library");
        }

        _left--;
        int bytes = RecordView.ReadLength(_bytes, ref _position);
        if (bytes < RecordBatchFormat.RecordBytesMin - 1)
        {
            throw new KafkaException(KafkaError.InvalidRecord, $"invalid record length of {bytes} bytes; "
                + "check the producer's Kafka client library");
        }

        _current = new RecordView(_records.Slice(_position, bytes), _baseTimestampMs);
        _position += bytes;
        return true;
    }
}

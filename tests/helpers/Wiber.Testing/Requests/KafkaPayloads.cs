using System.Globalization;
using System.IO.Compression;
using System.Text;
using Wiber.Protocol.Messages;

namespace Wiber.Testing.Requests;

/// <summary>Generates the formats that Kafka's schemas declare as bytes: record batches and the consumer protocol.</summary>
internal static class KafkaPayloads
{
    private const int Gzip = 1;
    private const int Transactional = 0x10;
    private const int Magic = 2;
    private const int RecordsBytesMax = 2 * 1024 * 1024;
    private const long TimestampMs = 1_769_860_800_000;

    /// <summary>One record batch with a correct length and checksum.</summary>
    public static byte[] Records(Episode episode, Choices choices, bool isTransactional, StringBuilder description)
    {
        description.Append("{ ");
        int wanted = choices.Either(2, OddValues.Count);
        using var records = new MemoryStream();
        int count = 0;
        for (; count < wanted && records.Length < RecordsBytesMax; count++)
        {
            // Odd values in each of thousands of records would make the node reject every long batch.
            records.Write(Record(count, count < 2 ? choices : null, description));
        }

        bool isCompressed = choices.IsPresent(0.3);
        (long producer, long epoch, int sequence) = (-1, -1, -1);
        if (isTransactional)
        {
            ((producer, epoch), sequence) = (episode.TransactionalProducer, 0);
        }
        else if (choices.IsPresent(0.5) && episode.Recall("ProducerId", -1L) is >= 0 and var idempotent)
        {
            (producer, epoch, sequence) = (idempotent, 0, episode.NextSequence);
            episode.NextSequence += count;
        }

        KafkaEncoder content = new KafkaEncoder(isFlexible: false)
            .Integer(Next("attributes", (isCompressed ? Gzip : 0) | (isTransactional ? Transactional : 0)), 2)
            .Integer(Next("lastOffsetDelta", count - 1), 4)
            .Integer(Next("baseTimestamp", TimestampMs), 8)
            .Integer(Next("maxTimestamp", TimestampMs), 8)
            .Integer(Next("producerId", producer), 8)
            .Integer(Next("producerEpoch", epoch), 2)
            .Integer(Next("baseSequence", sequence), 4)
            .Integer(Next("count", count), 4)
            .Raw(isCompressed ? Compress(records.ToArray()) : records.ToArray());
        byte[] encoded = Seal(content.ToArray(), Next("leaderEpoch", -1), Next("baseOffset", 0));
        description.Append("} ");
        return encoded;

        long Next(string name, long plausible)
        {
            long value = choices.Either(plausible, OddValues.Integer);
            description.Append(CultureInfo.InvariantCulture, $"{name}={value} ");
            return value;
        }
    }

    /// <summary>A batch with one record without headers, from a producer without idempotence.</summary>
    public static byte[] Single(string key, string value)
    {
        KafkaEncoder record = new KafkaEncoder(isFlexible: false).Integer(0, 1).ZigZag(0).ZigZag(0);
        Write(key);
        Write(value);
        byte[] fields = record.ZigZag(0).ToArray();
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        byte[] content = new KafkaEncoder(isFlexible: false)
            .Integer(0, 2).Integer(0, 4).Integer(now, 8).Integer(now, 8).Integer(-1, 8).Integer(-1, 2).Integer(-1, 4).Integer(1, 4)
            .ZigZag(fields.Length).Raw(fields).ToArray();
        return Seal(content, leaderEpoch: -1, baseOffset: 0);

        void Write(string text) => record.ZigZag(Encoding.UTF8.GetByteCount(text)).Raw(Encoding.UTF8.GetBytes(text));
    }

    public static byte[] Subscription(Episode episode, Choices choices) => Topics(episode, choices, _ => { });

    public static byte[] Assignment(Episode episode, Choices choices) => Topics(episode, choices, encoder =>
    {
        int partitions = Math.Min(choices.Either(1, OddValues.Count), 300);
        encoder.Count(partitions);
        for (int partition = 0; partition < partitions; partition++)
        {
            encoder.Integer(choices.Either(partition, OddValues.Integer), 4);
        }
    });

    public static byte[] Compress(byte[] content)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest))
        {
            gzip.Write(content);
        }

        return compressed.ToArray();
    }

    private static byte[] Seal(byte[] content, long leaderEpoch, long baseOffset)
    {
        KafkaEncoder batch = new KafkaEncoder(isFlexible: false)
            .Integer(leaderEpoch, 4).Integer(Magic, 1).Integer(Crc32C.Compute(content), 4).Raw(content);
        return new KafkaEncoder(isFlexible: false).Integer(baseOffset, 8).Bytes(batch.ToArray()).ToArray();
    }

    private static byte[] Topics(Episode episode, Choices choices, Action<KafkaEncoder> writePartitions)
    {
        int topics = Math.Min(choices.Either(1, OddValues.Count), 17);
        KafkaEncoder encoder = new KafkaEncoder(isFlexible: false).Integer(choices.Either(0, OddValues.Integer), 2).Count(topics);
        for (int i = 0; i < topics; i++)
        {
            writePartitions(encoder.String(choices.Either(Encoding.UTF8.GetBytes(episode.Topic), OddValues.Bytes)));
        }

        return encoder.Bytes(null).ToArray();
    }

    /// <summary>Without <paramref name="choices"/>, every field is plausible.</summary>
    private static byte[] Record(int offset, Choices? choices, StringBuilder description)
    {
        var record = new KafkaEncoder(isFlexible: false);
        record.Integer(0, 1).ZigZag(Number("timestampDelta", 0)).ZigZag(unchecked((int)Number("offsetDelta", offset)));
        Write(Field("key"));
        Write(Field("value"));
        int headers = choices?.Either(1, OddValues.Count) ?? 0;
        byte[] name = Field("headerName") ?? [];
        byte[]? value = Field("headerValue");
        headers = Math.Min(headers, RecordsBytesMax / (1 + name.Length + (value?.Length ?? 0)));
        record.ZigZag(headers);
        for (int i = 0; i < headers; i++)
        {
            Write(name);
            Write(value);
        }

        byte[] content = record.ToArray();
        return new KafkaEncoder(isFlexible: false).ZigZag(content.Length).Raw(content).ToArray();

        void Write(byte[]? bytes) => record.ZigZag(bytes?.Length ?? -1).Raw(bytes);

        long Number(string field, long plausible)
        {
            if (choices?.IsOdd() != true)
            {
                return plausible;
            }

            long odd = choices.Of(OddValues.Integer);
            description.Append(CultureInfo.InvariantCulture, $"{field}={odd} ");
            return odd;
        }

        byte[]? Field(string field)
        {
            if (choices?.IsOdd() != true)
            {
                return Encoding.UTF8.GetBytes(field);
            }

            byte[]? odd = choices.Chance(0.2) ? null : choices.Of(OddValues.Bytes);
            description.Append(CultureInfo.InvariantCulture, $"{field}={(odd is null ? "null" : Excerpt.Of(odd))} ");
            return odd;
        }
    }
}

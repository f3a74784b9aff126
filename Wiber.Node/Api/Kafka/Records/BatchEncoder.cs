using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>Validates a producer's record batch against its topic, and encodes it for the log.</summary>
internal static class BatchEncoder
{
    /// <summary>A record seldom grows by more than this in the log's encoding.</summary>
    private const int GrowthBytes = 4;

    private const int HeaderBytesMax = 512;

    /// <summary>The most records that a response names as invalid.</summary>
    private const int RecordErrorsMax = 1_000;

    /// <summary>Returns one batch for every <see cref="MessageBatchLimits.MessagesMax"/> records, in order.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="numbers">The producer's sequence numbers, or null if it is not idempotent.</param>
    /// <param name="batch">The records.</param>
    /// <param name="nowMs">The leader's time, for the topic's timestamp limits.</param>
    /// <exception cref="KafkaException">A record is invalid.</exception>
    public static List<EncodedBatch> Encode(TopicMetadata topic, int partition, RecordNumbers? numbers, RecordBatch batch, long nowMs)
    {
        (long Min, long Max) allowedMs = FindAllowedTimes(topic.Config.Kafka, nowMs);
        var encoded = new List<EncodedBatch>(1);
        MessageBatchWriter messages = Begin(topic.Name, partition, numbers, batch);
        int largestValueBytes = 0;
        int? recordBytesMax = TopicSetting.FindRecordBytesMax(topic.Config);
        foreach (RecordView record in batch)
        {
            if (messages.Count == MessageBatchLimits.MessagesMax)
            {
                encoded.Add(EncodedBatch.Seal(messages, largestValueBytes));
                int next = unchecked((numbers?.First ?? 0) + MessageBatchLimits.MessagesMax) & int.MaxValue;
                numbers = numbers is { } before ? before with { First = next, SettledFrom = null } : null;
                messages = Begin(topic.Name, partition, numbers, batch);
            }

            if (record.Key is null && topic.Config.Compaction is not null)
            {
                throw MissingKeys(topic.Name, batch);
            }

            if (recordBytesMax is { } bytesMax)
            {
                RequireSize(record, bytesMax);
            }

            largestValueBytes = Math.Max(largestValueBytes, record.Value?.Length ?? 0);
            Add(messages, record, allowedMs);
        }

        encoded.Add(EncodedBatch.Seal(messages, largestValueBytes));
        return encoded;
    }

    private static MessageBatchWriter Begin(string topic, int partition, RecordNumbers? numbers, RecordBatch batch)
    {
        int parts = ((batch.Count - 1) / MessageBatchLimits.MessagesMax) + 1;
        var messages =
            new MessageBatchWriter(LogRecordHeader.Bytes, ((batch.Bytes + (batch.Count * GrowthBytes)) / parts) + HeaderBytesMax);
        if (numbers is not null)
        {
            messages.Begin(topic, partition, numbers.Value);
        }
        else
        {
            messages.Begin(topic, partition);
        }

        return messages;
    }

    private static void Add(MessageBatchWriter messages, in RecordView record, (long Min, long Max) allowedMs)
    {
        if (record.TimestampMs > allowedMs.Max || (record.TimestampMs >= 0 && record.TimestampMs < allowedMs.Min))
        {
            throw new KafkaException(
                KafkaError.InvalidTimestamp,
                $"the record timestamp {record.TimestampMs} is out of range; "
                + $"it must be between {allowedMs.Min} and {allowedMs.Max} milliseconds since the Unix epoch");
        }

        var message = new MessageContent
        {
            TakesBytes = true,
            Key = Field(record.Key),
            Payload = Field(record.Value),
            ClientTimestampUs = record.TimestampMs < 0 ? null : record.TimestampMs * 1_000,
            Headers = record.HeaderCount == 0 ? [] : ReadHeaders(record),
        };
        if (!messages.TryAdd(message, out MessageBatchError error))
        {
            throw KafkaProblems.Of(error);
        }
    }

    private static void RequireSize(in RecordView record, int bytesMax)
    {
        int bytes = (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
        foreach (RecordHeader header in record.Headers)
        {
            bytes += header.Name.Length + (header.Value?.Length ?? 0);
        }

        if (bytes > bytesMax)
        {
            throw new KafkaException(
                KafkaError.MessageTooLarge,
                $"a record has {bytes} bytes of key, value and headers, but the topic's max.message.bytes is {bytesMax}; "
                + "send a smaller record, or raise the limit");
        }
    }

    private static (long Min, long Max) FindAllowedTimes(KafkaConfigs configs, long nowMs)
    {
        if (configs.Text.Length == 0 || configs.IsLogAppendTime)
        {
            return (0, StoredRecords.TimestampMsMax);
        }

        long difference = configs.FindDurationMs("message.timestamp.difference.max.ms") ?? StoredRecords.TimestampMsMax;
        return (
            Math.Max(0, nowMs - (configs.FindDurationMs("message.timestamp.before.max.ms") ?? difference)),
            Math.Min(
                StoredRecords.TimestampMsMax, nowMs + (configs.FindDurationMs("message.timestamp.after.max.ms") ?? difference)));
    }

    private static KafkaException MissingKeys(string topic, RecordBatch batch)
    {
        var indexes = new List<int>();
        int index = 0;
        foreach (RecordView record in batch)
        {
            if (record.Key is null && indexes.Count < RecordErrorsMax)
            {
                indexes.Add(index);
            }

            index++;
        }

        return new KafkaException(KafkaError.InvalidRecord, $"topic \"{topic}\" is compacted, so every record must have a key")
        {
            RecordIndexes = indexes,
        };
    }

    private static MessageField Field(ReadOnlyMemory<byte>? value) => value is { } bytes ? bytes.Span : default(MessageField);

    private static MessageHeader[] ReadHeaders(RecordView record)
    {
        if (record.HeaderCount > MessageBatchLimits.WideHeadersMax)
        {
            return OverflowHeader.Collapse(record);
        }

        var headers = new MessageHeader[record.HeaderCount];
        int position = 0;
        foreach (RecordHeader header in record.Headers)
        {
            headers[position++] = MessageHeader.OfBytes(Encoding.UTF8.GetString(header.Name.Span), header.Value);
        }

        return headers;
    }
}

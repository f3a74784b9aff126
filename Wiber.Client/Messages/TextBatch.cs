using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Wiber.Client.Messages;

/// <summary>
/// Converts batches for readers that support only version 1. A null payload becomes empty, and binary or oversized keys and
/// headers are omitted.
/// </summary>
internal static class TextBatch
{
    /// <summary>Copies a version 2 batch as version 1, preserving the position of every message.</summary>
    /// <param name="batch">A complete batch.</param>
    /// <exception cref="ArgumentException">The batch is malformed.</exception>
    public static ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> batch)
    {
        bool isWhole = MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out MessageBatchError error);
        var copy = new ArrayBufferWriter<byte>(batch.Length);
        if (isWhole)
        {
            WriteHead(copy, batch, reader.Topic.Length, reader.Numbers is not null, reader.ChosenOutOf > 0);
        }

        var scratch = new MessageBatchWriter();
        while (isWhole && reader.MoveNext())
        {
            ReadOnlySpan<byte> message = reader.Current.IsWide ? Encode(reader.Current, scratch) : batch[reader.CurrentRange];
            Span<byte> length = copy.GetSpan(sizeof(ulong));
            copy.Advance(Varint.Write(length, message.Length));
            copy.Write(message);
        }

        error = isWhole ? reader.Error : error;
        return error == MessageBatchError.None
            ? copy.WrittenMemory
            : throw new ArgumentException(
                new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString(), nameof(batch));
    }

    private static void WriteHead(
        ArrayBufferWriter<byte> copy, ReadOnlySpan<byte> batch, int topicBytes, bool isNumbered, bool isChosenByLeader)
    {
        int bytes = MessageBatchFormat.HeaderBytes + topicBytes + (isChosenByLeader ? MessageBatchFormat.PartitionCountBytes : 0);
        Span<byte> head = copy.GetSpan(bytes)[..bytes];
        batch[..bytes].CopyTo(head);
        head[0] = MessageBatchFormat.FirstVersion;
        if (isNumbered)
        {
            head[MessageBatchFormat.FlagsOffset] = 0;
            head.Slice(MessageBatchFormat.ProducerIdOffset, 2 * sizeof(ulong)).Clear();
        }

        copy.Advance(bytes);
    }

    private static ReadOnlySpan<byte> Encode(in MessageView message, MessageBatchWriter scratch)
    {
        scratch.Begin("t");
        bool isAdded = scratch.TryAdd(
            new MessageContent
            {
                Id = Field(message, MessageFields.Id, message.Id),
                Key = IsText(message.Key, MessageBatchLimits.KeyBytesMax, isLine: true)
                    ? Field(message, MessageFields.Key, message.Key)
                    : default,
                Sender = Field(message, MessageFields.Sender, message.Sender),
                Recipient = Field(message, MessageFields.Recipient, message.Recipient),
                ContentType = Field(message, MessageFields.ContentType, message.ContentType),
                ClientTimestampUs = message.ClientTimestampUs,
                ClientClock = message.ClientClock,
                Headers = TextHeaders(message.Headers),
                Payload = message.Payload,
            },
            out MessageBatchError error);
        if (!isAdded || !MessageBatchReader.TryOpen(scratch.Body.Span, out MessageBatchReader reader, out error) || !reader.Skip())
        {
            throw new ArgumentException(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch).ToString(), nameof(message));
        }

        return scratch.Body.Span[reader.CurrentRange];
    }

    private static MessageField Field(in MessageView message, MessageFields field, ReadOnlySpan<byte> value) =>
        message.Has(field) ? value : default(MessageField);

    private static MessageHeader[] TextHeaders(MessageHeaderReader headers)
    {
        var text = new List<MessageHeader>();
        while (headers.MoveNext() && text.Count < MessageBatchLimits.HeadersMax)
        {
            if (IsText(headers.Name, MessageBatchLimits.HeaderNameBytesMax, isLine: true)
                && IsText(headers.Value, MessageBatchLimits.HeaderValueBytesMax, isLine: false))
            {
                text.Add(new MessageHeader(Encoding.UTF8.GetString(headers.Name), Encoding.UTF8.GetString(headers.Value)));
            }
        }

        return [.. text];
    }

    private static bool IsText(ReadOnlySpan<byte> value, int bytesMax, bool isLine) =>
        value.Length <= bytesMax
        && (isLine ? MessageRules.CheckLine(value) == MessageBatchError.None : Utf8.IsValid(value));
}

using System.Buffers;
using System.Buffers.Binary;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;

namespace Wiber.Kafka.Reading;

/// <summary>
/// Answers with messages as Wiber's nodes do: each encoded in a <see cref="StoredMessageFrame"/>. A record that exceeds the
/// limits of
/// that encoding is sent as JSON, which loses details such as the payload's type. So the two kinds never share a response.
/// </summary>
internal static class FetchAnswerWriter
{
    /// <param name="context">The request.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="page">The records.</param>
    /// <param name="isBackward">Whether the client continues before the page instead of after it.</param>
    public static async Task WriteAsync(HttpContext context, string topic, Page page, bool isBackward = false)
    {
        var frames = new ArrayBufferWriter<byte>();
        bool isEncoded = TryEncode(topic, page.Records, frames);
        if (!isEncoded)
        {
            page = isBackward
                ? page.TakeLast(CountAlike(topic, page.Records.Reverse()))
                : page.TakeFirst(CountAlike(topic, page.Records));
            frames.Clear();
            isEncoded = TryEncode(topic, page.Records, frames);
        }

        var answer = new FetchAnswer
        {
            Messages = [],
            NextOffset = page.Next.Count == 1 ? page.Next[0].Offset : 0,
            EndOffset = page.End,
            Cursor = FetchEndpoint.ToCursor(page.Next),
            Complete = page.IsComplete,
            Before = page.Before,
        };
        if (!isEncoded)
        {
            await context.Response.WriteAsJsonAsync(
                answer with { Messages = [.. page.Records.Select(each => each.ToMessage())] },
                WiberJsonContext.Default.FetchAnswer,
                cancellationToken: context.RequestAborted);
            return;
        }

        byte[] document = JsonSerializer.SerializeToUtf8Bytes(answer, WiberJsonContext.Default.FetchAnswer);
        byte[] mark = new byte[StoredMessageFrame.MarkBytes];
        mark[0] = StoredMessageFrame.Mark;
        BinaryPrimitives.WriteInt32LittleEndian(mark.AsSpan(1), document.Length);
        context.Response.ContentType = StoredMessageFrame.MediaType;
        context.Response.ContentLength = mark.Length + document.Length + frames.WrittenCount;
        await context.Response.Body.WriteAsync(mark, context.RequestAborted);
        await context.Response.Body.WriteAsync(document, context.RequestAborted);
        await context.Response.Body.WriteAsync(frames.WrittenMemory, context.RequestAborted);
    }

    /// <summary>Counts the leading records that all can be encoded, or all cannot.</summary>
    private static int CountAlike(string topic, IEnumerable<StoredRecord> records)
    {
        if (!TopicName.TryValidate(topic, out _))
        {
            return records.Count();
        }

        var batch = new MessageBatchWriter();
        bool? first = null;
        return records.TakeWhile(record =>
        {
            batch.Begin(topic);
            bool fits = batch.TryAdd(record.ToContent(), out _);
            return fits == (first ??= fits);
        }).Count();
    }

    /// <summary>Encodes messages in batches, and gives each its frame.</summary>
    private static bool TryEncode(string topic, IReadOnlyList<StoredRecord> records, ArrayBufferWriter<byte> frames)
    {
        if (!TopicName.TryValidate(topic, out _))
        {
            return false;
        }

        var batch = new MessageBatchWriter();
        int written = 0;
        while (written < records.Count)
        {
            batch.Begin(topic);
            while (written + batch.Count < records.Count)
            {
                if (!batch.TryAdd(records[written + batch.Count].ToContent(), out MessageBatchError error))
                {
                    bool isFull = error is MessageBatchError.BatchTooLarge or MessageBatchError.TooManyMessages;
                    if (!isFull || batch.Count == 0)
                    {
                        return false;
                    }

                    break;
                }
            }

            WriteFrames(batch.Body.Span, records, written, frames);
            written += batch.Count;
        }

        return true;
    }

    private static void WriteFrames(
        ReadOnlySpan<byte> encoded, IReadOnlyList<StoredRecord> records, int first, ArrayBufferWriter<byte> frames)
    {
        // In the upper 52 bits, see StoredMessageFrame.
        const int HybridTimeShift = 12;
        if (!MessageBatchReader.TryOpen(encoded, out MessageBatchReader batch, out MessageBatchError error))
        {
            throw new InvalidOperationException($"internal error: the Kafka bridge encoded an invalid batch: {error}");
        }

        while (batch.Skip())
        {
            StoredRecord record = records[first + batch.Position];
            ReadOnlySpan<byte> message = encoded[batch.CurrentRange];
            Span<byte> frame = frames.GetSpan(StoredMessageFrame.HeaderBytes + message.Length);
            new StoredMessageFrame
            {
                MessageBytes = message.Length,
                Partition = record.Partition,
                Offset = record.Offset,
                TimestampUs = record.TimestampUs,
                HybridTime = (ulong)record.TimestampUs << HybridTimeShift,
                Term = 0,

                // Offset and partition are the id of a message that has none.
                LogIndex = (ulong)record.Offset,
                Position = record.Partition,
                ClockBound = ClockBound.Unknown,
            }.Write(frame);
            message.CopyTo(frame[StoredMessageFrame.HeaderBytes..]);
            frames.Advance(StoredMessageFrame.HeaderBytes + message.Length);
        }
    }
}

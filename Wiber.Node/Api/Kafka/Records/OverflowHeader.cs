using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka.Records;

/// <summary>
/// Stores the middle headers of a record in a single header, because released readers reject a message with more than
/// <see cref="MessageBatchLimits.WideHeadersMax"/>. Its value is those headers in Kafka's record format, without a count.
/// </summary>
internal static class OverflowHeader
{
    /// <summary>The leading and trailing headers leave space for those of a dead letter.</summary>
    private const int LeadingCount = 128;

    private const int TrailingCount = 64;

    private static ReadOnlySpan<byte> Name => "wiber-overflow"u8;

    /// <summary>Returns the headers to store for a record that has too many.</summary>
    /// <exception cref="KafkaException">The middle headers are too large, or one has a reserved name.</exception>
    public static MessageHeader[] Collapse(RecordView record)
    {
        var headers = new List<MessageHeader>();
        var nested = new ArrayBufferWriter<byte>();
        int left = record.HeaderCount;
        foreach (RecordHeader header in record.Headers)
        {
            if (--left < TrailingCount || headers.Count < LeadingCount)
            {
                headers.Add(MessageHeader.OfBytes(Encoding.UTF8.GetString(header.Name.Span), header.Value));
            }
            else if (!MayNest(header.Name.Span) || !TryWrite(nested, header.Name) || !TryWrite(nested, header.Value))
            {
                throw new KafkaException(
                    KafkaError.InvalidRecord,
                    $"a record has {record.HeaderCount} headers; all but the first {LeadingCount} and the last {TrailingCount} "
                    + $"must fit in {MessageBatchLimits.WideHeaderValueBytesMax} bytes and have UTF-8 names "
                    + $"without the prefix \"wiber-\"; send at most {MessageBatchLimits.WideHeadersMax} headers");
            }
        }

        headers.Insert(LeadingCount, MessageHeader.OfBytes(Encoding.UTF8.GetString(Name), nested.WrittenMemory));
        return [.. headers];
    }

    /// <summary>Returns the producer's headers, or null if the message has too few headers to be a collapsed one.</summary>
    public static List<RecordHeader>? Expand(MessageHeaderReader stored)
    {
        if (stored.Remaining <= LeadingCount)
        {
            return null;
        }

        var headers = new List<RecordHeader>();
        bool isExpanded = false;
        while (stored.MoveNext())
        {
            byte[] value = stored.Value.ToArray();
            if (!isExpanded && stored.Name.SequenceEqual(Name) && Read(value) is { Count: > 0 } nested)
            {
                headers.AddRange(nested);
                isExpanded = true;
            }
            else
            {
                headers.Add(new RecordHeader(stored.Name.ToArray(), RecordView.Slice(value, 0, stored.IsNull ? -1 : value.Length)));
            }
        }

        return headers;
    }

    /// <summary>Admission must see Wiber's own headers, and consumers decode names as text.</summary>
    private static bool MayNest(ReadOnlySpan<byte> name) => !name.StartsWith("wiber-"u8) && Utf8.IsValid(name);

    private static bool TryWrite(ArrayBufferWriter<byte> target, ReadOnlyMemory<byte>? field)
    {
        ReadOnlySpan<byte> bytes = field.GetValueOrDefault().Span;
        target.Advance(ZigZag.Write(target.GetSpan(ZigZag.BytesMax), field?.Length ?? -1));
        if (target.WrittenCount + bytes.Length > MessageBatchLimits.WideHeaderValueBytesMax)
        {
            return false;
        }

        target.Write(bytes);
        return true;
    }

    /// <summary>Returns null for an invalid value: any producer can write a header of this name.</summary>
    private static List<RecordHeader>? Read(byte[] value)
    {
        var headers = new List<RecordHeader>();
        int position = 0;
        try
        {
            while (position < value.Length)
            {
                if (ReadField(value, ref position) is not { } name || !MayNest(name.Span))
                {
                    return null;
                }

                headers.Add(new RecordHeader(name, ReadField(value, ref position)));
            }

            return headers;
        }
        catch (KafkaException)
        {
            return null;
        }
    }

    private static ReadOnlyMemory<byte>? ReadField(byte[] source, ref int position)
    {
        int bytes = RecordView.ReadLength(source, ref position);
        ReadOnlyMemory<byte>? result = RecordView.Slice(source, position, bytes);
        position += Math.Max(bytes, 0);
        return result;
    }
}

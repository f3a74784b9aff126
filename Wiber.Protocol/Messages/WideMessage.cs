using System.Buffers.Binary;
using System.Text.Unicode;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// A message that text cannot hold, as programs of Kafka send them: key and header values of any bytes, longer ones, and null in place
/// of a payload or of a header's value. In front of its flags byte stands a byte that no other message begins with, and behind it one
/// with 1 for a null payload. The length of a header's value is one more than its bytes, and 0 for null. All else is as in other
/// messages.
/// </summary>
internal static class WideMessage
{
    /// <summary>A clock without a timestamp, which there cannot be.</summary>
    public const MessageFields Mark = MessageFields.ClientClock;

    /// <summary>The mark and both flags bytes.</summary>
    public const int HeadBytes = 3;

    private const byte NullPayload = 1;

    /// <summary>Reads what stands in front of the fields.</summary>
    public static bool TryOpen(ReadOnlySpan<byte> encoded, out MessageFields fields, out bool isPayloadNull)
    {
        fields = encoded.Length < HeadBytes ? MessageFields.None : (MessageFields)encoded[1];
        isPayloadNull = encoded.Length >= HeadBytes && encoded[2] == NullPayload;
        return encoded.Length >= HeadBytes && encoded[2] <= NullPayload;
    }

    public static void WriteHead(Span<byte> target, MessageFields fields, bool isPayloadNull)
    {
        target[0] = (byte)Mark;
        target[1] = (byte)fields;
        target[2] = isPayloadNull ? NullPayload : (byte)0;
    }

    /// <summary>What is written as the length of a header's value.</summary>
    public static int LengthOf(in MessageField value) => value.IsPresent ? value.MeasureBytes() + 1 : 0;

    public static ReadOnlySpan<byte> ReadNullable(scoped ref FieldCursor cursor, out bool isNull)
    {
        int length = cursor.ReadVarint();
        isNull = length == 0 && cursor.Error == MessageBatchError.None;
        return isNull ? default : cursor.ReadBytes(length - 1);
    }

    /// <summary>Whether a message that takes bytes has any that other messages cannot hold.</summary>
    public static bool IsNeeded(in MessageContent message)
    {
        if (!message.Payload.IsPresent || !IsText(message.Key, MessageBatchLimits.KeyBytesMax, isLine: true))
        {
            return true;
        }

        bool isNeeded = message.Headers.Length > MessageBatchLimits.HeadersMax;
        for (int position = 0; position < message.Headers.Length && !isNeeded; position++)
        {
            MessageHeader header = message.Headers[position];
            isNeeded = header.IsNull
                || !IsText(header.Name, MessageBatchLimits.HeaderNameBytesMax, isLine: true)
                || !IsText(header.ValueField, MessageBatchLimits.HeaderValueBytesMax, isLine: false);
        }

        return isNeeded;
    }

    private static bool IsText(in MessageField field, int bytesMax, bool isLine) =>
        field.MeasureBytes() <= bytesMax
        && (field.Bytes.IsEmpty
            || (isLine ? MessageRules.CheckLine(field.Bytes) == MessageBatchError.None : Utf8.IsValid(field.Bytes)));
}

/// <summary>
/// Represents the sequence numbers of a Kafka producer: one per message, counted per partition from 0 and wrapping around to 0.
/// </summary>
/// <param name="ProducerId">The unique producer ID.</param>
/// <param name="Epoch">The producer epoch, which increases when a producer restarts under the same ID.</param>
/// <param name="First">The sequence number of the first message in the batch.</param>
internal readonly record struct RecordNumbers(long ProducerId, short Epoch, int First)
{
    private const int EpochShift = 32;
    private const int TopicShift = 48;

    /// <summary>
    /// Gets the topic incarnation that the numbers belong to, from <see cref="MarkOf"/>, or 0 for any. A topic recreated while
    /// the batch was in flight must reject it, because the producer's earlier batches might have gone to the old topic.
    /// </summary>
    public ushort TopicMark { get; init; }

    /// <summary>
    /// Gets the first of the sequence numbers before <see cref="First"/> for which the producer no longer expects a response.
    /// Any that are not stored went to an earlier topic with the same name. The value is null if the batch directly follows the
    /// previous one, or if that is unknown.
    /// </summary>
    public int? SettledFrom { get; init; }

    /// <summary>As a batch's header holds it.</summary>
    internal ulong Sequence => ((ulong)TopicMark << TopicShift) | ((ulong)(ushort)Epoch << EpochShift) | (uint)First;

    /// <summary>Returns a value that distinguishes successive topics with the same name.</summary>
    /// <param name="topicNumber">The number that the cluster assigned to the topic.</param>
    public static ushort MarkOf(int topicNumber) => (ushort)((topicNumber % ushort.MaxValue) + 1);

    /// <summary>Replaces the producer ID and sequence number of an encoded batch with these numbers, in place.</summary>
    /// <param name="batch">A valid batch.</param>
    /// <returns>False if the batch has flags or <see cref="SettledFrom"/> is set, because the header would change size.</returns>
    public bool TryWriteTo(Span<byte> batch)
    {
        if (batch[MessageBatchFormat.FlagsOffset] != 0 || SettledFrom is not null)
        {
            return false;
        }

        batch[0] = MessageBatchFormat.SecondVersion;
        batch[MessageBatchFormat.FlagsOffset] = MessageBatchFormat.NumberedByRecord;
        BinaryPrimitives.WriteInt64LittleEndian(batch[MessageBatchFormat.ProducerIdOffset..], ProducerId);
        BinaryPrimitives.WriteUInt64LittleEndian(batch[MessageBatchFormat.SequenceOffset..], Sequence);
        return true;
    }

    internal static RecordNumbers Of(ulong producerId, ulong sequence, int? settledFrom) =>
        new(unchecked((long)producerId), unchecked((short)(sequence >> EpochShift)), unchecked((int)sequence))
        {
            TopicMark = (ushort)(sequence >> TopicShift),
            SettledFrom = settledFrom,
        };
}

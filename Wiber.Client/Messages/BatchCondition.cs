using System.Buffers.Binary;

namespace Wiber.Client.Messages;

/// <summary>
/// The expected offset in the header of a conditional batch, which has one message. The leader adds it, and nodes remove it before they
/// return the batch, because released clients reject its flag. Every batch that is passed here must have a valid header.
/// </summary>
internal static class BatchCondition
{
    public static long? Find(ReadOnlySpan<byte> batch) => (batch[MessageBatchFormat.FlagsOffset] & MessageBatchFormat.Conditional) == 0
        ? null
        : BinaryPrimitives.ReadInt64LittleEndian(batch[(FindMessages(batch) - sizeof(long))..]);

    public static byte[] Add(ReadOnlySpan<byte> batch, long expectedOffset)
    {
        int messages = FindMessages(batch);
        byte[] copy = new byte[batch.Length + sizeof(long)];
        batch[..messages].CopyTo(copy);
        BinaryPrimitives.WriteInt64LittleEndian(copy.AsSpan(messages), expectedOffset);
        batch[messages..].CopyTo(copy.AsSpan(messages + sizeof(long)));
        copy[MessageBatchFormat.FlagsOffset] |= MessageBatchFormat.Conditional;
        return copy;
    }

    public static byte[] Remove(ReadOnlySpan<byte> batch)
    {
        int messages = FindMessages(batch);
        byte[] copy = [.. batch[..(messages - sizeof(long))], .. batch[messages..]];
        copy[MessageBatchFormat.FlagsOffset] ^= MessageBatchFormat.Conditional;
        return copy;
    }

    private static int FindMessages(ReadOnlySpan<byte> batch) => MessageBatchFormat.HeaderBytes
        + BinaryPrimitives.ReadUInt16LittleEndian(batch[MessageBatchFormat.TopicBytesOffset..])
        + MessageBatchFormat.BytesAfterTopic(batch[MessageBatchFormat.FlagsOffset]);
}

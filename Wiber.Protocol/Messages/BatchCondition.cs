using System.Buffers.Binary;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// The expected offset in the header of a conditional batch. The leader adds it, and nodes remove it before they return the
/// batch, because released clients reject its flag. Every batch that is passed here must have a valid header.
/// </summary>
internal static class BatchCondition
{
    public static long? Find(ReadOnlySpan<byte> batch) => (batch[MessageBatchFormat.FlagsOffset] & MessageBatchFormat.Conditional) == 0
        ? null
        : BinaryPrimitives.ReadInt64LittleEndian(batch[(FindMessages(batch) - sizeof(long))..]);

    /// <summary>Identifies the messages of the key, in all partitions, against which the leader has checked the condition.</summary>
    public static ulong? FindWitness(ReadOnlySpan<byte> batch) => (batch[MessageBatchFormat.FlagsOffset] & MessageBatchFormat.Witnessed) == 0
        ? null
        : BinaryPrimitives.ReadUInt64LittleEndian(batch[(FindMessages(batch) - sizeof(long) - sizeof(ulong))..]);

    public static byte[] Add(ReadOnlySpan<byte> batch, long expectedOffset, ulong? witness = null)
    {
        int start = FindMessages(batch);
        int bytes = MeasureCondition(witness);
        byte[] copy = new byte[batch.Length + bytes];
        batch[..start].CopyTo(copy);
        if (witness is { } value)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(copy.AsSpan(start), value);
            copy[MessageBatchFormat.FlagsOffset] |= MessageBatchFormat.Witnessed;
        }

        BinaryPrimitives.WriteInt64LittleEndian(copy.AsSpan(start + bytes - sizeof(long)), expectedOffset);
        batch[start..].CopyTo(copy.AsSpan(start + bytes));
        copy[MessageBatchFormat.FlagsOffset] |= MessageBatchFormat.Conditional;
        return copy;
    }

    public static byte[] Remove(ReadOnlySpan<byte> batch)
    {
        int messages = FindMessages(batch);
        byte[] copy = [.. batch[..(messages - MeasureCondition(FindWitness(batch)))], .. batch[messages..]];
        copy[MessageBatchFormat.FlagsOffset] = RemoveFlags(copy[MessageBatchFormat.FlagsOffset]);
        return copy;
    }

    /// <summary>A witness without a condition is invalid, so its flag stays.</summary>
    public static byte RemoveFlags(byte flags) => (flags & MessageBatchFormat.Conditional) == 0
        ? flags
        : (byte)(flags & ~(MessageBatchFormat.Conditional | MessageBatchFormat.Witnessed));

    private static int MeasureCondition(ulong? witness) => sizeof(long) + (witness is null ? 0 : sizeof(ulong));

    private static int FindMessages(ReadOnlySpan<byte> batch) => MessageBatchFormat.HeaderBytes
        + BinaryPrimitives.ReadUInt16LittleEndian(batch[MessageBatchFormat.TopicBytesOffset..])
        + MessageBatchFormat.BytesAfterTopic(batch[MessageBatchFormat.FlagsOffset]);
}

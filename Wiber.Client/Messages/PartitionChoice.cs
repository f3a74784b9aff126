using System.Buffers.Binary;

namespace Wiber.Client.Messages;

/// <summary>Records in a batch the partition that a node chose on the client's behalf.</summary>
internal static class PartitionChoice
{
    /// <summary>The number of bytes by which the batch grows.</summary>
    public const int AddedBytes = MessageBatchFormat.PartitionCountBytes;

    /// <summary>Copies a batch and sets the chosen partition in the copy.</summary>
    /// <param name="batch">A complete batch with a client-specified partition, which is replaced.</param>
    /// <param name="target">The destination, <see cref="AddedBytes"/> longer than the batch.</param>
    /// <param name="partition">The chosen partition.</param>
    /// <param name="partitions">The partition count from which it was chosen.</param>
    public static void Write(ReadOnlySpan<byte> batch, Span<byte> target, int partition, int partitions)
    {
        int headBytes = MessageBatchFormat.HeaderBytes
            + BinaryPrimitives.ReadUInt16LittleEndian(batch[MessageBatchFormat.TopicBytesOffset..]);
        batch[..headBytes].CopyTo(target);
        target[MessageBatchFormat.FlagsOffset] = MessageBatchFormat.ChosenByLeader;
        BinaryPrimitives.WriteInt32LittleEndian(target[MessageBatchFormat.PartitionOffset..], partition);
        BinaryPrimitives.WriteUInt16LittleEndian(target[headBytes..], (ushort)partitions);
        batch[headBytes..].CopyTo(target[(headBytes + AddedBytes)..]);
    }
}

namespace Wiber.Client.Messages;

/// <summary>
/// Maps a key to a partition: the CRC-32C of the key (UTF-8 if it is text) modulo the number of partitions. Nodes and clients
/// in all languages use this function.
/// </summary>
public static class KeyPartition
{
    /// <summary>Returns the zero-based partition for a key.</summary>
    /// <param name="key">The key. A key that is too long or contains an unpaired surrogate maps to partition 0.</param>
    /// <param name="partitions">The number of partitions, at least 1.</param>
    public static int Of(in MessageField key, int partitions)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partitions, 1);
        int bytes = key.MeasureBytes();
        if (partitions == 1 || bytes > MessageBatchLimits.WideKeyBytesMax)
        {
            return 0;
        }

        Span<byte> utf8 = bytes > MessageBatchLimits.KeyBytesMax
            ? new byte[bytes]
            : stackalloc byte[MessageBatchLimits.KeyBytesMax];
        return key.TryWrite(utf8[..bytes]) ? (int)(Crc32C.Compute(utf8[..bytes]) % (uint)partitions) : 0;
    }
}

using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Maps a key to a partition: the hash of the key (UTF-8 if it is text) modulo the number of partitions. The hash is CRC-32C
/// unless the topic specifies another.
/// </summary>
internal static class KeyPartition
{
    /// <summary>Returns the zero-based partition for a key.</summary>
    /// <param name="key">The key. A key that is too long or contains an unpaired surrogate maps to partition 0.</param>
    /// <param name="partitions">The number of partitions, at least 1.</param>
    public static int Of(in MessageField key, int partitions) => Of(key, partitions, KeyHashKind.Crc32C);

    /// <summary>Returns the zero-based partition for a key in a topic with the specified key hash.</summary>
    /// <param name="key">The key. A key that is too long or contains an unpaired surrogate maps to partition 0.</param>
    /// <param name="partitions">The number of partitions, at least 1.</param>
    /// <param name="hash">The topic's key hash.</param>
    public static int Of(in MessageField key, int partitions, KeyHashKind hash)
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
        return key.TryWrite(utf8[..bytes]) ? (int)(Hash(utf8[..bytes], hash) % (uint)partitions) : 0;
    }

    private static uint Hash(ReadOnlySpan<byte> key, KeyHashKind hash) => hash switch
    {
        KeyHashKind.Crc32C => Crc32C.Compute(key),
        KeyHashKind.Murmur2 => KafkaKeyHashes.Murmur2(key),
        KeyHashKind.Crc32 => KafkaKeyHashes.Crc32(key),
        _ => throw new ArgumentOutOfRangeException(nameof(hash), hash, "unknown key hash"),
    };
}

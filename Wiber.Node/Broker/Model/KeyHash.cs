using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// Identifies a key of a partition by 128 bits of its SHA-256 hash. Keys themselves never reach the state store, so a deleted one
/// cannot remain in its free pages, its write-ahead log or its copies.
/// </summary>
internal readonly record struct KeyHash(int Topic, ulong High, ulong Low)
{
    public static KeyHash Of(int topic, int partition, ReadOnlySpan<byte> key) => Of(topic, key).In(partition);

    /// <summary>The expensive part of the hash, which all partitions share. Complete it with <see cref="In"/>.</summary>
    public static KeyHash Of(int topic, ReadOnlySpan<byte> key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key, hash);
        return new KeyHash(
            topic,
            BinaryPrimitives.ReadUInt64BigEndian(hash),
            BinaryPrimitives.ReadUInt64BigEndian(hash[sizeof(ulong)..]));
    }

    public KeyHash In(int partition) => this with { High = High ^ RollingHash.Mix(0, (ulong)partition) };
}

/// <summary>The latest message of a key.</summary>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">Its offset.</param>
/// <param name="Bytes">Its share of the log record, or the result of <see cref="Topics.KeyIndex.EncodeTombstone"/>.</param>
internal readonly record struct KeyPlace(int Partition, long Offset, int Bytes)
{
    public bool IsTombstone => Bytes <= 0;
}

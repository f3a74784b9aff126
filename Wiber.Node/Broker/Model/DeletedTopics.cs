using System.Buffers.Binary;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// The last deletions of topics. A producer may skip sequence numbers in a recreated topic, because the previous topic of that name
/// may have acknowledged them. That concerns only the batches that were in flight, so older deletions are dropped.
/// </summary>
/// <param name="Bytes">For each deletion, newest first and little-endian: i64 hash of the name, u64 producer id of that time.</param>
internal readonly record struct DeletedTopics(ReadOnlyMemory<byte> Bytes)
{
    /// <summary>Replicated.</summary>
    public const int CountMax = 256;

    private const int ItemBytes = 16;

    public DeletedTopics Add(string name, ulong producerId)
    {
        byte[] bytes = [.. new byte[ItemBytes], .. Bytes.Span[..Math.Min(Bytes.Length, (CountMax - 1) * ItemBytes)]];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, Hash(name));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(long)), producerId);
        return new DeletedTopics(bytes);
    }

    /// <summary>Whether a topic of this name was deleted after the producer got its id.</summary>
    public bool WasDeletedAfter(string name, ulong producerId)
    {
        long hash = Hash(name);
        for (ReadOnlySpan<byte> items = Bytes.Span; !items.IsEmpty; items = items[ItemBytes..])
        {
            if (BinaryPrimitives.ReadInt64LittleEndian(items) == hash)
            {
                return producerId <= BinaryPrimitives.ReadUInt64LittleEndian(items[sizeof(long)..]);
            }
        }

        return false;
    }

    public bool Equals(DeletedTopics other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    public override int GetHashCode() => Bytes.Length;

    private static long Hash(string name) => DigestHash.Of().Add(name).Value;
}

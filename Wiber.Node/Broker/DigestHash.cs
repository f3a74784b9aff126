using System.Runtime.InteropServices;

namespace Wiber.Node.Broker;

/// <summary>A 64-bit hash of values in their order. The hashes of an unordered collection are summed.</summary>
internal readonly record struct DigestHash(long Value)
{
    /// <summary>Selects a shard with other bits than those that select a slice.</summary>
    public long ShardKey => Value >>> 32;

    public static DigestHash Of(params ReadOnlySpan<long> values) => default(DigestHash).Add(values);

    public static DigestHash Sum<T>(IEnumerable<T> items, Func<T, DigestHash> hash)
    {
        long sum = 0;
        foreach (T item in items)
        {
            sum += hash(item).Value;
        }

        return new DigestHash(sum);
    }

    public DigestHash Add(params ReadOnlySpan<long> values)
    {
        ulong hash = (ulong)Value;
        foreach (long value in values)
        {
            hash = RollingHash.Mix(hash, (ulong)value);
        }

        return new DigestHash((long)hash);
    }

    public DigestHash Add(DigestHash other) => Add(other.Value);

    /// <summary>Null equals the empty string, as in the state store.</summary>
    public DigestHash Add(string? text) => AddBytes(MemoryMarshal.AsBytes(text.AsSpan()));

    public DigestHash AddBytes(ReadOnlySpan<byte> bytes)
    {
        long tail = 0;
        foreach (byte each in bytes[^(bytes.Length % sizeof(long))..])
        {
            tail = (tail << 8) | each;
        }

        return Add(MemoryMarshal.Cast<byte, long>(bytes)).Add(tail, bytes.Length);
    }
}

/// <summary>The part of the large collections that one digest covers: every <paramref name="Count"/>th item.</summary>
internal readonly record struct DigestSlice(int Number, int Count)
{
    /// <summary>Encoded data counts as one row for this many bytes.</summary>
    public const int BytesPerRow = 64;

    public bool Contains(long key) => (ulong)key % (ulong)Count == (ulong)Number;

    /// <summary>Hashes the length of a list, and its items in this slice.</summary>
    public DigestHash Hash<TList>(TList list, int length, Func<TList, int, DigestHash> hashAt)
    {
        var hash = DigestHash.Of(length);
        for (int position = Number; position < length; position += Count)
        {
            hash = hash.Add(hashAt(list, position));
        }

        return hash;
    }
}

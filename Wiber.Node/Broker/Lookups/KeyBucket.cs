using System.Runtime.InteropServices;
using Wiber.Node.Broker.Compaction;

namespace Wiber.Node.Broker.Lookups;

/// <summary>
/// A row of <c>key_bucket</c>: the keys of a topic whose hashes share a prefix. The buckets form a buffered trie. New entries go
/// into the top level, and a full bucket moves all of its entries into its 4 children. A page write therefore stores many keys,
/// where a B-tree of random keys would write one page per key. The entry nearest to the top is the newest one of its key.
/// </summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Bits">The length of the prefix.</param>
/// <param name="Prefix">The first bits of the hashes.</param>
internal readonly record struct KeyBucket(int Topic, int Bits, uint Prefix)
{
    public const int TopBits = 9;

    /// <summary>
    /// An overflow writes one page per child. Four children take about 27 keys each, and sixteen would take 7 in half as many
    /// levels, which is twice the page writes per key.
    /// </summary>
    public const int BitsPerLevel = 2;

    private const int BitsMax = 29;
    private const int EntriesMin = 80;

    /// <summary>As many entries as fit into one page of 4 KiB.</summary>
    private const int EntriesMax = 135;

    /// <summary>The row id. The leading 1 tells the levels apart, and the children of a bucket are adjacent.</summary>
    public long Id => FirstIdOf(Topic) | (1L << Bits) | Prefix;

    /// <summary>Varies between buckets, because they fill at the same rate and would all overflow in one transaction.</summary>
    public int Capacity =>
        Bits == BitsMax ? int.MaxValue : EntriesMin + (int)(LogHash.Mix(0, (ulong)Id) % (EntriesMax - EntriesMin + 1));

    public static KeyBucket Of(int topic, int bits, ulong hash) => new(topic, bits, (uint)(hash >> (64 - bits)));

    public static long FirstIdOf(long topic) => topic << 32;

    public static int TopicOf(long id) => (int)(id >> 32);
}

/// <summary>An entry of a <see cref="KeyBucket"/>, as stored. The entries of a bucket are sorted by hash.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct KeyEntry(ulong High, ulong Low, long Offset, int Bytes, ushort Partition) : IComparable<KeyEntry>
{
    public KeyPlace Place => new(Partition, Offset, Bytes);

    public static KeyEntry Of(KeyHash key, KeyPlace place) =>
        new(key.High, key.Low, place.Offset, place.Bytes, (ushort)place.Partition);

    public static ReadOnlySpan<KeyEntry> Cast(ReadOnlySpan<byte> stored) => MemoryMarshal.Cast<byte, KeyEntry>(stored);

    public int CompareTo(KeyEntry other) => High != other.High ? High.CompareTo(other.High) : Low.CompareTo(other.Low);
}

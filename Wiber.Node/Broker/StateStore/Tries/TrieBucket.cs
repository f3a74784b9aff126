using System.Runtime.InteropServices;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>
/// The entries of a topic whose hashes share a prefix, in the order of their arrival. The buckets form a buffered trie: new entries
/// are appended to the top level, and a full bucket appends its entries to its 16 children. A page write therefore stores many
/// entries, where a B-tree of random keys would write one page for each. The newest entry of a hash is the last one in the bucket
/// that is nearest to the top.
/// </summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Bits">The length of the prefix.</param>
/// <param name="Prefix">The first bits of the hashes.</param>
internal readonly record struct TrieBucket(int Topic, int Bits, uint Prefix)
{
    public const int TopBits = 7;
    public const int BitsPerLevel = 4;

    /// <summary>As many entries as fit into a database page of 4 KiB.</summary>
    public const int PageEntries = 135;

    private const int BitsMax = 23;
    private const int PageBits = 4;
    private const int CapacityMax = PageEntries << PageBits;

    /// <summary>The row id. The leading 1 tells the levels apart, and the children of a bucket are adjacent.</summary>
    public long Id => FirstIdOf(Topic) | (1L << Bits) | Prefix;

    /// <summary>Varies between buckets, because they fill at the same rate and would all overflow in one transaction.</summary>
    public int Capacity => Bits == BitsMax ? int.MaxValue : CapacityMax - (int)(RollingHash.Mix(0, (ulong)Id) % (CapacityMax / 2));

    /// <summary>The row id after the last page that the bucket can have.</summary>
    public long EndPageId => PageId(1 << PageBits);

    public static TrieBucket Of(int topic, int bits, ulong hash) => new(topic, bits, (uint)(hash >> (64 - bits)));

    public static TrieBucket FromId(long id)
    {
        int bits = (int)uint.Log2((uint)id);
        return new TrieBucket((int)(id >> 32), bits, (uint)id ^ (1U << bits));
    }

    public static long FirstIdOf(long topic) => topic << 32;

    /// <summary>The number of full pages. The remaining entries are the tail, which has no limit on the last level.</summary>
    public static int PagesOf(int count) => Math.Min(count / PageEntries, 1 << PageBits);

    /// <summary>The row id of a page of a bucket. Only the lower half is shifted, so a topic has the same range in both tables.</summary>
    public long PageId(int page) => FirstIdOf(Topic) | (((uint)Id << PageBits) + (long)page);
}

/// <summary>An entry of a <see cref="TrieBucket"/>, as stored.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct TrieEntry(ulong High, ulong Low, long Offset, int Bytes, ushort Partition)
{
    public KeyPlace Place => new(Partition, Offset, Bytes);

    public ushort Fingerprint => (ushort)Low;

    public static TrieEntry Of(KeyHash key, KeyPlace place) =>
        new(key.High, key.Low, place.Offset, place.Bytes, (ushort)place.Partition);

    public static ReadOnlySpan<TrieEntry> Cast(ReadOnlySpan<byte> stored) => MemoryMarshal.Cast<byte, TrieEntry>(stored);
}

/// <summary>What a lookup needs to know of a bucket. With it, the lookup reads only a page that probably has its hash.</summary>
/// <param name="Id">The bucket's row id.</param>
/// <param name="HasChildren">Whether the bucket has ever moved entries down.</param>
/// <param name="Fingerprints">16 bits of the hash of each entry, in the order of the entries. Never changed.</param>
/// <param name="UnchangedCount">After an append, the number of entries that the bucket had before it; otherwise 0.</param>
internal readonly record struct BucketSummary(long Id, bool HasChildren, ushort[] Fingerprints, int UnchangedCount = 0);

using System.Numerics;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Indexes;

/// <summary>The state of 64 consecutive offsets of a compacted partition, with one bit per offset.</summary>
/// <param name="Number">The first offset, divided by 64.</param>
/// <param name="Visible">The messages that can be read.</param>
/// <param name="Latest">The visible messages that are the latest of their key. The others are superseded.</param>
/// <param name="Tombstones">The latest messages that are tombstones.</param>
/// <param name="LatestBytes">The size of the latest messages.</param>
/// <param name="SupersededBytes">The size of the superseded messages.</param>
/// <param name="TombstoneExcess">
/// The part of <paramref name="LatestBytes"/> by which tombstones exceed their minimum size. They expire without a lookup of their key.
/// </param>
internal readonly record struct LiveBlock(
    long Number, ulong Visible, ulong Latest, ulong Tombstones, int LatestBytes, int SupersededBytes, int TombstoneExcess)
{
    public const int Offsets = 64;

    /// <summary>The minimum size of a tombstone, and the size of one that was stored without any.</summary>
    private const int TombstoneBytes = 32;

    public long FirstOffset => Number * Offsets;

    public ulong Superseded => Visible & ~Latest;

    public int Count => BitOperations.PopCount(Visible);

    public int Bytes => LatestBytes + SupersededBytes;

    /// <summary>Two sizes in one number, which leaves the rows and digests of earlier cluster versions unchanged.</summary>
    public long PackedLatestBytes => ((long)TombstoneExcess << 32) + LatestBytes;

    public static LiveBlock Unpack(long number, ulong visible, ulong latest, ulong tombstones, long packedLatestBytes, int supersededBytes) =>
        new(number, visible, latest, tombstones, unchecked((int)packedLatestBytes), supersededBytes, (int)(packedLatestBytes >> 32));

    public static ulong BitOf(long offset) => 1UL << (int)(offset % Offsets);

    /// <summary>The bits of the offsets from one up to, but not including, another.</summary>
    public ulong Mask(long from, long to) => MaskBefore(to) & ~MaskBefore(from);

    public LiveBlock Add(KeyPlace message) => this with
    {
        Visible = Visible | BitOf(message.Offset),
        Latest = Latest | BitOf(message.Offset),
        Tombstones = message.IsTombstone ? Tombstones | BitOf(message.Offset) : Tombstones,
        LatestBytes = LatestBytes + SizeOf(message),
        TombstoneExcess = TombstoneExcess + ExcessOf(message),
    };

    public LiveBlock Supersede(KeyPlace message)
    {
        ulong latest = Latest & ~BitOf(message.Offset);
        int excess = (Tombstones & latest) == 0 ? TombstoneExcess : Math.Min(ExcessOf(message), TombstoneExcess);
        int bytes = latest == 0 ? LatestBytes : Math.Min(message.IsTombstone ? TombstoneBytes + excess : message.Bytes, LatestBytes);
        return this with
        {
            Latest = latest,
            Tombstones = Tombstones & latest,
            LatestBytes = LatestBytes - bytes,
            SupersededBytes = SupersededBytes + bytes,
            TombstoneExcess = TombstoneExcess - excess,
        };
    }

    /// <summary>Keeps only some offsets. If that splits the values, the tombstones or the superseded messages, their size is an average.</summary>
    public LiveBlock Keep(ulong mask)
    {
        int valueBytes = Math.Max(0, LatestBytes - (TombstoneBytes * BitOperations.PopCount(Tombstones)) - TombstoneExcess);
        int excess = Share(TombstoneExcess, Tombstones, mask);
        return new LiveBlock(
            Number,
            Visible & mask,
            Latest & mask,
            Tombstones & mask,
            Share(valueBytes, Latest & ~Tombstones, mask) + (TombstoneBytes * BitOperations.PopCount(Tombstones & mask)) + excess,
            Share(SupersededBytes, Superseded, mask),
            excess);
    }

    private static int SizeOf(KeyPlace message) => message.IsTombstone ? TombstoneBytes + ExcessOf(message) : message.Bytes;

    private static int ExcessOf(KeyPlace message) => message.IsTombstone ? Math.Max(0, -message.Bytes - TombstoneBytes) : 0;

    private static int Share(int bytes, ulong bits, ulong mask) =>
        bits == 0 ? 0 : (int)((long)bytes * BitOperations.PopCount(bits & mask) / BitOperations.PopCount(bits));

    private ulong MaskBefore(long offset) =>
        offset <= FirstOffset ? 0 : offset - FirstOffset >= Offsets ? ulong.MaxValue : BitOf(offset) - 1;
}

using System.Numerics;

namespace Wiber.Node.Broker.Compaction;

/// <summary>The state of 64 consecutive offsets of a compacted partition, with one bit per offset.</summary>
/// <param name="Number">The first offset, divided by 64.</param>
/// <param name="Visible">The messages that can be read.</param>
/// <param name="Latest">The visible messages that are the latest of their key. The others are superseded.</param>
/// <param name="Tombstones">The latest messages that are tombstones.</param>
/// <param name="LatestBytes">The size of the latest messages.</param>
/// <param name="SupersededBytes">The size of the superseded messages.</param>
internal readonly record struct LiveBlock(
    long Number, ulong Visible, ulong Latest, ulong Tombstones, int LatestBytes, int SupersededBytes)
{
    public const int Offsets = 64;

    /// <summary>Tombstones expire without a lookup of their key, so they all count with this size.</summary>
    private const int TombstoneBytes = 32;

    public long FirstOffset => Number * Offsets;

    public ulong Superseded => Visible & ~Latest;

    public int Count => BitOperations.PopCount(Visible);

    public int Bytes => LatestBytes + SupersededBytes;

    public static ulong BitOf(long offset) => 1UL << (int)(offset % Offsets);

    /// <summary>The bits of the offsets from one up to, but not including, another.</summary>
    public ulong Mask(long from, long to) => MaskBefore(to) & ~MaskBefore(from);

    public LiveBlock Add(KeyPlace message) => this with
    {
        Visible = Visible | BitOf(message.Offset),
        Latest = Latest | BitOf(message.Offset),
        Tombstones = message.IsTombstone ? Tombstones | BitOf(message.Offset) : Tombstones,
        LatestBytes = LatestBytes + SizeOf(message),
    };

    public LiveBlock Supersede(KeyPlace message)
    {
        ulong latest = Latest & ~BitOf(message.Offset);
        int bytes = latest == 0 ? LatestBytes : Math.Min(SizeOf(message), LatestBytes);
        return this with
        {
            Latest = latest,
            Tombstones = Tombstones & latest,
            LatestBytes = LatestBytes - bytes,
            SupersededBytes = SupersededBytes + bytes,
        };
    }

    /// <summary>Keeps only some offsets. If that splits the latest or the superseded values, their size is an average.</summary>
    public LiveBlock Keep(ulong mask)
    {
        int valueBytes = Math.Max(0, LatestBytes - (TombstoneBytes * BitOperations.PopCount(Tombstones)));
        return new LiveBlock(
            Number,
            Visible & mask,
            Latest & mask,
            Tombstones & mask,
            Share(valueBytes, Latest & ~Tombstones, mask) + (TombstoneBytes * BitOperations.PopCount(Tombstones & mask)),
            Share(SupersededBytes, Superseded, mask));
    }

    private static int SizeOf(KeyPlace message) => message.IsTombstone ? TombstoneBytes : message.Bytes;

    private static int Share(int bytes, ulong bits, ulong mask) =>
        bits == 0 ? 0 : (int)((long)bytes * BitOperations.PopCount(bits & mask) / BitOperations.PopCount(bits));

    private ulong MaskBefore(long offset) =>
        offset <= FirstOffset ? 0 : offset - FirstOffset >= Offsets ? ulong.MaxValue : BitOf(offset) - 1;
}

using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Represents the metadata that a node sends in a frame before a stored batch: its position, and which of its messages are
/// readable. The layout is little-endian:
/// <code>
///  0 u8 version (3)   1 u8 flags      2 u16 clock bound (see <see cref="ClockBound"/>)   4 u32 partition
///  8 i64 base offset 16 i64 timestampUs               24 u64 hybrid time
/// 32 u64 term        40 u64 log index
/// 48 with flag 1, the positions that were stored: a bit each (see <see cref="PositionBits"/>)
///    with flag 2, the positions of those whose messages were removed since, in the same form
/// </code>
/// All other flags are zero. A message that was not stored is a duplicate and has no offset. The others, including removed
/// ones, have consecutive offsets from the base offset.
/// </summary>
internal sealed record BatchPlace
{
    /// <summary>The first byte of the frame, which distinguishes it from a batch frame.</summary>
    public const byte Version = 3;

    private const int FixedBytes = 48;
    private const byte HasStored = 1;
    private const byte HasRemoved = 2;

    /// <summary>Gets the zero-based partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the offset of the first stored message.</summary>
    public required long BaseOffset { get; init; }

    /// <summary>Gets the time at which the leader accepted the batch, in microseconds since the Unix epoch.</summary>
    public required long TimestampUs { get; init; }

    /// <summary>Gets the error bound of the leader's clock, in its encoded form.</summary>
    public ushort ClockBound { get; init; }

    /// <summary>
    /// Gets the hybrid logical clock value of the first message, which increases by one for each later position. The upper 52
    /// bits are microseconds since the Unix epoch, and the lower 12 bits are a counter.
    /// </summary>
    public required ulong HybridTime { get; init; }

    /// <summary>Gets the term of the leader that accepted the batch.</summary>
    public required ulong Term { get; init; }

    /// <summary>Gets the log index of the batch.</summary>
    public required ulong LogIndex { get; init; }

    /// <summary>
    /// Gets the stored positions as <see cref="PositionBits"/>. The value is empty if all messages were stored.
    /// </summary>
    public ReadOnlyMemory<byte> Stored { get; init; }

    /// <summary>
    /// Gets the stored positions whose messages have since been deleted or removed by retention, as <see cref="PositionBits"/>.
    /// The value is empty if there are none.
    /// </summary>
    public ReadOnlyMemory<byte> Removed { get; init; }

    /// <summary>Gets the encoded size in bytes.</summary>
    public int Bytes => FixedBytes + Stored.Length + Removed.Length;

    /// <summary>Determines whether the message at a position was stored, and therefore has an offset.</summary>
    public bool IsStored(int position) => Stored.IsEmpty || PositionBits.Contains(Stored.Span, position);

    /// <summary>Determines whether the message at a position is readable.</summary>
    public bool IsReadable(int position) =>
        IsStored(position) && (Removed.IsEmpty || !PositionBits.Contains(Removed.Span, position));

    /// <summary>Encodes the metadata.</summary>
    /// <param name="target">The destination, at least <see cref="Bytes"/> long.</param>
    public void Write(Span<byte> target)
    {
        target[0] = Version;
        target[1] = (byte)((Stored.IsEmpty ? 0 : HasStored) | (Removed.IsEmpty ? 0 : HasRemoved));
        BinaryPrimitives.WriteUInt16LittleEndian(target[2..], ClockBound);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], Partition);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], BaseOffset);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], TimestampUs);
        BinaryPrimitives.WriteUInt64LittleEndian(target[24..], HybridTime);
        BinaryPrimitives.WriteUInt64LittleEndian(target[32..], Term);
        BinaryPrimitives.WriteUInt64LittleEndian(target[40..], LogIndex);
        Stored.Span.CopyTo(target[FixedBytes..]);
        Removed.Span.CopyTo(target[(FixedBytes + Stored.Length)..]);
    }

    /// <summary>Tries to decode batch metadata. The position bitmaps refer to the source memory.</summary>
    /// <param name="source">The encoded metadata, without trailing data.</param>
    /// <param name="count">The number of messages in the batch.</param>
    /// <param name="place">The decoded metadata.</param>
    /// <param name="problem">On failure, a one-sentence description of the problem.</param>
    public static bool TryRead(
        ReadOnlyMemory<byte> source, int count, [NotNullWhen(true)] out BatchPlace? place, out string problem)
    {
        place = null;
        ReadOnlySpan<byte> head = source.Span;
        problem = FindProblem(head, count);
        if (problem.Length > 0)
        {
            return false;
        }

        int bitBytes = PositionBits.MeasureBytes(count);
        int storedBytes = (head[1] & HasStored) == 0 ? 0 : bitBytes;
        ReadOnlyMemory<byte> stored = source.Slice(FixedBytes, storedBytes);
        ReadOnlyMemory<byte> removed = source[(FixedBytes + storedBytes)..];
        if (!PositionBits.AreWithin(stored.Span, count) || !PositionBits.AreWithin(removed.Span, count))
        {
            problem = "the batch metadata marks positions past the last message";
            return false;
        }

        place = new BatchPlace
        {
            Partition = BinaryPrimitives.ReadInt32LittleEndian(head[4..]),
            BaseOffset = BinaryPrimitives.ReadInt64LittleEndian(head[8..]),
            TimestampUs = BinaryPrimitives.ReadInt64LittleEndian(head[16..]),
            ClockBound = BinaryPrimitives.ReadUInt16LittleEndian(head[2..]),
            HybridTime = BinaryPrimitives.ReadUInt64LittleEndian(head[24..]),
            Term = BinaryPrimitives.ReadUInt64LittleEndian(head[32..]),
            LogIndex = BinaryPrimitives.ReadUInt64LittleEndian(head[40..]),
            Stored = stored,
            Removed = removed,
        };
        return true;
    }

    private static string FindProblem(ReadOnlySpan<byte> source, int count)
    {
        if (source.IsEmpty || source[0] != Version)
        {
            return $"the batch is not preceded by metadata of version {Version}";
        }

        if (source.Length < FixedBytes)
        {
            return "the batch metadata is truncated";
        }

        byte flags = source[1];
        if ((flags & ~(HasStored | HasRemoved)) != 0)
        {
            return "a reserved bit is set in the batch metadata";
        }

        int sets = ((flags & HasStored) == 0 ? 0 : 1) + ((flags & HasRemoved) == 0 ? 0 : 1);
        int bytes = FixedBytes + (sets * PositionBits.MeasureBytes(count));
        if (source.Length != bytes)
        {
            return $"the batch metadata has {source.Length} bytes instead of {bytes}";
        }

        return BinaryPrimitives.ReadInt32LittleEndian(source[4..]) < 0
            || BinaryPrimitives.ReadInt64LittleEndian(source[8..]) is < 0 or > long.MaxValue - MessageBatchLimits.MessagesMax
                ? "the partition or offset in the batch metadata is out of range"
                : "";
    }
}

/// <summary>
/// Provides operations on a bitmap of positions in a batch. Position 0 is the least significant bit of the first byte.
/// </summary>
internal static class PositionBits
{
    private const int BitsPerByte = 8;

    /// <summary>Returns the size in bytes of a bitmap for the specified number of messages.</summary>
    public static int MeasureBytes(int count) => (count + BitsPerByte - 1) / BitsPerByte;

    /// <summary>Determines whether the bitmap contains a position.</summary>
    public static bool Contains(ReadOnlySpan<byte> bits, int position) =>
        (bits[position / BitsPerByte] & (1 << (position % BitsPerByte))) != 0;

    /// <summary>Adds a position to the bitmap.</summary>
    public static void Add(Span<byte> bits, int position) =>
        bits[position / BitsPerByte] |= (byte)(1 << (position % BitsPerByte));

    /// <summary>Determines whether all positions in the bitmap are within a batch.</summary>
    /// <param name="bits">The bitmap, either empty or of the size returned by <see cref="MeasureBytes"/>.</param>
    /// <param name="count">The number of messages in the batch.</param>
    public static bool AreWithin(ReadOnlySpan<byte> bits, int count) =>
        bits.IsEmpty || count % BitsPerByte == 0 || bits[^1] >> (count % BitsPerByte) == 0;
}

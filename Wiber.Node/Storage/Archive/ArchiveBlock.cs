using System.Buffers.Binary;
using K4os.Compression.LZ4;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage.Archive;

/// <summary>
/// Describes consecutive entries of one partition that are compressed and checksummed together.
/// <code>
///  0 i32 topic         4 i32 partition    8 u64 first index   16 u64 last index
/// 24 i64 first offset 32 i64 end offset  40 i32 messages      44 i32 stored bytes
/// 48 i32 raw bytes    52 u32 checksum of the stored bytes     56 zeros   60 u32 checksum of bytes 0 to 59
/// </code>
/// </summary>
/// <param name="Partition">The partition.</param>
/// <param name="FirstIndex">The first entry.</param>
/// <param name="LastIndex">The last entry.</param>
/// <param name="FirstOffset">The first message that was not removed.</param>
/// <param name="EndOffset">The offset after those of the last entry.</param>
/// <param name="MessageCount">The number of messages that were not removed.</param>
/// <param name="StoredBytes">The size in the file. The content is an LZ4 block if this is less than the raw size.</param>
/// <param name="RawBytes">The size of the encoded entries.</param>
/// <param name="Checksum">The CRC-32C of the stored bytes.</param>
internal readonly record struct ArchiveBlock(
    ArchivedPartition Partition,
    LogIndex FirstIndex,
    LogIndex LastIndex,
    long FirstOffset,
    long EndOffset,
    int MessageCount,
    int StoredBytes,
    int RawBytes,
    uint Checksum)
{
    public const int Bytes = 64;

    /// <summary>A block exceeds its target size by at most one entry.</summary>
    public const int RawBytesMax = LogRecordHeader.BodyBytesMax;

    private const int ChecksumOffset = 60;

    public bool IsCompressed => StoredBytes < RawBytes;

    public static bool TryRead(ReadOnlySpan<byte> source, out ArchiveBlock block)
    {
        block = default;
        if (source.Length < Bytes
            || BinaryPrimitives.ReadUInt32LittleEndian(source[ChecksumOffset..]) != Crc32C.Compute(source[..ChecksumOffset]))
        {
            return false;
        }

        block = new ArchiveBlock(
            ArchivedPartition.Read(source),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[8..])),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[16..])),
            BinaryPrimitives.ReadInt64LittleEndian(source[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(source[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[40..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[44..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[48..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[52..]));
        return block.FirstIndex <= block.LastIndex
            && block.FirstOffset < block.EndOffset
            && block is { MessageCount: > 0, StoredBytes: > 0, RawBytes: <= RawBytesMax }
            && block.StoredBytes <= block.RawBytes;
    }

    public void Write(Span<byte> target)
    {
        target[..Bytes].Clear();
        Partition.Write(target);
        BinaryPrimitives.WriteUInt64LittleEndian(target[8..], FirstIndex.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], LastIndex.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], FirstOffset);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], EndOffset);
        BinaryPrimitives.WriteInt32LittleEndian(target[40..], MessageCount);
        BinaryPrimitives.WriteInt32LittleEndian(target[44..], StoredBytes);
        BinaryPrimitives.WriteInt32LittleEndian(target[48..], RawBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(target[52..], Checksum);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], Crc32C.Compute(target[..ChecksumOffset]));
    }

    /// <summary>Whether this block may directly follow another one in a file.</summary>
    public bool Follows(in ArchiveBlock previous) => Partition == previous.Partition
        ? FirstIndex > previous.LastIndex && FirstOffset >= previous.EndOffset
        : Partition.Order > previous.Partition.Order;

    /// <summary>Decompresses the stored bytes into exactly <see cref="RawBytes"/> bytes; false if they are invalid.</summary>
    public bool TryDecompress(ReadOnlySpan<byte> stored, Span<byte> raw) => LZ4Codec.Decode(stored, raw) == RawBytes;
}

/// <summary>Identifies a partition by its topic's number, which is never reused, and not by the topic's name.</summary>
internal readonly record struct ArchivedPartition(int Topic, int Partition)
{
    public const int Bytes = 8;

    /// <summary>Sorts after every real partition.</summary>
    public static readonly ArchivedPartition Last = new(int.MaxValue, int.MaxValue - 1);

    /// <summary>The sort key of partitions in a file.</summary>
    public long Order => ((long)Topic << 32) + Partition;

    public ArchivedPartition Next => this with { Partition = Partition + 1 };

    /// <summary>The generated method would print <see cref="Next"/> recursively.</summary>
    public override string ToString() => $"{Topic}/{Partition}";

    public static ArchivedPartition Read(ReadOnlySpan<byte> source) =>
        new(BinaryPrimitives.ReadInt32LittleEndian(source), BinaryPrimitives.ReadInt32LittleEndian(source[4..]));

    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, Topic);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], Partition);
    }
}

/// <summary>Receives a block. The stored bytes are valid only during the call.</summary>
internal delegate void BlockSink(ArchiveBlock block, ReadOnlySpan<byte> stored);

using System.Buffers.Binary;
using Wiber.Protocol.Messages;

namespace Wiber.Platform.Backups;

/// <summary>Represents a backup frame with verified checksums.</summary>
/// <param name="Kind">The kind of content.</param>
/// <param name="Position">The position of the content; see <see cref="BackupFrameKind"/>.</param>
/// <param name="Body">The content, which is valid until the next frame is read.</param>
/// <param name="FilePosition">The file offset of the body.</param>
internal readonly record struct BackupFrame(
    BackupFrameKind Kind, ulong Position, Memory<byte> Body, long FilePosition);

/// <summary>
/// Represents the 64-byte header of a backup frame. The layout is little-endian, and checksums are CRC-32C:
/// <code>
///  0 magic "WBRBACK1"   8 u32 version          12 u32 kind
/// 16 u64 position      24 u32 body bytes       28 u32 body checksum
/// 32 u32 checksum of the previous header, 0 in the first
/// 36 zeros             60 u32 checksum of bytes 0 to 59
/// </code>
/// </summary>
/// <param name="Kind">The kind of content.</param>
/// <param name="Position">The position of the content; see <see cref="BackupFrameKind"/>.</param>
/// <param name="BodyBytes">The length of the body.</param>
/// <param name="BodyChecksum">The checksum of the body.</param>
/// <param name="Chain">The checksum of the previous header.</param>
internal readonly record struct BackupFrameHeader(
    BackupFrameKind Kind, ulong Position, int BodyBytes, uint BodyChecksum, uint Chain)
{
    /// <summary>The size of the header in bytes.</summary>
    public const int Bytes = 64;

    /// <summary>The format version that this build reads and writes.</summary>
    public const uint FormatVersion = 1;

    /// <summary>The maximum size of a body, which leaves space for the largest log entry after other entries.</summary>
    public const int BodyBytesMax = 64 * 1024 * 1024;

    private const int UsedBytes = 36;
    private const int ChecksumOffset = 60;

    private static ReadOnlySpan<byte> Magic => "WBRBACK1"u8;

    /// <summary>Parses a frame header.</summary>
    /// <param name="source">The header bytes.</param>
    /// <param name="header">The parsed header.</param>
    /// <param name="checksum">The header checksum, to which the next header is chained.</param>
    /// <returns>An error message, or null on success.</returns>
    public static string? Read(ReadOnlySpan<byte> source, out BackupFrameHeader header, out uint checksum)
    {
        header = default;
        checksum = 0;
        if (source.Length < Bytes || !source.StartsWith(Magic))
        {
            return "not a Wiber backup (wrong file signature)";
        }

        // The version comes before the checksum, so that a newer format is called so, whatever it looks like.
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(source[8..]);
        if (version != FormatVersion)
        {
            return $"unsupported backup format version {version}; this build reads version {FormatVersion}";
        }

        checksum = BinaryPrimitives.ReadUInt32LittleEndian(source[ChecksumOffset..]);
        if (checksum != Crc32C.Compute(source[..ChecksumOffset]) || source[UsedBytes..ChecksumOffset].ContainsAnyExcept((byte)0))
        {
            return "a frame header has a wrong checksum";
        }

        uint kind = BinaryPrimitives.ReadUInt32LittleEndian(source[12..]);
        uint bodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(source[24..]);
        if (kind is < (uint)BackupFrameKind.Manifest or > (uint)BackupFrameKind.End || bodyBytes > BodyBytesMax)
        {
            return $"a frame header has an invalid kind ({kind}) or length ({bodyBytes} bytes)";
        }

        header = new BackupFrameHeader(
            (BackupFrameKind)kind,
            BinaryPrimitives.ReadUInt64LittleEndian(source[16..]),
            (int)bodyBytes,
            BinaryPrimitives.ReadUInt32LittleEndian(source[28..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[32..]));
        return null;
    }

    /// <summary>Writes the header.</summary>
    /// <param name="target">The destination, at least <see cref="Bytes"/> long.</param>
    /// <returns>The header checksum.</returns>
    public uint Write(Span<byte> target)
    {
        target = target[..Bytes];
        target.Clear();
        Magic.CopyTo(target);
        BinaryPrimitives.WriteUInt32LittleEndian(target[8..], FormatVersion);
        BinaryPrimitives.WriteUInt32LittleEndian(target[12..], (uint)Kind);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], Position);
        BinaryPrimitives.WriteUInt32LittleEndian(target[24..], (uint)BodyBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(target[28..], BodyChecksum);
        BinaryPrimitives.WriteUInt32LittleEndian(target[32..], Chain);
        uint checksum = Crc32C.Compute(target[..ChecksumOffset]);
        BinaryPrimitives.WriteUInt32LittleEndian(target[ChecksumOffset..], checksum);
        return checksum;
    }
}

/// <summary>Specifies the content of a backup frame. Frames appear in this order.</summary>
internal enum BackupFrameKind
{
    /// <summary>The first frame, which describes the backup.</summary>
    Manifest = 1,

    /// <summary>A chunk of the broker's state store. The position is the offset of its first byte.</summary>
    State = 2,

    /// <summary>Complete, consecutive log entries. The position is the index of the first one.</summary>
    Log = 3,

    /// <summary>The last frame, which has no body. The position is the number of preceding frames.</summary>
    End = 4,
}

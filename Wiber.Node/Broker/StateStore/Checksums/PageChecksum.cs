using System.Buffers.Binary;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateStore.Checksums;

/// <summary>The CRC-32C at the end of each database page, in the bytes that SQLite reserves for extensions.</summary>
internal static class PageChecksum
{
    public const int PageBytes = 4096;
    public const int Bytes = sizeof(uint);
    public const int FileHeaderBytes = 100;

    /// <summary>SQLite reserves this page for file locks, and never writes it.</summary>
    public const long LockPagePosition = 1L << 30;

    private const int ReservedBytesAt = 20;

    /// <summary>Whether the pages of a database have space for checksums.</summary>
    public static bool IsEnabledIn(ReadOnlySpan<byte> fileHeader) => fileHeader[ReservedBytesAt] != 0;

    public static void Write(Span<byte> page, long position) =>
        BinaryPrimitives.WriteUInt32LittleEndian(page[^Bytes..], Compute(page, position));

    public static uint Read(ReadOnlySpan<byte> page) => BinaryPrimitives.ReadUInt32LittleEndian(page[^Bytes..]);

    public static bool Matches(ReadOnlySpan<byte> page, long position) =>
        page.Length == PageBytes && Read(page) == Compute(page, position);

    /// <summary>Includes the page's index, so that a page at the wrong position does not match.</summary>
    public static uint Compute(ReadOnlySpan<byte> page, long position) => Crc32C.Compute(page[..^Bytes]) ^ (uint)(position / PageBytes);
}

using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Storage;

/// <summary>
/// Distinguishes a torn write from a corrupt one, like etcd's <c>isTornEntry</c>. A segment starts as zeros, and a disk writes whole
/// sectors. A write that has left a sector blank was therefore never synced, and never acknowledged.
/// </summary>
internal static class TornWrite
{
    private const int SectorBytes = 512;
    private const uint CrcPolynomial = 0x82F63B78;

    /// <summary>Whether an unwritten sector explains the first invalid record of a segment.</summary>
    public static bool HasUnwrittenSector(FileWindow window, long position)
    {
        // An earlier start has cut the write here, and has recorded any doubt about it.
        if (window.At(position, 1).IsEmpty)
        {
            return true;
        }

        (int start, int end) = LocateDamage(window, position);
        for (long sector = (position + start) / SectorBytes * SectorBytes; start < end && sector < position + end; sector += SectorBytes)
        {
            long from = Math.Max(sector, position);
            int count = (int)(sector + SectorBytes - from);
            ReadOnlySpan<byte> bytes = window.At(from, count).Span;
            if (!bytes[..Math.Min(count, bytes.Length)].ContainsAnyExcept((byte)0))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the bytes of the record that can be wrong. A power cut neither shortens a segment nor fills padding.</summary>
    private static (int Start, int End) LocateDamage(FileWindow window, long position)
    {
        const int HeaderBytes = LogRecordHeader.Bytes;
        ReadOnlySpan<byte> record = window.At(position, HeaderBytes).Span;
        if (!LogRecordHeader.TryRead(record, out LogRecordHeader header) || !LogRecordHeader.TryReadMark(record, out _))
        {
            return record.Length < HeaderBytes ? default : (0, HeaderBytes);
        }

        int end = HeaderBytes + header.BodyBytes;
        record = window.At(position, end).Span;
        uint syndrome = record.Length < end ? 0 : Crc32C.Compute(record[HeaderBytes..end]) ^ header.BodyChecksum;
        return syndrome == 0 ? default
            : FindFlippedByte(syndrome, header.BodyBytes) is { } flipped ? (HeaderBytes + flipped, HeaderBytes + flipped + 1)
            : (HeaderBytes, end);
    }

    /// <summary>
    /// A payload can contain zeros, which must not make a flipped bit elsewhere look like a tear. A CRC is linear, so the difference
    /// between the two checksums identifies a single flipped bit.
    /// </summary>
    private static int? FindFlippedByte(uint syndrome, int bodyBytes)
    {
        uint effect = 1;
        for (int bit = (bodyBytes * 8) - 1; bit >= 0; bit--)
        {
            effect = (effect >> 1) ^ ((effect & 1) * CrcPolynomial);
            if (effect == syndrome)
            {
                return bit / 8;
            }
        }

        return null;
    }
}

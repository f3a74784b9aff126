using System.Buffers.Binary;
using K4os.Compression.LZ4;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>
/// Records in a frame of lz4. Its blocks are unpacked to the place where they stay. Its own checksums are passed over: that of
/// the batch covers the same bytes, and was right.
/// </summary>
internal static class Lz4Records
{
    private const uint Magic = 0x184d2204;

    /// <summary>Magic, flags, the size of blocks, and a checksum of these.</summary>
    private const int HeaderBytesMin = 7;

    private const int VersionMask = 0b1100_0000;
    private const int Version = 0b0100_0000;
    private const int HasIndependentBlocks = 1 << 5;
    private const int HasBlockChecksums = 1 << 4;
    private const int HasContentBytes = 1 << 3;
    private const int HasContentChecksum = 1 << 2;
    private const int HasDictionary = 1;

    private const int ChecksumBytes = 4;

    /// <summary>Bit of a block's length: it was not worth packing.</summary>
    private const uint IsPlain = 1u << 31;

    /// <summary>No byte of a packed block gives more.</summary>
    private const long RatioMax = 255;

    /// <summary>How far back a block that is not independent can refer.</summary>
    private const int WindowBytes = 64 * 1024;

    public static void Unpack(ReadOnlySpan<byte> packed, UnpackedRecords unpacked)
    {
        int flags = packed[sizeof(uint)];
        if (BinaryPrimitives.ReadUInt32LittleEndian(packed) != Magic || (flags & (VersionMask | HasDictionary)) != Version)
        {
            throw new InvalidDataException(
                "the records are not an LZ4 frame, or the frame requires a dictionary, which is not supported");
        }

        int blockBytesMax = BlockBytesMax(packed[sizeof(uint) + 1]);
        int checksumBytes = (flags & HasBlockChecksums) != 0 ? ChecksumBytes : 0;
        ReadOnlySpan<byte> rest = packed[(HeaderBytesMin + ((flags & HasContentBytes) != 0 ? sizeof(long) : 0))..];
        while (true)
        {
            uint length = BinaryPrimitives.ReadUInt32LittleEndian(rest);
            rest = rest[sizeof(uint)..];
            if (length == 0)
            {
                break;
            }

            ReadOnlySpan<byte> block = rest[..(int)(length & ~IsPlain)];
            if ((length & IsPlain) != 0)
            {
                unpacked.RequireRoom(block.Length);
                block.CopyTo(unpacked.GetSpan(block.Length));
                unpacked.Advance(block.Length);
            }
            else
            {
                int bytesMax = (int)Math.Min(blockBytesMax, block.Length * RatioMax);
                UnpackBlock(block, unpacked, bytesMax, (flags & HasIndependentBlocks) != 0 ? 0 : WindowBytes);
            }

            rest = rest[(block.Length + checksumBytes)..];
        }

        if (rest.Length != ((flags & HasContentChecksum) != 0 ? ChecksumBytes : 0))
        {
            throw new InvalidDataException("unexpected data after the LZ4 frame");
        }
    }

    private static void UnpackBlock(ReadOnlySpan<byte> block, UnpackedRecords unpacked, int bytesMax, int windowBytes)
    {
        Span<byte> target = unpacked.GetSpan(bytesMax)[..bytesMax];
        ReadOnlySpan<byte> before = unpacked.Written.Span;
        ReadOnlySpan<byte> window = before[Math.Max(before.Length - windowBytes, 0)..];
        int bytes = LZ4Codec.Decode(block, target, window);
        if (bytes < 0)
        {
            throw new InvalidDataException("an LZ4 block is corrupt");
        }

        unpacked.Advance(bytes);
    }

    private static int BlockBytesMax(byte descriptor) => (descriptor >> 4 & 0b111) switch
    {
        4 => 64 * 1024,
        5 => 256 * 1024,
        6 => 1024 * 1024,
        7 => 4 * 1024 * 1024,
        _ => throw new InvalidDataException("invalid LZ4 block size; the frame must specify 64 KiB, 256 KiB, 1 MiB or 4 MiB"),
    };
}

using System.Buffers;
using System.Buffers.Binary;
using Snappier;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>
/// Records in snappy. There are two forms: a bare block (librdkafka), and many small blocks, each behind its length, in the frame
/// of the library that Java's client uses (xerial).
/// </summary>
internal static class SnappyRecords
{
    /// <summary>The frame's magic and two numbers of versions, which have never changed.</summary>
    private const int FrameHeaderBytes = 16;

    private static ReadOnlySpan<byte> FrameMagic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    public static void Unpack(ReadOnlyMemory<byte> packed, UnpackedRecords unpacked)
    {
        if (!packed.Span.StartsWith(FrameMagic))
        {
            UnpackBlock(packed, unpacked);
            return;
        }

        for (ReadOnlyMemory<byte> rest = packed[FrameHeaderBytes..]; !rest.IsEmpty;)
        {
            int bytes = BinaryPrimitives.ReadInt32BigEndian(rest.Span);
            rest = rest[sizeof(int)..];
            UnpackBlock(rest[..bytes], unpacked);
            rest = rest[bytes..];
        }
    }

    private static void UnpackBlock(ReadOnlyMemory<byte> block, UnpackedRecords unpacked)
    {
        // The library makes room for as many bytes as the block says that it has.
        unpacked.RequireRoom((uint)Snappy.GetUncompressedLength(block.Span));
        Snappy.Decompress(new ReadOnlySequence<byte>(block), unpacked);
    }
}

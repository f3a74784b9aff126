using System.IO.Compression;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>
/// Records in zstd, unpacked in one step: this needs no window beside the result, however large the frame wants it.
/// </summary>
internal static class ZstdRecords
{
    public static void Unpack(ReadOnlySpan<byte> packed, UnpackedRecords unpacked)
    {
        // Without a stated size, the bound is that of full blocks. None is returned over 2 GiB, even if the blocks are small.
        long bytesMax = ZstandardDecoder.TryGetMaxDecompressedLength(packed, out long bound) ? bound : unpacked.BytesLeft;
        int room = (int)Math.Min(bytesMax, unpacked.BytesLeft);
        if (!ZstandardDecoder.TryDecompress(packed, unpacked.GetSpan(room)[..room], out int bytes))
        {
            unpacked.RequireRoom(bytesMax);
            throw new InvalidDataException("the zstd frame is corrupt");
        }

        unpacked.Advance(bytes);
    }
}

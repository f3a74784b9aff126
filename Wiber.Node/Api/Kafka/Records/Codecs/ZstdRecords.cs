using ZstdSharp;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>
/// Records in zstd, unpacked in one step: this needs no window beside the result, however large the frame wants it.
/// </summary>
internal static class ZstdRecords
{
    /// <summary>Its tables are large. One is kept for the next batch.</summary>
    private static Decompressor? _spare;

    public static void Unpack(ReadOnlySpan<byte> packed, UnpackedRecords unpacked)
    {
        // By what the frame says or, if it does not, by the number of its blocks.
        ulong bytesMax = Decompressor.GetDecompressedSize(packed);
        int room = (int)Math.Min(bytesMax, (ulong)unpacked.BytesLeft);
        Decompressor decompressor = Interlocked.Exchange(ref _spare, null) ?? new Decompressor();
        try
        {
            if (!decompressor.TryUnwrap(packed, unpacked.GetSpan(room)[..room], out int bytes))
            {
                unpacked.RequireRoom((long)Math.Min(bytesMax, long.MaxValue));
                throw new InvalidDataException("the decompressed data is larger than the zstd frame specifies");
            }

            unpacked.Advance(bytes);
        }
        finally
        {
            Interlocked.Exchange(ref _spare, decompressor)?.Dispose();
        }
    }
}

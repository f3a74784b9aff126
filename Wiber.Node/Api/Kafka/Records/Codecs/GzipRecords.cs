using System.IO.Compression;
using System.Runtime.InteropServices;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>Records in one or more members of gzip.</summary>
internal static class GzipRecords
{
    public static void Unpack(ReadOnlyMemory<byte> packed, UnpackedRecords unpacked)
    {
        ArraySegment<byte> source = MemoryMarshal.TryGetArray(packed, out ArraySegment<byte> array) ? array : packed.ToArray();
        using var stream = new GZipStream(
            new MemoryStream(source.Array!, source.Offset, source.Count, writable: false), CompressionMode.Decompress);
        while (unpacked.BytesLeft > 0)
        {
            int bytes = stream.Read(unpacked.GetSpan());
            if (bytes == 0)
            {
                return;
            }

            unpacked.Advance(bytes);
        }

        unpacked.RequireRoom(stream.ReadByte() < 0 ? 0 : 1);
    }
}

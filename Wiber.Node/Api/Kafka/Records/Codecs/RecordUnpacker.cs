using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.Node.Api.Kafka.Records.Codecs;

/// <summary>How the records of a batch are packed, in Kafka's numbers.</summary>
internal enum RecordCodec
{
    None = 0,
    Gzip = 1,
    Snappy = 2,
    Lz4 = 3,
    Zstd = 4,
}

/// <summary>
/// Unpacks the records of a batch. The libraries are only named in the methods that are called here, so each is loaded with the
/// first batch that needs it, and a node starts without them.
/// </summary>
internal static class RecordUnpacker
{
    /// <summary>Text packs to about a quarter.</summary>
    private const int UsualRatio = 4;

    /// <exception cref="KafkaException">They are damaged, too large, or packed with another codec.</exception>
    public static UnpackedRecords Unpack(RecordCodec codec, ReadOnlyMemory<byte> packed, int bytesMax, IMemoryBudget? budget)
    {
        // Records that can never fit the node's limit are too large. The client must not retry them.
        bytesMax = (int)Math.Min(bytesMax, budget?.BytesLeft ?? bytesMax);
        var unpacked = new UnpackedRecords(bytesMax, (int)Math.Min((long)packed.Length * UsualRatio, bytesMax), budget);
        try
        {
            switch (codec)
            {
                case RecordCodec.Gzip:
                    GzipRecords.Unpack(packed, unpacked);
                    break;
                case RecordCodec.Snappy:
                    SnappyRecords.Unpack(packed, unpacked);
                    break;
                case RecordCodec.Lz4:
                    Lz4Records.Unpack(packed.Span, unpacked);
                    break;
                case RecordCodec.Zstd:
                    ZstdRecords.Unpack(packed.Span, unpacked);
                    break;
                default:
                    throw new KafkaException(
                        KafkaError.UnsupportedCompressionType,
                        $"unsupported compression codec {(int)codec}; use gzip, snappy, lz4 or zstd");
            }

            return unpacked;
        }
        catch (Exception exception)
        {
            unpacked.Dispose();
            if (exception is KafkaException or OutOfMemoryException)
            {
                throw;
            }

            // Whatever a library throws: the checksum was right, so the producer has packed them wrongly.
            throw new KafkaException(KafkaError.InvalidRecord, $"the record batch is corrupt: it cannot be decompressed as {codec}");
        }
    }
}

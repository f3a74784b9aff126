using System.Buffers.Binary;
using System.IO.Compression;
using K4os.Compression.LZ4;
using Snappier;
using Wiber.Fuzz.Corpus;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;

namespace Wiber.UnitTests.Api.Kafka.Records;

/// <summary>
/// Goal: records are read however a client packed them, and a few bytes cannot take the memory or the time of a node. Method:
/// batches that other libraries packed, the same ones damaged, and small ones that would become large.
/// </summary>
public sealed class PackedRecordsTests
{
    private const int LargeBytesMax = 1024 * 1024;
    private const int Largest = 64 * LargeBytesMax;

    private static readonly byte[] Plain = SampleRecords.Batches["Plain"];

    public static TheoryData<string> Forms => [.. SampleRecords.Batches.Keys.Where(form => form != "Plain")];

    [Theory]
    [MemberData(nameof(Forms))]
    public void Every_form_gives_the_same_records(string form) =>
        Assert.Equal(RecordBatchTests.Show(Plain), RecordBatchTests.Show(SampleRecords.Batches[form]));

    [Theory]
    [MemberData(nameof(Forms))]
    public void The_limit_is_for_what_is_unpacked(string form)
    {
        int bytes = Plain.Length - RecordBatchFormat.HeaderBytes;

        Assert.Equal(3, RecordBatchTests.Show(SampleRecords.Batches[form], bytes).Count);
        RecordBatchTests.AssertRefused(KafkaError.MessageTooLarge, SampleRecords.Batches[form], bytes - 1);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public void Packed_records_that_break_off_anywhere_are_refused(string form)
    {
        byte[] whole = SampleRecords.Batches[form];
        for (int bytes = RecordBatchFormat.HeaderBytes; bytes < whole.Length; bytes++)
        {
            byte[] damaged = whole[..bytes];
            SampleRecords.Seal(damaged);
            RecordBatchTests.AssertRefused(KafkaError.InvalidRecord, damaged, LargeBytesMax);
        }
    }

    [Theory]
    [InlineData("gzip")]
    [InlineData("snappy")]
    [InlineData("snappy in a frame")]
    [InlineData("lz4")]
    [InlineData("zstd")]
    [InlineData("zstd that says how much it is")]
    public void What_would_unpack_to_far_more_is_refused_with_little_memory(string form)
    {
        (int codec, byte[] packed) = form switch
        {
            "gzip" => (1, GzipOfZeros()),
            "snappy" => (2, SnappyOfZeros()),
            "snappy in a frame" => (2, SnappyFrame(SnappyOfZeros())),
            "lz4" => (3, Lz4OfZeros()),
            "zstd" => (4, [0x28, 0xb5, 0x2f, 0xfd, 0, 0xa0, .. ZstdBlocksOfZeros()]),
            _ => (4, [0x28, 0xb5, 0x2f, 0xfd, 0x80, 0xa0, .. BitConverter.GetBytes(Largest), .. ZstdBlocksOfZeros()]),
        };
        AssertRefusedWithLittleMemory(KafkaError.MessageTooLarge, BatchOf(codec, packed));
    }

    [Fact]
    public void A_snappy_block_that_cannot_have_its_stated_length_is_corrupt()
    {
        AssertRefusedWithLittleMemory(KafkaError.InvalidRecord, BatchOf(2, [0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0]));
        AssertRefusedWithLittleMemory(KafkaError.InvalidRecord, BatchOf(2, SnappyFrame([0xff, 0xff, 0xff, 0xff, 7, 0])));
    }

    /// <summary>Each block could hold 128 KiB, so the frame's bound exceeds 2 GiB.</summary>
    [Fact]
    public void A_zstd_frame_of_many_small_blocks_is_read()
    {
        const int EmptyBlocksBytes = 3 * 20_000;
        byte[] records = Plain[RecordBatchFormat.HeaderBytes..];
        byte[] lastBlock = [.. BitConverter.GetBytes(records.Length << 3 | 1)[..3], .. records];
        byte[] batch = BatchOf(4, [0x28, 0xb5, 0x2f, 0xfd, 0, 0xa0, .. new byte[EmptyBlocksBytes], .. lastBlock]);

        Assert.Equal(RecordBatchTests.Show(Plain), RecordBatchTests.Show(batch, LargeBytesMax));
    }

    private static byte[] BatchOf(int codec, byte[] packed)
    {
        byte[] batch = [.. Plain.AsSpan(0, RecordBatchFormat.HeaderBytes), .. packed];
        BinaryPrimitives.WriteInt16BigEndian(batch.AsSpan(RecordBatchFormat.Attributes), (short)codec);
        SampleRecords.Seal(batch);
        return batch;
    }

    private static void AssertRefusedWithLittleMemory(KafkaError error, byte[] batch)
    {
        Assert.True(batch.Length < LargeBytesMax / 2);

        long before = GC.GetAllocatedBytesForCurrentThread();
        RecordBatchTests.AssertRefused(error, batch, LargeBytesMax);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 * LargeBytesMax);
    }

    /// <summary>Snappy compresses at most 21 to 1.</summary>
    private static byte[] SnappyOfZeros() => Snappy.CompressToArray(new byte[8 * LargeBytesMax]);

    private static byte[] SnappyFrame(byte[] block) =>
    [
        0x82, .. "SNAPPY"u8, 0, 0, 0, 0, 1, 0, 0, 0, 1,
        .. BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(block.Length)), .. block,
    ];

    private static byte[] GzipOfZeros()
    {
        using var packed = new MemoryStream();
        using (var stream = new GZipStream(packed, CompressionLevel.Optimal))
        {
            byte[] zeros = new byte[LargeBytesMax];
            for (int bytes = 0; bytes < Largest; bytes += zeros.Length)
            {
                stream.Write(zeros);
            }
        }

        return packed.ToArray();
    }

    private static byte[] Lz4OfZeros()
    {
        const int BlockBytes = 64 * 1024;
        byte[] block = new byte[LZ4Codec.MaximumOutputSize(BlockBytes)];
        int bytes = LZ4Codec.Encode(new byte[BlockBytes], block);
        byte[] framed = [.. BitConverter.GetBytes(bytes), .. block.AsSpan(0, bytes)];
        IEnumerable<byte> frames = Enumerable.Repeat(framed, Largest / BlockBytes).SelectMany(each => each);
        return [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, .. frames];
    }

    /// <summary>Each takes 4 bytes and stands for 128 KiB.</summary>
    private static byte[] ZstdBlocksOfZeros()
    {
        const int BlockBytes = 128 * 1024;
        const int IsRepeated = 1 << 1;
        byte[] block = BitConverter.GetBytes(BlockBytes << 3 | IsRepeated);
        byte[] blocks = [.. Enumerable.Repeat(block, Largest / BlockBytes).SelectMany(each => each)];
        blocks[^4] |= 1;
        return blocks;
    }
}

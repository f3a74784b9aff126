using System.Buffers.Binary;
using System.Text;
using Wiber.Fuzz.Corpus;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Kafka.Records;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Api.Kafka.Records;

/// <summary>
/// Goal: a batch of Kafka's producers is read as it was meant, or refused with the code that makes the client do the right thing.
/// Method: a batch that another client made; the same one with one field changed, with a right checksum and with a wrong one.
/// </summary>
public sealed class RecordBatchTests
{
    private const int BytesMax = 1024;
    private const int FirstRecord = RecordBatchFormat.HeaderBytes;

    private static readonly byte[] Plain = SampleRecords.Batches["Plain"];

    [Fact]
    public void Header_fields_are_told()
    {
        using RecordBatch batch = RecordBatch.Open(Plain, BytesMax);

        Assert.Equal(3, batch.Count);
        Assert.Equal((new RecordNumbers(7, 2, 5), 3), RecordBatch.FindNumbers(Plain));
        Assert.Equal(1_700_000_000_000, batch.BaseTimestamp);
    }

    [Fact]
    public void Null_and_empty_are_different_and_headers_keep_their_order()
    {
        string hello = string.Concat(Enumerable.Repeat("hello ", 12));

        Assert.Equal(
            [
                $"1700000000000 'k' '{hello}' h='1' h=null =''",
                "1700000000005 null null",
                "1699999999997 '' ''",
            ],
            Show(Plain));
    }

    [Fact]
    public void Keys_and_values_are_slices_and_no_record_allocates()
    {
        byte[] many = RecordBatchWriterTests.Write(records: 1000);
        Count(many);
        long before = GC.GetAllocatedBytesForCurrentThread();
        int bytes = Count(many);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.True(bytes > 100_000);
        Assert.InRange(allocated, 0, 500);

        static int Count(byte[] batch)
        {
            int bytes = 0;
            using RecordBatch records = RecordBatch.Open(batch, batch.Length);
            foreach (RecordView record in records)
            {
                bytes += record.Key!.Value.Length + record.Value!.Value.Length;
                foreach (RecordHeader header in record.Headers)
                {
                    bytes += header.Name.Length;
                }
            }

            return bytes;
        }
    }

    [Fact]
    public void Nothing_can_be_read_once_the_memory_was_given_back()
    {
        RecordBatch batch = RecordBatch.Open(SampleRecords.Batches["Gzip"], BytesMax);
        batch.Dispose();
        batch.Dispose();

        Assert.Throws<ObjectDisposedException>(() => batch.GetEnumerator());
    }

    [Fact]
    public void A_batch_that_breaks_off_anywhere_is_corrupt() => Assert.All(
        Enumerable.Range(1, Plain.Length - 1), bytes => AssertRefused(KafkaError.CorruptMessage, Plain[..bytes]));

    [Fact]
    public void A_changed_bit_anywhere_under_the_checksum_is_corrupt() => Assert.All(
        Enumerable.Range(RecordBatchFormat.Crc * 8, (Plain.Length - RecordBatchFormat.Crc) * 8),
        bit =>
        {
            byte[] damaged = [.. Plain];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            AssertRefused(KafkaError.CorruptMessage, damaged);
        });

    [Fact]
    public void There_must_be_one_batch_and_nothing_else()
    {
        AssertRefused(KafkaError.InvalidRecord, []);
        AssertRefused(KafkaError.InvalidRecord, [.. Plain, .. Plain]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(3)]
    public void Another_format_is_refused(byte magic)
    {
        byte[] batch = [.. Plain];
        batch[RecordBatchFormat.MagicOffset] = magic;

        AssertRefused(KafkaError.InvalidRecord, batch);
    }

    [Theory]
    [InlineData(1 << 3, KafkaError.InvalidRecord)]
    [InlineData(1 << 5, KafkaError.InvalidRecord)]
    [InlineData(1 << 4 | 1 << 5, KafkaError.InvalidRecord)]
    [InlineData(5, KafkaError.UnsupportedCompressionType)]
    [InlineData(7, KafkaError.UnsupportedCompressionType)]
    internal void Control_batches_and_unknown_codecs_are_refused(short attributes, KafkaError error) => AssertRefused(
        error, With(batch => BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchFormat.Attributes..], attributes)));

    [Theory]
    [InlineData(0, -1)]
    [InlineData(-1, -2)]
    [InlineData(2, 1)]
    [InlineData(4, 3)]
    [InlineData(3, 3)]
    [InlineData(int.MaxValue, int.MaxValue - 1)]
    public void A_wrong_number_of_records_is_refused(int count, int lastOffsetDelta) => AssertRefused(
        KafkaError.InvalidRecord,
        With(batch =>
        {
            BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchFormat.Count..], count);
            BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchFormat.LastOffsetDelta..], lastOffsetDelta);
        }));

    /// <summary>
    /// The first record is <c>b201 00 00 00 02 6b 9001 ...</c>: its length, attributes, time, offset, key and value.
    /// </summary>
    [Theory]
    [InlineData(0, 0xb3, "a length below 0")]
    [InlineData(0, 0xb4, "longer than it is")]
    [InlineData(0, 0xb0, "shorter than it is")]
    [InlineData(5, 0x03, "a key of -2 bytes")]
    [InlineData(5, 0x7e, "a key that reaches into the value")]
    [InlineData(8, 0x7f, "a value that reaches behind the record")]
    [InlineData(81, 0x04, "two headers where there are three")]
    [InlineData(81, 0x08, "four headers where there are three")]
    [InlineData(81, 0x05, "-3 headers")]
    [InlineData(82, 0x01, "a header without a name")]
    public void A_record_that_is_wrong_inside_is_refused(int place, byte value, string what)
    {
        KafkaException refusal = AssertRefused(KafkaError.InvalidRecord, With(batch => batch[FirstRecord + place] = value));

        Assert.True(refusal.Message.Length > 0, what);
    }

    [Fact]
    public void The_limit_is_for_the_records()
    {
        int bytes = Plain.Length - RecordBatchFormat.HeaderBytes;

        Assert.Equal(3, Show(Plain, bytes).Count);
        AssertRefused(KafkaError.MessageTooLarge, Plain, bytes - 1);
    }

    /// <summary>Every record of a batch as text.</summary>
    internal static List<string> Show(byte[] records, int bytesMax = BytesMax)
    {
        var shown = new List<string>();
        using RecordBatch batch = RecordBatch.Open(records, bytesMax);
        foreach (RecordView record in batch)
        {
            var text = new StringBuilder($"{record.TimestampMs} {Text(record.Key)} {Text(record.Value)}");
            foreach (RecordHeader header in record.Headers)
            {
                text.Append($" {Encoding.UTF8.GetString(header.Name.Span)}={Text(header.Value)}");
            }

            shown.Add(text.ToString());
        }

        return shown;
    }

    internal static KafkaException AssertRefused(KafkaError error, byte[] batch, int bytesMax = BytesMax)
    {
        KafkaException refusal = Assert.Throws<KafkaException>(() => Show(batch, bytesMax));
        Assert.Equal(error, refusal.Error);
        return refusal;
    }

    private static string Text(ReadOnlyMemory<byte>? field) =>
        field is { } bytes ? $"'{Encoding.UTF8.GetString(bytes.Span)}'" : "null";

    /// <summary>The plain batch with a change and a right checksum.</summary>
    private static byte[] With(Change change)
    {
        byte[] batch = [.. Plain];
        change(batch);
        SampleRecords.Seal(batch);
        return batch;
    }

    private delegate void Change(Span<byte> batch);
}

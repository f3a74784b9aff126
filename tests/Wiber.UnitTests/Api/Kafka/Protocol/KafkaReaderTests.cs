using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.UnitTests.Api.Kafka.Protocol;

/// <summary>What the codecs are made of: frames, headers, and lengths that lie.</summary>
public sealed class KafkaReaderTests
{
    private const string Varint2000Million = "80a8d6b907";
    private const string Int2000Million = "77359400";

    private delegate void Reads(ref KafkaReader reader);

    [Fact]
    public void Long_bytes_are_sent_from_where_they_are()
    {
        byte[] records = [.. Enumerable.Range(0, 10).Select(number => (byte)number)];
        var writer = new KafkaWriter { ReferredBytesMin = 10 };
        for (int answer = 0; answer < 2; answer++)
        {
            writer.BeginResponse(apiKey: 1, version: 4, correlationId: 7);
            writer.WriteBytes(records, isFlexible: false);
            writer.WriteBytes(records.AsMemory(0, 2), isFlexible: false);
            writer.EndResponse();
            List<ReadOnlyMemory<byte>> pieces = writer.Cut(pieceBytesMax: 8);
            Assert.Equal("00000018" + "00000007" + "0000000a" + "00010203040506070809" + "00000002" + "0001", ToHex(pieces));
            Assert.All(pieces, piece => Assert.InRange(piece.Length, 1, 8));
            Assert.Contains(pieces, piece => piece.Span.Overlaps(records));
            writer.Clear();
        }
    }

    [Fact]
    public void A_request_is_read_from_header_to_body()
    {
        // The 4 bytes of the frame's size are taken off by whoever reads the connection.
        var reader = new KafkaReader(Convert.FromHexString("0012" + "0003" + "00000007" + "000163" + "00" + "0278" + "0231" + "00"));

        Assert.Equal(new KafkaRequestHeader(ApiVersionsRequest.ApiKey, 3, 7, "c"), KafkaRequestHeader.Read(ref reader));
        var request = ApiVersionsRequest.Read(ref reader, version: 3);
        Assert.Equal(("x", "1", 0), (request.ClientSoftwareName, request.ClientSoftwareVersion, reader.Left));
    }

    [Theory]
    [InlineData(0, "00000010" + "00000007" + "0023" + "00000001" + "0012" + "0000" + "0004")]
    [InlineData(3, "00000013" + "00000007" + "0000" + "02" + "0012" + "0000" + "0004" + "00" + "00000000" + "00")]
    public void The_answer_that_tells_versions_has_the_old_header_in_all_of_them(short version, string expected)
    {
        var writer = new KafkaWriter();
        writer.BeginResponse(ApiVersionsResponse.ApiKey, version, correlationId: 7);
        new ApiVersionsResponse
        {
            ErrorCode = (short)(version == 0 ? KafkaError.UnsupportedVersion : KafkaError.None),
            ApiKeys = [new() { ApiKey = ApiVersionsRequest.ApiKey, MinVersion = 0, MaxVersion = 4 }],
        }.Write(writer, version);
        writer.EndResponse();

        Assert.Equal(expected, Convert.ToHexStringLower(writer.Written.Span));
    }

    [Fact]
    public void Several_answers_stand_one_behind_the_other()
    {
        var writer = new KafkaWriter(capacityBytes: 1);
        foreach (short version in new short[] { 3, 4 })
        {
            writer.BeginResponse(HeartbeatResponse.ApiKey, version, correlationId: version);
            new HeartbeatResponse { ErrorCode = (short)KafkaError.RebalanceInProgress }.Write(writer, version);
            writer.EndResponse();
        }

        Assert.Equal(
            "0000000a" + "00000003" + "00000000" + "001b" + "0000000c" + "00000004" + "00" + "00000000" + "001b" + "00",
            Convert.ToHexStringLower(writer.Written.Span));
        writer.Clear();
        Assert.Equal(0, writer.Written.Length);
    }

    [Fact]
    public void Bytes_are_a_slice_of_the_input()
    {
        byte[] input = [0, 0, 0, 1, 5];
        var reader = new KafkaReader(input);

        ReadOnlyMemory<byte> bytes = reader.ReadBytes(isFlexible: false);

        input[4] = 6;
        Assert.Equal([6], bytes.ToArray());
    }

    [Fact]
    public void Lengths_and_counts_that_lie_take_no_memory()
    {
        AssertRefused(Int2000Million, static (ref reader) => reader.ReadBytes(isFlexible: false));
        AssertRefused(Varint2000Million, static (ref reader) => reader.ReadBytes(isFlexible: true));
        AssertRefused(Varint2000Million, static (ref reader) => reader.ReadString(isFlexible: true));
        AssertRefused("7fff", static (ref reader) => reader.ReadString(isFlexible: false));
        AssertRefused("00" + Varint2000Million, static (ref reader) => reader.BeginTag(out _));
        AssertRefused(Varint2000Million, static (ref reader) => reader.SkipTags());
        AssertRefused(Int2000Million, static (ref reader) => MetadataRequest.Read(ref reader, version: 8));
        AssertRefused(Varint2000Million, static (ref reader) => MetadataRequest.Read(ref reader, version: 9));
    }

    [Fact]
    public void Items_are_limited_over_all_arrays_of_a_message()
    {
        byte[] input = new byte[(2 * sizeof(int)) + KafkaReader.ItemsMax];
        var writer = new KafkaWriter();
        writer.WriteInt32(KafkaReader.ItemsMax);
        writer.WriteInt32(1);
        writer.Written.CopyTo(input);

        var reader = new KafkaReader(input);
        Assert.Equal(KafkaReader.ItemsMax, reader.ReadCount(isFlexible: false));
        AssertFault(ref reader, "the message exceeds the limit", static (ref reader) => reader.ReadCount(isFlexible: false));
    }

    [Theory]
    [InlineData("ffff", "a string must not be null")]
    [InlineData("ffffffff", "an array must not be null")]
    [InlineData("ffffffffff01", "5 bytes")]
    [InlineData("00" + "01" + "0000", "tagged field extends past")]
    public void A_fault_says_what_is_wrong(string bytes, string expected)
    {
        var reader = new KafkaReader(Convert.FromHexString(bytes));
        AssertFault(ref reader, expected, bytes.Length switch
        {
            4 => static (ref reader) => reader.ReadString(isFlexible: false),
            8 when bytes[0] == 'f' => static (ref reader) => reader.ReadCount(isFlexible: false),
            8 => static (ref reader) =>
            {
                int end = reader.BeginTag(out _);
                reader.ReadInt16();
                reader.EndTag(end);
            },
            _ => static (ref reader) => reader.ReadTagCount(),
        });
    }

    [Fact]
    public void A_string_over_the_limit_is_truncated_between_characters()
    {
        var writer = new KafkaWriter();
        writer.WriteString(new string('\ufffd', short.MaxValue), isFlexible: false);
        var reader = new KafkaReader(writer.Written);
        Assert.Equal(new string('\ufffd', short.MaxValue / 3), reader.ReadString(isFlexible: false));
    }

    private static void AssertRefused(string bytes, Reads read)
    {
        byte[] input = Convert.FromHexString(bytes + "0000");
        var reader = new KafkaReader(input);
        long before = GC.GetAllocatedBytesForCurrentThread();
        AssertFault(ref reader, "", read);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
    }

    private static void AssertFault(ref KafkaReader reader, string expected, Reads read)
    {
        try
        {
            read(ref reader);
        }
        catch (KafkaFormatException fault)
        {
            Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
            return;
        }

        Assert.Fail("nothing was wrong");
    }

    private static string ToHex(IEnumerable<ReadOnlyMemory<byte>> pieces) =>
        Convert.ToHexStringLower([.. pieces.SelectMany(piece => piece.ToArray())]);
}

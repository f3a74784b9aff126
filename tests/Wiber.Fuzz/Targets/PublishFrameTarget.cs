using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Wiber.Client.Api;
using Wiber.Fuzz.Corpus;
using Wiber.Fuzz.Engine;
using Wiber.Node.Api.Publishing;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Messages;

namespace Wiber.Fuzz.Targets;

/// <summary>
/// The requests of a publish connection: encoding the accepted ones again gives a prefix of the input, however the network splits it.
/// </summary>
internal sealed class PublishFrameTarget : FuzzTarget
{
    private const int ChunkBytes = 7;
    private const int ChecksumOffset = 12;

    public override string Name => "publish-frame";

    public override int Weight => 40;

    public override IReadOnlyList<byte[]> Corpus { get; } =
    [
        .. SampleMessages.Batches.Select(batch => Encode(new PublishFrameRequest(1, null, HasPartition: false, 0), batch)),
        [.. SampleMessages.Batches.SelectMany(batch => Encode(new PublishFrameRequest(uint.MaxValue, Acks.None, true, 500), batch))],
    ];

    public override Action<byte[]> Repair => bytes =>
    {
        for (Span<byte> rest = bytes; rest.Length >= PublishFrame.RequestHeaderBytes;)
        {
            long end = PublishFrame.LengthBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(rest);
            if (end < PublishFrame.RequestHeaderBytes || end > rest.Length)
            {
                return;
            }

            uint checksum = Crc32C.Compute(rest[PublishFrame.RequestHeaderBytes..(int)end]);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[ChecksumOffset..], checksum);
            rest = rest[(int)end..];
        }
    };

    public override Verdict Try(FuzzInput input)
    {
        byte[] accepted = ReadAll(new ReadOnlySequence<byte>(input.Bytes));
        RequireEqual(input.Bytes.AsSpan(0, accepted.Length), accepted, "the requests, encoded again");
        RequireEqual(accepted, ReadAll(Pieces.Of(input.Bytes, ChunkBytes)), "the requests, read in chunks");
        return accepted.Length > 0 && accepted.Length == input.Bytes.Length ? Verdict.Accepted : Verdict.Refused;
    }

    private static byte[] Encode(PublishFrameRequest request, ReadOnlySpan<byte> batch)
    {
        byte[] header = new byte[PublishFrame.RequestHeaderBytes];
        PublishFrame.WriteRequestHeader(header, request, batch);
        return [.. header, .. batch];
    }

    private static byte[] ReadAll(ReadOnlySequence<byte> input)
    {
        var memory = new ResourceLimit(PublishFrame.RequestBytesMax);
        var reader = new PublishRequestReader(PipeReader.Create(input), Timeout.InfiniteTimeSpan, memory);
        var encoded = new ArrayBufferWriter<byte>();
        while (reader.ReadAsync(CancellationToken.None).GetAwaiter().GetResult() is { } requests)
        {
            foreach (PipelinedRequest request in requests.All)
            {
                Require(TopicName.TryValidate(request.Topic, out string problem), problem);
                encoded.Write(Encode(request.Header, request.Batch));
            }

            if (requests.Fault is not null)
            {
                break;
            }
        }

        Require(memory.Used == 0, $"{memory.Used} bytes are still reserved");
        return encoded.WrittenSpan.ToArray();
    }
}

/// <summary>A response of a publish connection, as the client reads it: it has the same values when it is encoded again.</summary>
internal sealed class PublishResponseTarget : FuzzTarget
{
    public override string Name => "publish-response";

    public override IReadOnlyList<byte[]> Corpus { get; } =
    [
        Encode(new PublishFrameAnswer(7, 200, 0), new PublishFramePlace(3, 41, 1_769_860_800_000_000, IsDuplicate: true), "id"),
        Encode(new PublishFrameAnswer(uint.MaxValue, 202, 0), new PublishFramePlace(0, null, null, IsDuplicate: false), null),
    ];

    public override Verdict Try(FuzzInput input)
    {
        try
        {
            PublishFrameAnswer header = PublishFrame.ReadAnswer(input.Bytes);
            PublishFramePlace place = PublishFrame.ReadStored(input.Bytes, out string? id);
            byte[] again = Encode(header, place, id);

            // A successful response has the flags of its position in the bytes of the retry delay.
            Require(PublishFrame.ReadAnswer(again) with { RetryAfterSeconds = header.RetryAfterSeconds } == header, "the header, encoded again");
            Require(PublishFrame.ReadStored(again, out string? idAgain) == place && idAgain == id, "the position, encoded again");
            return Verdict.Accepted;
        }
        catch (InvalidDataException)
        {
            return Verdict.Refused;
        }
    }

    private static byte[] Encode(PublishFrameAnswer header, PublishFramePlace place, string? id)
    {
        var frame = new ArrayBufferWriter<byte>();
        PublishFrame.WriteStored(frame, header.Number, header.Status, place, Encoding.UTF8.GetBytes(id ?? ""));
        return frame.WrittenSpan[PublishFrame.LengthBytes..].ToArray();
    }
}

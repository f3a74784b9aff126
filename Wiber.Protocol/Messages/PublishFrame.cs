using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.Text;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Encodes the pipelined protocol for publishing single messages, which follows an HTTP/1.1 request for <see cref="Path"/> that
/// is upgraded to <see cref="Protocol"/>. Each frame is little-endian and starts with its remaining length as a u32:
/// <code>
/// request   4 u32 number     8 u8 acks (0 the topic's, 1 quorum, 2 leader, 3 none)    9 u8 1 if the client chose the partition
///          10 u16 milliseconds to wait for a leader   12 u32 CRC-32C of the batch   16 batch of one message (MessageBatchReader)
/// response  4 u32 number     8 u16 HTTP status             10 u16 seconds before a retry, 0 for none
///  stored: 12 u32 partition  16 i64 offset, -1 if it is not known yet   24 i64 timestamp in microseconds, or -1
///          32 u8 1 for a duplicate   33 id in UTF-8
///          10 u8 1 for a duplicate of a cancelled job   11 u8 1 for a duplicate with another payload
///  else:   12 JSON: with status 201 the result, otherwise problem details
/// </code>
/// The client chooses the request numbers. Responses carry them back and can arrive in any order.
/// If a request adds 2 to byte 9, its batch follows a u16 length and a W3C trace context in ASCII: the 55 characters of
/// <c>traceparent</c>, and then <c>tracestate</c>. If a request adds 4, the message is a job, and its batch names the queue.
/// </summary>
internal static class PublishFrame
{
    /// <summary>The path of the upgrade request.</summary>
    public const string Path = "/v1/publish";

    /// <summary>The name of the protocol to upgrade to.</summary>
    public const string Protocol = "wiber-publish";

    /// <summary>The size of the length prefix of a frame.</summary>
    public const int LengthBytes = sizeof(uint);

    /// <summary>The size of the request header that precedes the batch.</summary>
    public const int RequestHeaderBytes = 16;

    /// <summary>The size of the header common to all responses.</summary>
    public const int AnswerHeaderBytes = 12;

    /// <summary>The maximum size of a request, which holds a batch of one message.</summary>
    public const int RequestBytesMax = RequestHeaderBytes + (2 * MessageBatchLimits.PayloadBytesMax);

    internal const string TraceHeader = "Wiber-Trace";
    internal const string JobsHeader = "Wiber-Jobs";

    private const byte PartitionFlag = 1;
    private const byte TraceFlag = 2;
    private const byte JobFlag = 4;
    private const int TraceParentChars = 55;
    private const int TraceStateCharsMax = 512;
    private const int StoredHeaderBytes = 33;
    private const long Unknown = -1;

    /// <summary>Writes a request header.</summary>
    /// <param name="target">The destination, at least <see cref="RequestHeaderBytes"/> long.</param>
    /// <param name="request">The request.</param>
    /// <param name="batch">The batch that follows the header.</param>
    public static void WriteRequestHeader(Span<byte> target, in PublishFrameRequest request, ReadOnlySpan<byte> batch)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, RequestHeaderBytes - LengthBytes + batch.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], request.Number);
        target[8] = request.Acks is { } acks ? (byte)(acks + 1) : (byte)0;
        target[9] = (byte)((request.HasPartition ? PartitionFlag : 0) | (request.IsJob ? JobFlag : 0));
        BinaryPrimitives.WriteUInt16LittleEndian(target[10..], (ushort)Math.Min(request.LeaderWaitMs, ushort.MaxValue));
        BinaryPrimitives.WriteUInt32LittleEndian(target[12..], Crc32C.Compute(batch));
    }

    /// <summary>Tries to parse a complete request, excluding its length prefix. Returns false if it is invalid.</summary>
    public static bool TryReadRequest(ReadOnlySpan<byte> frame, out PublishFrameRequest request, out ReadOnlySpan<byte> batch)
    {
        request = default;
        batch = default;
        if (frame.Length < RequestHeaderBytes - LengthBytes || frame[4] > (byte)Acks.None + 1
            || frame[5] > (PartitionFlag | TraceFlag | JobFlag))
        {
            return false;
        }

        batch = frame[(RequestHeaderBytes - LengthBytes)..];
        request = new PublishFrameRequest(
            BinaryPrimitives.ReadUInt32LittleEndian(frame),
            frame[4] == 0 ? null : (Acks)(frame[4] - 1),
            (frame[5] & PartitionFlag) != 0,
            BinaryPrimitives.ReadUInt16LittleEndian(frame[6..]))
        {
            IsJob = (frame[5] & JobFlag) != 0,
        };
        if ((frame[5] & TraceFlag) != 0)
        {
            if (!BinaryPrimitives.TryReadUInt16LittleEndian(batch, out ushort chars)
                || chars < TraceParentChars
                || chars > Math.Min(batch.Length - sizeof(ushort), TraceParentChars + TraceStateCharsMax))
            {
                return false;
            }

            request = request with { Trace = Encoding.ASCII.GetString(batch.Slice(sizeof(ushort), chars)) };
            batch = batch[(sizeof(ushort) + chars)..];
        }

        return Crc32C.Compute(batch) == BinaryPrimitives.ReadUInt32LittleEndian(frame[8..]);
    }

    /// <summary>Writes the response for a message that was stored, or accepted under a weaker acknowledgement level.</summary>
    /// <param name="target">The destination.</param>
    /// <param name="number">The request number.</param>
    /// <param name="status">200, or 202 if the message was only accepted.</param>
    /// <param name="place">The position of the message.</param>
    /// <param name="id">The UTF-8 message ID, or empty if it is not known yet.</param>
    public static void WriteStored(
        IBufferWriter<byte> target, uint number, int status, in PublishFramePlace place, ReadOnlySpan<byte> id)
    {
        int bytes = StoredHeaderBytes + id.Length;
        Span<byte> frame = target.GetSpan(bytes);
        WriteAnswerHeader(frame, bytes, number, status, 0);
        frame[10] = place.IsSuperseded ? (byte)2 : Convert.ToByte(place.IsCancelled);
        frame[11] = place.PayloadDiffers ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32LittleEndian(frame[12..], place.Partition);
        BinaryPrimitives.WriteInt64LittleEndian(frame[16..], place.Offset ?? Unknown);
        BinaryPrimitives.WriteInt64LittleEndian(frame[24..], place.TimestampUs ?? Unknown);
        frame[32] = place.IsDuplicate ? (byte)1 : (byte)0;
        id.CopyTo(frame[StoredHeaderBytes..]);
        target.Advance(bytes);
    }

    /// <summary>Writes a response that is a JSON document.</summary>
    /// <param name="target">The destination.</param>
    /// <param name="number">The request number.</param>
    /// <param name="status">The HTTP status code.</param>
    /// <param name="retryAfterSeconds">The delay before a retry, or null for none.</param>
    /// <param name="json">The problem details, or a result.</param>
    public static void WriteJson(
        IBufferWriter<byte> target, uint number, int status, int? retryAfterSeconds, ReadOnlySpan<byte> json)
    {
        int bytes = AnswerHeaderBytes + json.Length;
        Span<byte> frame = target.GetSpan(bytes);
        WriteAnswerHeader(frame, bytes, number, status, retryAfterSeconds ?? 0);
        json.CopyTo(frame[AnswerHeaderBytes..]);
        target.Advance(bytes);
    }

    /// <summary>Parses the common header of a response, excluding its length prefix.</summary>
    /// <exception cref="InvalidDataException">The frame is too short.</exception>
    public static PublishFrameAnswer ReadAnswer(ReadOnlySpan<byte> frame) => frame.Length >= AnswerHeaderBytes - LengthBytes
        ? new PublishFrameAnswer(
            BinaryPrimitives.ReadUInt32LittleEndian(frame),
            BinaryPrimitives.ReadUInt16LittleEndian(frame[4..]),
            BinaryPrimitives.ReadUInt16LittleEndian(frame[6..]))
        : throw new InvalidDataException($"the publish response is truncated: its frame has only {frame.Length} bytes; "
            + "check that the client and node versions are compatible");

    /// <summary>Parses the rest of a successful response.</summary>
    /// <exception cref="InvalidDataException">The frame is too short.</exception>
    public static PublishFramePlace ReadStored(ReadOnlySpan<byte> frame, out string? id)
    {
        if (frame.Length < StoredHeaderBytes - LengthBytes)
        {
            throw new InvalidDataException($"the publish response is truncated: its frame has only {frame.Length} bytes; "
                + "check that the client and node versions are compatible");
        }

        long offset = BinaryPrimitives.ReadInt64LittleEndian(frame[12..]);
        long timestampUs = BinaryPrimitives.ReadInt64LittleEndian(frame[20..]);
        ReadOnlySpan<byte> idBytes = frame[(StoredHeaderBytes - LengthBytes)..];
        id = idBytes.IsEmpty ? null : Encoding.UTF8.GetString(idBytes);
        return new PublishFramePlace(
            BinaryPrimitives.ReadInt32LittleEndian(frame[8..]),
            offset == Unknown ? null : offset,
            timestampUs == Unknown ? null : timestampUs,
            frame[28] == 1)
        {
            IsCancelled = frame[6] == 1,
            IsSuperseded = frame[6] == 2,
            PayloadDiffers = frame[7] == 1,
        };
    }

    internal static void WriteRequest(IBufferWriter<byte> target, in PublishFrameRequest request, ReadOnlySpan<byte> batch)
    {
        int headBytes = RequestHeaderBytes + (request.Trace is null ? 0 : sizeof(ushort) + request.Trace.Length);
        Span<byte> head = target.GetSpan(headBytes);
        WriteRequestHeader(head, request, batch);
        if (request.Trace is { } trace)
        {
            BinaryPrimitives.WriteInt32LittleEndian(head, headBytes - LengthBytes + batch.Length);
            head[9] |= TraceFlag;
            BinaryPrimitives.WriteUInt16LittleEndian(head[RequestHeaderBytes..], (ushort)trace.Length);
            Encoding.ASCII.GetBytes(trace, head[(RequestHeaderBytes + sizeof(ushort))..]);
        }

        target.Advance(headBytes);
        target.Write(batch);
    }

    internal static string? FormatTrace(Activity? activity) => activity is { IdFormat: ActivityIdFormat.W3C, Id: { } parent }
        ? parent + (activity.TraceStateString is { Length: <= TraceStateCharsMax } state ? state : null)
        : null;

    /// <summary>As in HTTP, an invalid context starts a new trace.</summary>
    internal static ActivityContext ParseTrace(string? trace)
    {
        string? state = trace?.Length > TraceParentChars ? trace[TraceParentChars..] : null;
        return ActivityContext.TryParse(trace?[..TraceParentChars], state, isRemote: true, out var context) ? context : default;
    }

    private static void WriteAnswerHeader(Span<byte> frame, int bytes, uint number, int status, int retryAfterSeconds)
    {
        BinaryPrimitives.WriteInt32LittleEndian(frame, bytes - LengthBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], number);
        BinaryPrimitives.WriteUInt16LittleEndian(frame[8..], (ushort)status);
        BinaryPrimitives.WriteUInt16LittleEndian(frame[10..], (ushort)Math.Min(retryAfterSeconds, ushort.MaxValue));
    }
}

/// <summary>Represents the request header of a <see cref="PublishFrame"/>.</summary>
/// <param name="Number">The request number, which the response carries back.</param>
/// <param name="Acks">The acknowledgement level, or null to use the topic's setting.</param>
/// <param name="HasPartition">Whether the client chose the batch's partition. If false, the node chooses.</param>
/// <param name="LeaderWaitMs">How long a node without a leader may wait for one.</param>
internal readonly record struct PublishFrameRequest(uint Number, Acks? Acks, bool HasPartition, int LeaderWaitMs)
{
    /// <summary>The caller's trace context, or null.</summary>
    internal string? Trace { get; init; }

    /// <summary>Whether the batch names a queue instead of a topic.</summary>
    internal bool IsJob { get; init; }
}

/// <summary>Represents the header common to all responses.</summary>
/// <param name="Number">The request number.</param>
/// <param name="Status">The HTTP status code.</param>
/// <param name="RetryAfterSeconds">The delay before a retry, or 0 for none.</param>
internal readonly record struct PublishFrameAnswer(uint Number, int Status, int RetryAfterSeconds);

/// <summary>Represents the position of a published message.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset, or null if it is not known yet.</param>
/// <param name="TimestampUs">
/// The time at which the leader accepted the message, in microseconds since the Unix epoch, or null if it is unknown.
/// </param>
/// <param name="IsDuplicate">Whether the message already existed.</param>
internal readonly record struct PublishFramePlace(int Partition, long? Offset, long? TimestampUs, bool IsDuplicate)
{
    /// <summary>Whether the existing message is a cancelled job.</summary>
    internal bool IsCancelled { get; init; }

    /// <summary>Whether the key of the existing message has a later message. A queue's topic is never compacted.</summary>
    internal bool IsSuperseded { get; init; }

    /// <summary>Whether the existing message has another payload.</summary>
    internal bool PayloadDiffers { get; init; }
}

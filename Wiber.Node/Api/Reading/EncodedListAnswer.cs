using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Broker.Reading;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// Answers with messages as they are stored, each in a <see cref="StoredMessageFrame"/>, behind what <see cref="MessageListAnswer"/> would
/// say beside them. Nothing of them is decoded, here or by a client that wants only some of it.
/// </summary>
internal static class EncodedListAnswer
{
    private const byte RunsMark = StoredMessageFrame.Mark + 1;

    /// <summary>A fetch consults its Accept header several times, and a consumer sends the same one with each fetch.</summary>
    [ThreadStatic]
    private static (StringValues Header, MediaTypeHeaderValue? Type) s_parsed;

    /// <summary>Whether a client asks for it. Programs that know JSON only do not.</summary>
    public static bool IsWanted(HttpRequest request) => FindAccepted(request) is not null;

    /// <summary>Whether the client specified a parameter of the media type.</summary>
    public static bool Accepts(HttpRequest request, string parameter) => FindParameter(request, parameter) is not null;

    /// <summary>
    /// The size at which a page ends. Clients specify it as a parameter of the media type, because older nodes reject an unknown
    /// query parameter. It is a preference, so an invalid value is ignored.
    /// </summary>
    public static int ReadBytesMax(HttpRequest request) =>
        int.TryParse(FindParameter(request, "bytes")?.Value.Value, NumberStyles.None, CultureInfo.InvariantCulture, out int bytes)
            ? Math.Clamp(bytes, 1, ApiLimits.AnswerBytesMax)
            : ApiLimits.AnswerBytesMax;

    /// <param name="response">Where to write it.</param>
    /// <param name="messages">The messages.</param>
    /// <param name="writeEnd">Writes the fields that belong behind them in JSON.</param>
    public static async Task WriteAsync(
        HttpResponse response, IReadOnlyList<StoredMessage> messages, Action<Utf8JsonWriter> writeEnd)
    {
        bool hasRuns = Accepts(response.HttpContext.Request, "runs");
        byte[] head = WriteHead(hasRuns ? RunsMark : StoredMessageFrame.Mark, writeEnd);
        byte[] prefix = new byte[1 + StoredMessageFrame.HeaderBytes];
        long bytes = head.Length;
        for (int i = 0; i < messages.Count; i++)
        {
            bytes += WritePrefix(messages, i, hasRuns, prefix) + messages[i].Bytes;
        }

        response.ContentType = StoredMessageFrame.MediaType;
        response.ContentLength = bytes;
        var body = new PiecedBody(response, bytes);
        await body.WriteAsync(head);
        for (int i = 0; i < messages.Count; i++)
        {
            await body.WriteAsync(prefix.AsMemory(0, WritePrefix(messages, i, hasRuns, prefix)));
            await body.WriteAsync(messages[i].Encoded);
        }
    }

    private static MediaTypeHeaderValue? FindAccepted(HttpRequest request)
    {
        StringValues header = request.Headers.Accept;
        if (header != s_parsed.Header)
        {
            s_parsed = (header, request.GetTypedHeaders().Accept.FirstOrDefault(type => type.MediaType == StoredMessageFrame.MediaType));
        }

        return s_parsed.Type;
    }

    private static NameValueHeaderValue? FindParameter(HttpRequest request, string name) =>
        NameValueHeaderValue.Find(FindAccepted(request)?.Parameters, name);

    /// <summary>Writes what precedes a message, and returns its size.</summary>
    private static int WritePrefix(IReadOnlyList<StoredMessage> messages, int index, bool hasRuns, Span<byte> target)
    {
        StoredMessage message = messages[index];
        if (!hasRuns || index == 0 || !IsNext(messages[index - 1], message))
        {
            int start = hasRuns ? 1 : 0;
            target[0] = 0;
            WriteFrame(message, target[start..]);
            return start + StoredMessageFrame.HeaderBytes;
        }

        int length = 0;
        uint rest = (uint)message.Bytes;
        for (; rest >= 0x80; rest >>= 7)
        {
            target[length++] = (byte)(rest | 0x80);
        }

        target[length] = (byte)rest;
        return length + 1;
    }

    private static bool IsNext(StoredMessage previous, StoredMessage message) =>
        message.Entry.Index == previous.Entry.Index
            && message.Position == previous.Position + 1 && message.Offset == previous.Offset + 1;

    private static byte[] WriteHead(byte mark, Action<Utf8JsonWriter> writeEnd)
    {
        var head = new ArrayBufferWriter<byte>();
        head.Write(new byte[StoredMessageFrame.MarkBytes]);
        using (var json = new Utf8JsonWriter(head, JsonText.Options))
        {
            json.WriteStartObject();
            json.WriteStartArray("messages"u8);
            json.WriteEndArray();
            writeEnd(json);
            json.WriteEndObject();
        }

        byte[] written = head.WrittenSpan.ToArray();
        written[0] = mark;
        BinaryPrimitives.WriteInt32LittleEndian(written.AsSpan(1), written.Length - StoredMessageFrame.MarkBytes);
        return written;
    }

    private static void WriteFrame(StoredMessage message, Span<byte> target) => new StoredMessageFrame
    {
        MessageBytes = message.Bytes,
        Partition = message.Partition,
        Offset = message.Offset,
        TimestampUs = message.TimestampUs,
        HybridTime = message.HybridTime,
        Term = message.Term.Value,
        LogIndex = message.Entry.Index.Value,
        Position = message.Position,
        ClockBound = message.Entry.Header.Time.ClockBound,
    }.Write(target);
}

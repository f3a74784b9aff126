using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Protocol.Api;

/// <summary>
/// What a <see cref="Message"/> says beside its place, encoded as the node has it. Each part is decoded when it is asked for: most programs
/// want the payload, and few the rest. It says the same as the JSON of the message does.
/// </summary>
/// <param name="frame">
/// The message in its frame, see <see cref="StoredMessageFrame"/>, and nothing else: it must not keep a whole answer in memory.
/// </param>
internal sealed class EncodedMessage(byte[] frame)
{
    private const double UsPerMs = 1_000;

    private MessageFacts? _facts;

    public string Id
    {
        get
        {
            MessageView message = Open();
            if (message.Has(MessageFields.Id))
            {
                return Text(message.Id);
            }

            Span<byte> made = stackalloc byte[DefaultMessageId.BytesMax];
            StoredMessageFrame stored = Stored;
            return Text(made[..DefaultMessageId.Write(made, stored.LogIndex, stored.Position)]);
        }
    }

    public string? Key
    {
        get
        {
            MessageView message = Open();
            return message.IsKeyText ? FindText(message, MessageFields.Key, message.Key) : null;
        }
    }

    // Null alone would become empty memory, as a null array does.
    public ReadOnlyMemory<byte>? KeyBytes =>
        Open() is { IsKeyText: false } message ? message.Key.ToArray() : default(ReadOnlyMemory<byte>?);

    public string? Sender => FindText(Open(), MessageFields.Sender, Open().Sender);

    public string? Recipient => FindText(Open(), MessageFields.Recipient, Open().Recipient);

    public string? ContentType => FindText(Open(), MessageFields.ContentType, Open().ContentType);

    public string? Encoding => PayloadJson.FindShape(Open()) == PayloadShape.Bytes ? "base64" : null;

    public int Size => frame.Length - StoredMessageFrame.HeaderBytes;

    public bool IsPayloadNull => Open().IsPayloadNull;

    /// <summary>All its headers; cheaper than <see cref="Facts"/>.</summary>
    public MessageHeader[] ReadHeaders() => Open().Headers.ToArray();

    public bool HasId => Open().Has(MessageFields.Id);

    public bool IdIsExplicit => HasId && DefaultMessageId.IsMatch(Open().Id);

    /// <summary>The payload as it is stored. It is the last part of a message.</summary>
    public ReadOnlyMemory<byte> Payload => frame.AsMemory(frame.Length - Open().Payload.Length);

    public DateTimeOffset Timestamp => Time(Stored.TimestampUs);

    public double? TimestampBoundMs => ClockBound.ToMicroseconds(Stored.ClockBound) / UsPerMs;

    public DateTimeOffset? ClientTimestamp => Open().ClientTimestampUs is { } sentUs ? Time(sentUs) : null;

    public DateTimeOffset CorrectedTimestamp => Time(Open().CorrectedTimestampUs ?? Stored.TimestampUs);

    public double? CorrectedBoundMs =>
        Open() is { CorrectedTimestampUs: not null } message ? message.ClientClock?.BoundUs / UsPerMs : TimestampBoundMs;

    public long Term => (long)Stored.Term;

    /// <summary>All of it decoded; the same each time.</summary>
    public MessageFacts Facts => _facts ?? Interlocked.CompareExchange(ref _facts, Decode(), null) ?? _facts!;

    private StoredMessageFrame Stored => StoredMessageFrame.Read(frame);

    /// <summary>Returns the last text of a header with an ASCII name, without decoding the message.</summary>
    public string? FindHeader(string name)
    {
        string? text = null;
        MessageHeaderReader headers = Open().Headers;
        while (headers.MoveNext())
        {
            if (System.Text.Ascii.Equals(headers.Name, name.AsSpan()) && headers.IsText)
            {
                text = Text(headers.Value);
            }
        }

        return text;
    }

    /// <summary>As <see cref="Message.GetText"/>.</summary>
    public string GetText()
    {
        MessageView message = Open();
        return PayloadJson.FindShape(message) switch
        {
            PayloadShape.Text => Text(message.Payload),
            PayloadShape.Json => Text(GetJson(message.Payload)),
            _ => Convert.ToBase64String(message.Payload),
        };
    }

    /// <summary>As <see cref="Message.GetBytes"/>.</summary>
    public byte[] GetBytes()
    {
        MessageView message = Open();
        return (PayloadJson.FindShape(message) == PayloadShape.Json ? GetJson(message.Payload) : message.Payload).ToArray();
    }

    private static ReadOnlySpan<byte> GetJson(ReadOnlySpan<byte> payload) =>
        PayloadJson.ToLine(payload, new byte[payload.Length]).Trim(" \t"u8);

    private static string? FindText(in MessageView message, MessageFields field, ReadOnlySpan<byte> value) =>
        message.Has(field) ? Text(value) : null;

    private static string Text(ReadOnlySpan<byte> utf8) => System.Text.Encoding.UTF8.GetString(utf8);

    private static DateTimeOffset Time(long timestampUs) => DateTimeOffset.UnixEpoch.AddTicks(timestampUs * TimeSpan.TicksPerMicrosecond);

    private MessageView Open()
    {
        bool parsed = MessageView.TryParse(frame.AsSpan(StoredMessageFrame.HeaderBytes), out MessageView message, out _);
        Debug.Assert(parsed, "a message is checked before it is given out");
        return message;
    }

    private MessageFacts Decode()
    {
        MessageView message = Open();
        JsonElement payload = ReadPayload(message);
        (IReadOnlyDictionary<string, string> headers, IReadOnlyList<MessageHeader>? headerList) = ReadHeaders(message);
        return new MessageFacts
        {
            Id = Id,
            IdIsExplicit = IdIsExplicit,
            Key = Key,
            KeyBytes = KeyBytes,
            Sender = Sender,
            Recipient = Recipient,
            Headers = headers,
            HeaderList = headerList,
            ContentType = ContentType,
            Payload = payload.GetProperty("payload"u8),
            Encoding = payload.TryGetProperty("encoding"u8, out JsonElement encoding) ? encoding.GetString() : null,
            IsPayloadNull = IsPayloadNull,
            Timestamp = Timestamp,
            TimestampBoundMs = TimestampBoundMs,
            ClientTimestamp = ClientTimestamp,
            CorrectedTimestamp = CorrectedTimestamp,
            CorrectedBoundMs = CorrectedBoundMs,
            Hlc = payload.GetProperty("hlc"u8),
            Term = Term,
        };
    }

    /// <summary>The payload as JSON, and the hybrid time, which is JSON too.</summary>
    private JsonElement ReadPayload(in MessageView message)
    {
        var document = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(document, PayloadJson.Options))
        {
            json.WriteStartObject();
            PayloadJson.Write(json, message);
            json.WriteString("hlc"u8, StoredMessageFrame.ToText(Stored.HybridTime));
            json.WriteEndObject();
        }

        var reader = new Utf8JsonReader(document.WrittenSpan, new JsonReaderOptions { MaxDepth = PayloadForm.JsonDepthMax + 1 });
        return JsonElement.ParseValue(ref reader);
    }

    /// <summary>Of each name the last header that is text, in their order.</summary>
    private static IEnumerable<MessageHeader> FindLast(IEnumerable<MessageHeader> headers) =>
        headers.Where(header => header.FindText() is not null).Reverse().DistinctBy(header => header.Name).Reverse();

    /// <summary>Of each name the last value that is text; and all headers, if that leaves something out.</summary>
    private static (IReadOnlyDictionary<string, string> Texts, IReadOnlyList<MessageHeader>? All) ReadHeaders(in MessageView message)
    {
        MessageHeader[] headers = message.Headers.ToArray();
        IReadOnlyDictionary<string, string> texts = MessageHeader.ToTexts(headers);
        return texts.Count == headers.Length ? (texts, null) : (MessageHeader.ToTexts(FindLast(headers)), headers);
    }
}

/// <summary>Reads the answer of a node in which messages are encoded, see <see cref="StoredMessageFrame"/>.</summary>
internal static class EncodedAnswer
{
    /// <summary>The first byte of a response that omits the frame headers within a run of consecutive messages.</summary>
    public const byte RunsMark = StoredMessageFrame.Mark + 1;

    /// <summary>Takes the JSON document off an answer; false if it is JSON as a whole, or damaged.</summary>
    public static bool TryTakeDocument(ref ReadOnlySpan<byte> answer, out ReadOnlySpan<byte> document)
    {
        document = default;
        if (answer.Length < StoredMessageFrame.MarkBytes || answer[0] is not (StoredMessageFrame.Mark or RunsMark))
        {
            return false;
        }

        uint bytes = BinaryPrimitives.ReadUInt32LittleEndian(answer[1..]);
        ReadOnlySpan<byte> rest = answer[StoredMessageFrame.MarkBytes..];
        if (bytes > rest.Length)
        {
            return false;
        }

        document = rest[..(int)bytes];
        answer = rest[(int)bytes..];
        return true;
    }

    /// <summary>Reads the messages behind it; null if one is damaged.</summary>
    public static List<Message>? ReadMessages(string topic, ReadOnlySpan<byte> frames, bool hasRuns)
    {
        var messages = new List<Message>();
        StoredMessageFrame stored = default;
        while (!frames.IsEmpty)
        {
            int runBytes = 0;
            if ((hasRuns && Varint.Read(ref frames, out runBytes) != MessageBatchError.None)
                || (runBytes == 0 ? frames.Length < StoredMessageFrame.HeaderBytes : messages.Count == 0))
            {
                return null;
            }

            stored = runBytes == 0 ? StoredMessageFrame.Read(frames) : stored with
            {
                MessageBytes = runBytes,
                Offset = stored.Offset + 1,
                HybridTime = stored.HybridTime + 1,
                Position = stored.Position + 1,
            };
            ReadOnlySpan<byte> rest = runBytes == 0 ? frames[StoredMessageFrame.HeaderBytes..] : frames;
            if ((uint)stored.MessageBytes > rest.Length || !CanBeDecoded(stored, rest[..stored.MessageBytes]))
            {
                return null;
            }

            byte[] frame = new byte[StoredMessageFrame.HeaderBytes + stored.MessageBytes];
            stored.Write(frame);
            rest[..stored.MessageBytes].CopyTo(frame.AsSpan(StoredMessageFrame.HeaderBytes));
            messages.Add(new Message(topic, stored.Partition, stored.Offset, new EncodedMessage(frame)));
            frames = rest[stored.MessageBytes..];
        }

        return messages;
    }

    /// <summary>Whether everything that a program may ask of a message later has an answer.</summary>
    private static bool CanBeDecoded(StoredMessageFrame stored, ReadOnlySpan<byte> encoded) =>
        MessageView.TryParse(encoded, out MessageView message, out _)
        && MessageRules.IsTime(stored.TimestampUs)
        && MessageRules.IsTimeRight(message);
}

/// <summary>What a <see cref="Message"/> says beside its place, decoded.</summary>
internal sealed record MessageFacts
{
    public string? Id { get; set; }

    public bool IdIsExplicit { get; set; }

    public string? Key { get; set; }

    public ReadOnlyMemory<byte>? KeyBytes { get; set; }

    public string? Sender { get; set; }

    public string? Recipient { get; set; }

    public IReadOnlyDictionary<string, string>? Headers { get; set; }

    public IReadOnlyList<MessageHeader>? HeaderList { get; set; }

    public string? ContentType { get; set; }

    public JsonElement Payload { get; set; }

    public string? Encoding { get; set; }

    public bool IsPayloadNull { get; set; }

    public DateTimeOffset? Timestamp { get; set; }

    public double? TimestampBoundMs { get; set; }

    public DateTimeOffset? ClientTimestamp { get; set; }

    public DateTimeOffset? CorrectedTimestamp { get; set; }

    public double? CorrectedBoundMs { get; set; }

    public bool? Late { get; set; }

    public JsonElement? Hlc { get; set; }

    public long? Term { get; set; }
}

using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Text;

namespace Wiber.Client.Importing;

/// <summary>
/// A line is a message in JSON, as the API takes it and as <c>wiber receive --json</c> prints it; what only a stored message has,
/// such as its offset, is passed over.
/// </summary>
/// <param name="template">What a line that does not say otherwise has.</param>
/// <param name="binaryRemedy">How the user publishes binary data instead.</param>
internal sealed class JsonLines(OutgoingMessage template, string binaryRemedy = PayloadCheck.BinaryRemedy) : ILineFormat
{
    /// <summary>What a payload of the largest size can grow to: each byte may be written as <c>\u0000</c>.</summary>
    private const int EscapedByteChars = 6;

    /// <summary>The other fields are within a batch, and grow less: bytes are base64 there.</summary>
    private const int OtherFieldsBytesMax = 2 * MessageBatchLimits.BatchBytesMax;

    private static readonly JsonDocumentOptions Options = new() { MaxDepth = PayloadForm.JsonDepthMax + 1 };

    private static readonly string[] Stored =
        ["topic", "partition", "offset", "hlc", "term", "timestampBoundMs", "correctedTimestamp", "correctedBoundMs", "late"];

    public int LineBytesMax => (EscapedByteChars * MessageBatchLimits.PayloadBytesMax) + OtherFieldsBytesMax;

    public LineKind Kind => LineKind.Json;

    public OutgoingMessage? Read(ReadOnlyMemory<byte> line, out string? fault)
    {
        if (line.Span.Trim(" \t\r\n"u8).IsEmpty)
        {
            fault = null;
            return null;
        }

        if (!Utf8.IsValid(line.Span))
        {
            return Refuse(PayloadCheck.NotUtf8, out fault);
        }

        try
        {
            using JsonDocument document = JsonDocument.Parse(line, Options);
            OutgoingMessage? message = document.RootElement.ValueKind == JsonValueKind.Object
                ? Read(document.RootElement, out fault)
                : Refuse("not a JSON object", out fault);
            fault ??= message is null or { IsCopy: true }
                ? null
                : PayloadCheck.Find(message.Payload.Span, message.ContentType, binaryRemedy);
            fault ??= message?.Payload.Length > MessageBatchLimits.PayloadBytesMax
                ? $"a message whose payload exceeds the limit of {MessageBatchLimits.PayloadBytesMax} bytes"
                : null;
            return fault is null ? message : null;
        }
        catch (JsonException error)
        {
            // What stands behind the first sentence counts lines of this line alone.
            string reason = error.Message.Split(". LineNumber")[0];
            return Refuse($"not valid JSON ({reason}); write each message on one line, or put the messages in a JSON array", out fault);
        }
        catch (InvalidOperationException)
        {
            // The kind of every value is looked at before it is read, so only its text can be the fault.
            return Refuse("a message whose text contains an unpaired surrogate, such as \"\\ud800\"", out fault);
        }
    }

    private static OutgoingMessage? Refuse(string what, out string? fault)
    {
        fault = what;
        return null;
    }

    private OutgoingMessage? Read(JsonElement json, out string? fault)
    {
        fault = null;
        OutgoingMessage message = template;
        bool isStored = json.TryGetProperty("offset", out _);
        bool isBase64 = json.TryGetProperty("encoding", out JsonElement encoding) && encoding.ValueKind != JsonValueKind.Null;
        if (isBase64 && !(encoding.ValueKind == JsonValueKind.String && encoding.ValueEquals("base64")))
        {
            return Refuse("a message whose \"encoding\" is not \"base64\"", out fault);
        }

        bool isNull = JsonLineBytes.IsPayloadNull(json);
        if (!json.TryGetProperty("payload", out JsonElement payload) && !isNull)
        {
            return Refuse("a message without the required field \"payload\"", out fault);
        }

        foreach (JsonProperty field in json.EnumerateObject())
        {
            bool isText = field.Value.ValueKind is JsonValueKind.String or JsonValueKind.Null;
            bool isKnown = field.Name switch
            {
                "payload" or "encoding" => true,
                "id" or "key" or "sender" or "recipient" or "contentType" or "timestamp" or "clientTimestamp" => isText,
                "idIsExplicit" => field.Value.ValueKind is JsonValueKind.True or JsonValueKind.False or JsonValueKind.Null,
                "headers" => field.Value.ValueKind is JsonValueKind.Object or JsonValueKind.Null,
                "clockOffsetMs" or "clockBoundMs" => field.Value.ValueKind is JsonValueKind.Number or JsonValueKind.Null,
                _ => Stored.Contains(field.Name) || JsonLineBytes.IsKnown(field) || JsonLineDelivery.IsKnown(field),
            };
            if (!isKnown)
            {
                return Refuse($"a message whose field \"{field.Name}\" is unknown or has the wrong type", out fault);
            }

            if (field.Name == "headers" && FindHeaderFault(field.Value) is { } headerFault)
            {
                return Refuse(headerFault, out fault);
            }

            message = field.Name switch
            {
                "id" => message with { Id = (isStored ? ReadStoredId(json) : field.Value.GetString()) ?? message.Id },
                "key" when field.Value.ValueKind == JsonValueKind.String =>
                    message with { Key = field.Value.GetString(), KeyBytes = null },
                "sender" => message with { Sender = field.Value.GetString() ?? message.Sender },
                "recipient" => message with { Recipient = field.Value.GetString() ?? message.Recipient },
                "contentType" => message with { ContentType = field.Value.GetString() ?? message.ContentType },
                "headers" => message with { Headers = ReadHeaders(field.Value) ?? message.Headers },
                _ => message,
            };
        }

        // What a stored message calls its timestamp is the leader's; its sender's is clientTimestamp.
        string timeField = isStored ? "clientTimestamp" : "timestamp";
        if (json.TryGetProperty(timeField, out JsonElement time) && time.ValueKind == JsonValueKind.String)
        {
            if (!Instant.TryParse(time.GetString(), out DateTimeOffset timestamp))
            {
                return Refuse($"a message whose \"{timeField}\" is not a timestamp such as 2026-01-31T12:00:00Z", out fault);
            }

            message = message with { Timestamp = timestamp, Clock = JsonLineClock.Read(json, timestamp, isStored) };
        }

        message = JsonLineDelivery.AddTo(message, json);
        return JsonLineBytes.AddTo(message with { IsCopy = isStored }, json, out fault) is not { } whole ? null
            : isNull ? whole with { IsPayloadNull = true }
            : WithPayload(whole, payload, isBase64, out fault);
    }

    private static string? ReadStoredId(JsonElement json)
    {
        string? id = Text("id");
        return !DefaultMessageId.IsMatch(id) || Find("idIsExplicit").ValueKind == JsonValueKind.True
            ? id
            : DefaultMessageId.ForCopy(
                id, Text("topic"), Text("hlc"), Instant.TryParse(Text("timestamp"), out DateTimeOffset time) ? time : null);

        JsonElement Find(string name) => json.TryGetProperty(name, out JsonElement value) ? value : default;

        string? Text(string name) => Find(name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;
    }

    private static OutgoingMessage? WithPayload(OutgoingMessage message, JsonElement payload, bool isBase64, out string? fault)
    {
        fault = null;
        if (isBase64)
        {
            return payload.ValueKind == JsonValueKind.String && payload.TryGetBytesFromBase64(out byte[]? bytes)
                ? message with
                {
                    Payload = bytes,
                    ContentType = message.ContentType ?? (message.IsCopy ? null : "application/octet-stream"),
                }
                : Refuse("a message whose payload is not valid base64", out fault);
        }

        bool isJson = payload.ValueKind != JsonValueKind.String || PayloadForm.IsJson(message.ContentType);
        return isJson
            ? message with
            {
                Payload = Encoding.UTF8.GetBytes(payload.GetRawText()),
                ContentType = message.ContentType ?? "application/json",
            }
            : message with { Payload = Encoding.UTF8.GetBytes(payload.GetString()!) };
    }

    private static string? FindHeaderFault(JsonElement headers)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (JsonProperty header in headers.ValueKind == JsonValueKind.Object ? headers.EnumerateObject() : default)
        {
            if (header.Value.ValueKind != JsonValueKind.String)
            {
                return $"a message whose header \"{header.Name}\" is not a string";
            }

            if (!names.Add(header.Name))
            {
                return $"a message with two headers named \"{header.Name}\"";
            }
        }

        return null;
    }

    private static Dictionary<string, string>? ReadHeaders(JsonElement headers) => headers.ValueKind == JsonValueKind.Object
        ? headers.EnumerateObject().ToDictionary(each => each.Name, each => each.Value.GetString()!, StringComparer.Ordinal)
        : null;
}

/// <summary>
/// What a line says of its sender's clock: the offset itself, as the API takes it, or the corrected time of a stored message.
/// </summary>
internal static class JsonLineClock
{
    /// <summary>Reads it; nothing if the line says nothing.</summary>
    /// <param name="json">The line.</param>
    /// <param name="timestamp">The sender's time; without one there is nothing to correct.</param>
    /// <param name="isStored">Whether it is of a stored message.</param>
    public static ClockOffset? Read(JsonElement json, DateTimeOffset? timestamp, bool isStored)
    {
        TimeSpan? bound = Milliseconds(json, isStored ? "correctedBoundMs" : "clockBoundMs");
        TimeSpan? offset = isStored ? FindCorrection(json, timestamp) : Milliseconds(json, "clockOffsetMs");

        // A stored message without a correction has its sender's time as it is.
        bool isSaid = offset is not null && (!isStored || bound is not null || offset != TimeSpan.Zero);
        return isSaid ? new ClockOffset { Offset = offset!.Value, Bound = bound } : null;
    }

    private static TimeSpan? FindCorrection(JsonElement json, DateTimeOffset? timestamp) =>
        json.TryGetProperty("correctedTimestamp", out JsonElement corrected)
        && corrected.ValueKind == JsonValueKind.String
        && Instant.TryParse(corrected.GetString(), out DateTimeOffset time)
            ? time - timestamp
            : null;

    private static TimeSpan? Milliseconds(JsonElement json, string name) =>
        json.TryGetProperty(name, out JsonElement value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetDouble(out double milliseconds)
        && Math.Abs(milliseconds) <= TimeSpan.MaxValue.TotalMilliseconds / 2
            ? TimeSpan.FromMilliseconds(milliseconds)
            : null;
}

/// <summary>What lines are made of.</summary>
internal enum LineKind
{
    /// <summary>Whatever is between two line ends.</summary>
    Bytes,

    /// <summary>Text, in any encoding that can be known.</summary>
    Text,

    /// <summary>JSON: a value a line, or an array of them, over as many lines as it takes.</summary>
    Json,
}

/// <summary>What a line of standard input is.</summary>
internal interface ILineFormat
{
    /// <summary>The longest line.</summary>
    public int LineBytesMax { get; }

    /// <summary>What lines are made of.</summary>
    public LineKind Kind { get; }

    /// <summary>Makes a message of a line, or says what is wrong with it: "the line is ..."; neither for one that says nothing.</summary>
    public OutgoingMessage? Read(ReadOnlyMemory<byte> line, out string? fault);
}

/// <summary>A line is the payload of a message.</summary>
/// <param name="template">Everything but the payload.</param>
/// <param name="binaryRemedy">How the user publishes binary data instead.</param>
internal sealed class PayloadLines(OutgoingMessage template, string binaryRemedy = PayloadCheck.BinaryRemedy) : ILineFormat
{
    public int LineBytesMax => MessageBatchLimits.PayloadBytesMax;

    public LineKind Kind => PayloadForm.IsText(template.ContentType) || PayloadForm.IsJson(template.ContentType)
        ? LineKind.Text
        : LineKind.Bytes;

    public OutgoingMessage? Read(ReadOnlyMemory<byte> line, out string? fault)
    {
        fault = PayloadCheck.Find(line.Span, template.ContentType, binaryRemedy);
        return fault is null ? template with { Payload = line } : null;
    }
}

/// <summary>Finds a payload that is not what its content type says before it is sent, when its line can still be named.</summary>
internal static class PayloadCheck
{
    /// <summary>What is said of text that is in no encoding that can be known.</summary>
    public const string NotUtf8 = "not valid UTF-8; if it uses a legacy code page such as Windows-1252, convert it to UTF-8";

    /// <summary>The default advice for a text payload that may be binary data.</summary>
    public const string BinaryRemedy = "specify a content type";

    /// <summary>What is wrong with the payload, or null.</summary>
    public static string? Find(ReadOnlySpan<byte> payload, string? contentType, string binaryRemedy = BinaryRemedy)
    {
        if (PayloadForm.IsText(contentType))
        {
            return Utf8.IsValid(payload) ? null : $"{NotUtf8}; if it is binary, {binaryRemedy}";
        }

        return !PayloadForm.IsJson(contentType) || IsJson(payload) ? null
            : Utf8.IsValid(payload) ? "not a single JSON value, which its content type requires"
            : NotUtf8;
    }

    private static bool IsJson(ReadOnlySpan<byte> payload)
    {
        var reader = new Utf8JsonReader(payload);
        try
        {
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}

using System.Text.Json;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Importing;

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

    public int LineBytesMax => (EscapedByteChars * MessageBatchLimits.PayloadBytesMax) + OtherFieldsBytesMax;

    public LineKind Kind => LineKind.Json;

    /// <summary>The advice that follows the error about a line that may be a payload instead of a message.</summary>
    public string PlainRemedy { get; init; } = "";

    public OutgoingMessage? Read(ReadOnlyMemory<byte> line, out string? fault)
    {
        if (line.Span.Trim(" \t\r\n"u8).IsEmpty)
        {
            fault = null;
            return null;
        }

        if (InputText.FindFault(line.Span) is { } misread)
        {
            return Refuse(misread, out fault);
        }

        try
        {
            var fields = new JsonLineFields(line, stackalloc LineValue[JsonLineFields.Count]);
            OutgoingMessage? message =
                FindFault(fields) is { } found ? Refuse(found + PlainRemedy, out fault) : Read(fields, out fault);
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

    private static string? FindFault(in JsonLineFields fields) =>
        !fields.IsObject ? "not a JSON object"
        : fields.Has(LineField.Encoding) && fields.Text(LineField.Encoding) != "base64"
            ? "a message whose \"encoding\" is not \"base64\""
        : fields.KindOf(LineField.Payload) == JsonTokenType.None && fields.KindOf(LineField.PayloadIsNull) != JsonTokenType.True
            ? "a message without the required field \"payload\""
        : fields.InvalidName is { } name ? $"a message whose field \"{name}\" is unknown or has the wrong type"
        : fields.KindOf(LineField.Offset) == JsonTokenType.None && (fields.Has(LineField.Topic) || fields.Has(LineField.Ignored))
            ? "a message with a field such as \"topic\" or \"partition\", which a line cannot set, so remove it"
        : null;

    private static string? ReadStoredId(in JsonLineFields fields)
    {
        string? id = fields.Text(LineField.Id);
        return !DefaultMessageId.IsMatch(id) || fields.KindOf(LineField.IdIsExplicit) == JsonTokenType.True
            ? id
            : DefaultMessageId.ForCopy(
                id, fields.Text(LineField.Topic), fields.Text(LineField.Hlc), JsonLineTimes.Read(fields, LineField.Timestamp));
    }

    private static Dictionary<string, string>? ReadHeaders(in JsonLineFields fields, out string? fault)
    {
        fault = null;
        var headers = new Dictionary<string, string>(StringComparer.Ordinal);
        Utf8JsonReader json = fields.Open(LineField.Headers);
        while (fault is null && json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            string name = json.GetString()!;
            json.Read();
            fault = json.TokenType != JsonTokenType.String ? $"a message whose header \"{name}\" is not a string"
                : headers.TryAdd(name, json.GetString()!) ? null
                : $"a message with two headers named \"{name}\"";
        }

        return fault is null ? headers : null;
    }

    private OutgoingMessage? Read(in JsonLineFields fields, out string? fault)
    {
        fault = null;
        IReadOnlyDictionary<string, string>? headers = fields.Has(LineField.Headers)
            ? ReadHeaders(fields, out fault)
            : template.Headers;
        if (fault is not null)
        {
            return null;
        }

        bool isStored = fields.KindOf(LineField.Offset) != JsonTokenType.None;
        bool isNull = fields.KindOf(LineField.PayloadIsNull) == JsonTokenType.True;
        bool isBase64 = fields.Has(LineField.Encoding);
        bool isString = fields.KindOf(LineField.Payload) == JsonTokenType.String;
        string? contentType = fields.Text(LineField.ContentType) ?? template.ContentType;
        bool isJson = !isString || PayloadForm.IsJson(contentType);
        byte[]? decoded = null;
        bool isDecoded = !isNull && isBase64 && isString && fields.Open(LineField.Payload).TryGetBytesFromBase64(out decoded);
        OutgoingMessage message = template with
        {
            Id = (isStored ? ReadStoredId(fields) : fields.Text(LineField.Id)) ?? template.Id,
            Key = fields.Text(LineField.Key) ?? template.Key,
            KeyBytes = fields.Has(LineField.Key) ? null : template.KeyBytes,
            Sender = fields.Text(LineField.Sender) ?? template.Sender,
            Recipient = fields.Text(LineField.Recipient) ?? template.Recipient,
            Headers = headers,
            IsCopy = isStored,
            IsPayloadNull = isNull || template.IsPayloadNull,
            Payload = isNull ? template.Payload
                : isBase64 ? decoded
                : isJson ? fields.Raw(LineField.Payload)
                : fields.Utf8(LineField.Payload),
            ContentType = contentType ?? (isNull ? null
                : isBase64 ? (isStored ? null : "application/octet-stream")
                : isJson ? "application/json"
                : null),
        };
        if (AddTimes(message, fields, out fault) is not { } timed
            || JsonLineBytes.AddTo(timed, fields, out fault) is not { } whole)
        {
            return null;
        }

        // Any other payload was validated as a part of the line.
        fault = isBase64 && !isNull && !isDecoded ? "a message whose payload is not valid base64"
            : (isBase64 || isNull) && !isStored ? PayloadCheck.Find(whole.Payload.Span, whole.ContentType, binaryRemedy)
            : null;
        return fault is null ? whole : null;
    }

    private static OutgoingMessage? AddTimes(OutgoingMessage message, in JsonLineFields fields, out string? fault)
    {
        fault = null;

        // The timestamp of a stored message is the leader's; its sender's is clientTimestamp.
        LineField field = message.IsCopy ? LineField.ClientTimestamp : LineField.Timestamp;
        if (fields.Has(field))
        {
            if (JsonLineTimes.Read(fields, field) is not { } timestamp)
            {
                string name = message.IsCopy ? "clientTimestamp" : "timestamp";
                return Refuse($"a message whose \"{name}\" is not a timestamp such as 2026-01-31T12:00:00Z", out fault);
            }

            message = message with { Timestamp = timestamp, Clock = JsonLineTimes.ReadClock(fields, timestamp, message.IsCopy) };
        }

        return fields.Has(LineField.DelayMs) || fields.Has(LineField.DeliverAt)
            ? message with
            {
                Delay = JsonLineTimes.ReadDelay(fields),
                DeliverAt = JsonLineTimes.Read(fields, LineField.DeliverAt),
            }
            : message;
    }
}

/// <summary>What lines are made of.</summary>
internal enum LineKind
{
    /// <summary>Whatever is between two line ends.</summary>
    Bytes,

    /// <summary>Text in UTF-8, or with a byte order mark.</summary>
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

    /// <summary>
    /// Receives a warning about a blank line of text, which is then skipped. If it is null, the line is a message.
    /// </summary>
    public Action<string>? OnBlank { get; init; }

    public OutgoingMessage? Read(ReadOnlyMemory<byte> line, out string? fault)
    {
        if (OnBlank is not null && Kind == LineKind.Text && line.Span.Trim(" \t\r"u8).IsEmpty)
        {
            OnBlank("blank lines start no job; to start a job without a payload, pass \"\" as the argument");
            fault = null;
            return null;
        }

        fault = Kind == LineKind.Text && InputText.FindFault(line.Span) is { } misread
            ? $"{misread}; if it is binary, {binaryRemedy}"
            : PayloadCheck.Find(line.Span, template.ContentType, binaryRemedy);
        return fault is null ? template with { Payload = line } : null;
    }
}

/// <summary>Finds a payload that is not what its content type says before it is sent, when its line can still be named.</summary>
internal static class PayloadCheck
{
    /// <summary>The default advice for a text payload that may be binary data.</summary>
    public const string BinaryRemedy = "specify a content type";

    /// <summary>What is wrong with the payload, or null.</summary>
    public static string? Find(ReadOnlySpan<byte> payload, string? contentType, string binaryRemedy = BinaryRemedy)
    {
        if (PayloadForm.IsText(contentType))
        {
            return Utf8.IsValid(payload) ? null : $"{InputText.NotUtf8}; if it is binary, {binaryRemedy}";
        }

        return !PayloadForm.IsJson(contentType) || IsJson(payload) ? null
            : Utf8.IsValid(payload) ? "not a single JSON value, which its content type requires"
            : InputText.NotUtf8;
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

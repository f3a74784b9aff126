using System.Text.Json;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// Turns messages in JSON into an encoded batch. A message is <c>{"payload", "id"?, "key"?, "sender"?, "recipient"?, "headers"?,
/// "contentType"?, "encoding"?, "timestamp"?, "clockOffsetMs"?, "clockBoundMs"?}</c>, and for what is no text <c>{"keyBase64"?,
/// "headerList"?, "payloadIsNull"?}</c>. <c>{"delayMs"?}</c> or <c>{"deliverAt"?}</c> says when it is delivered. Several are an array
/// or, as NDJSON, one a line. All are taken or none: the first fault ends the request.
/// </summary>
internal static class MessageJsonReader
{
    private const string NotUtf8 =
        "the request body is not valid UTF-8; if it uses UTF-16 or a legacy code page such as Windows-1252, convert it to UTF-8";

    private const double UsPerMs = 1_000;

    /// <summary>More than there is between the first time and the last.</summary>
    private const long ClockOffsetUsMax = 10_000L * 366 * 86_400 * 1_000_000;

    private const long ClockBoundUsMax = uint.MaxValue - 1;

    private static readonly JsonReaderOptions OfObject = new() { MaxDepth = PayloadForm.JsonDepthMax + 1 };
    private static readonly JsonReaderOptions OfArray = new() { MaxDepth = PayloadForm.JsonDepthMax + 2 };

    /// <summary>Reads one message or an array of them, and tells whether it was an array.</summary>
    /// <exception cref="ProblemException">The body is not that, or breaks a limit; the detail names message and
    /// field.</exception>
    public static bool ReadDocument(ReadOnlySpan<byte> body, RoutedBatch batch) => Guard(
        body, batch, static (body, batch) =>
    {
        ReadOnlySpan<byte> text = body.TrimStart(" \t\r\n"u8);
        if (text.IsEmpty)
        {
            throw Invalid(batch, "the request body is empty; expected a message in JSON");
        }

        bool isArray = text[0] == '[';
        var json = new Utf8JsonReader(body, isArray ? OfArray : OfObject);
        json.Read();
        if (!isArray)
        {
            ReadMessage(ref json, body, batch);
        }
        else
        {
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            {
                ReadMessage(ref json, body, batch);
            }
        }

        // Throws if anything but white space follows.
        json.Read();
        return isArray;
    });

    /// <summary>Reads a message a line; blank lines are passed over, and an array of messages is taken too.</summary>
    /// <exception cref="ProblemException">A line is not a message, or breaks a limit.</exception>
    public static void ReadLines(ReadOnlySpan<byte> body, RoutedBatch batch) => Guard(body, batch, static (body, batch) =>
    {
        if (body.TrimStart(" \t\r\n"u8) is [(byte)'[', ..])
        {
            return ReadDocument(body, batch);
        }

        foreach (Range range in body.Split((byte)'\n'))
        {
            ReadOnlySpan<byte> line = body[range].Trim(" \t\r"u8);
            if (!line.IsEmpty)
            {
                var json = new Utf8JsonReader(line, OfObject);
                json.Read();
                ReadMessage(ref json, line, batch);
                json.Read();
            }
        }

        return true;
    });

    private static bool Guard(
        ReadOnlySpan<byte> body, RoutedBatch batch, Func<ReadOnlySpan<byte>, RoutedBatch, bool> read)
    {
        try
        {
            // RFC 8259 permits ignoring a BOM, which curl sends along with a file.
            ReadOnlySpan<byte> text = body.StartsWith("\uFEFF"u8) ? body[3..] : body;
            return Utf8.IsValid(text) ? read(text, batch) : throw Invalid(batch, NotUtf8);
        }
        catch (JsonException exception)
        {
            throw Invalid(batch, body.Contains((byte)0) ? NotUtf8 : $"not valid JSON: {exception.Message}");
        }
        catch (InvalidOperationException)
        {
            // What the reader raises for half a surrogate pair.
            throw Invalid(batch, "a JSON string is not valid Unicode");
        }
    }

    private static void ReadMessage(ref Utf8JsonReader json, ReadOnlySpan<byte> source, RoutedBatch batch)
    {
        if (json.TokenType != JsonTokenType.StartObject)
        {
            throw Invalid(batch, $"expected an object such as {{\"payload\": \"hello\"}}, found {Name(json.TokenType)}");
        }

        var fields = default(MessageJsonFields);
        var seen = default(FieldSet);
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            ReadField(ref json, source, ref fields, ref seen, batch);
        }

        if (!fields.TryGetPayload(out MessageField payload, out string? contentType, out string problem)
            || !fields.TryGetKey(out MessageField key, out problem)
            || !fields.TryGetHeaders(out MessageHeader[]? headers, out problem)
            || !fields.TryGetClock(out ClientClock? clock, out problem)
            || !fields.TryGetDelivery(batch.Calendar, out DateTimeOffset? deliverAt, out problem))
        {
            throw Invalid(batch, problem);
        }

        var content = new MessageContent
        {
            Id = fields.Id,
            Key = key,
            Sender = fields.Sender,
            Recipient = fields.Recipient,
            ContentType = contentType,
            ClientTimestampUs = fields.TimestampUs,
            ClientClock = clock,
            Headers = headers,
            Payload = payload,
            TakesBytes = true,
        };
        if (batch.Parent is { } parent)
        {
            content = parent.Link.Waits && (fields.DelayUs ?? fields.DeliverAtUs) is not null
                ? throw Invalid(batch, "a job that waits for a run cannot also have a delay")
                : string.IsNullOrEmpty(fields.Id) ? content : content with { Id = parent.DeriveId(batch.Topic, fields.Id) };
        }

        bool isAdded = deliverAt is { } time
            ? batch.TryAddDelayed(content, fields.Id, time, out MessageBatchError error)
            : batch.TryAdd(content, out error);
        if (!isAdded)
        {
            throw Refused(batch, error);
        }
    }

    private static void ReadField(
        ref Utf8JsonReader json,
        ReadOnlySpan<byte> source,
        ref MessageJsonFields fields,
        ref FieldSet seen,
        RoutedBatch batch)
    {
        string name = json.GetString()!;
        json.Read();
        FieldSet field = name switch
        {
            "payload" => FieldSet.Payload,
            "id" => FieldSet.Id,
            "key" => FieldSet.Key,
            "keyBase64" => FieldSet.KeyBytes,
            "sender" => FieldSet.Sender,
            "recipient" => FieldSet.Recipient,
            "contentType" => FieldSet.ContentType,
            "encoding" => FieldSet.Encoding,
            "timestamp" => FieldSet.Timestamp,
            "clockOffsetMs" => FieldSet.ClockOffset,
            "clockBoundMs" => FieldSet.ClockBound,
            "headers" => FieldSet.Headers,
            "headerList" => FieldSet.HeaderList,
            "payloadIsNull" => FieldSet.PayloadIsNull,
            "delayMs" => FieldSet.Delay,
            "deliverAt" => FieldSet.DeliverAt,
            "partition" or "expectedOffset" or "acks" or "keepFirst" =>
                throw Invalid(batch, $"unknown field \"{name}\"; it is a query parameter, as in ?{name}=..."),
            _ => throw Invalid(
                batch,
                $"unknown field \"{name}\"; to send an object, wrap it in {{\"payload\": ...}}; supported fields: {MessageJsonFields.Known}"),
        };
        if ((seen & field) != 0)
        {
            throw Invalid(batch, $"field \"{name}\" is specified twice");
        }

        seen |= field;
        switch (field)
        {
            case FieldSet.Payload:
                ReadPayload(ref json, source, ref fields);
                break;
            case FieldSet.Id:
                fields.Id = Text(ref json, name, batch);
                break;
            case FieldSet.Key:
                fields.Key = Text(ref json, name, batch);
                break;
            case FieldSet.KeyBytes:
                fields.KeyBytes = Bytes(ref json, name, batch);
                break;
            case FieldSet.Sender:
                fields.Sender = Text(ref json, name, batch);
                break;
            case FieldSet.Recipient:
                fields.Recipient = Text(ref json, name, batch);
                break;
            case FieldSet.ContentType:
                fields.ContentType = Text(ref json, name, batch);
                break;
            case FieldSet.Encoding:
                fields.Encoding = Text(ref json, name, batch);
                break;
            case FieldSet.Timestamp:
                fields.TimestampUs = Time(Text(ref json, name, batch), name, batch);
                break;
            case FieldSet.ClockOffset:
                fields.ClockOffsetUs = Microseconds(ref json, name, -ClockOffsetUsMax, ClockOffsetUsMax, batch);
                break;
            case FieldSet.ClockBound:
                fields.ClockBoundUs = Microseconds(ref json, name, 0, ClockBoundUsMax, batch);
                break;
            case FieldSet.Delay:
                fields.DelayUs = Microseconds(ref json, name, 0, (long)PlannedDelivery.DelayMax.TotalMicroseconds, batch);
                break;
            case FieldSet.DeliverAt:
                fields.DeliverAtUs = Time(Text(ref json, name, batch), name, batch);
                break;
            case FieldSet.Headers:
                fields.Headers = HeadersJsonReader.ReadTexts(ref json, batch);
                break;
            case FieldSet.HeaderList:
                fields.HeaderList = HeadersJsonReader.ReadList(ref json, batch);
                break;
            case FieldSet.PayloadIsNull:
                fields.IsPayloadNull = json.TokenType is JsonTokenType.True or JsonTokenType.False or JsonTokenType.Null
                    ? json.TokenType == JsonTokenType.True
                    : throw Invalid(batch, $"{name} must be true or false, not {Name(json.TokenType)}");
                break;
        }
    }

    private static void ReadPayload(ref Utf8JsonReader json, ReadOnlySpan<byte> source, ref MessageJsonFields fields)
    {
        fields.IsPayloadText = json.TokenType == JsonTokenType.String;
        int start = (int)json.TokenStartIndex;
        json.Skip();
        fields.PayloadJson = source[start..(int)json.BytesConsumed];
    }

    private static string? Text(ref Utf8JsonReader json, string name, RoutedBatch batch) => json.TokenType switch
    {
        JsonTokenType.String => json.GetString(),
        JsonTokenType.Null => null,
        _ => throw Invalid(batch, $"{name} must be a string, not {Name(json.TokenType)}"),
    };

    private static byte[]? Bytes(ref Utf8JsonReader json, string name, RoutedBatch batch) =>
        Text(ref json, name, batch) is null ? null
        : json.TryGetBytesFromBase64(out byte[]? bytes) ? bytes
        : throw Invalid(batch, $"{name} is not valid base64");

    private static long? Time(string? text, string name, RoutedBatch batch)
    {
        if (text is null)
        {
            return null;
        }

        return JsonText.TryParseTime(text, out long timestampUs)
            ? timestampUs
            : throw Invalid(batch, $"{name} \"{text}\" is not an RFC 3339 time such as 2026-01-31T12:00:00Z");
    }

    /// <summary>Milliseconds with decimals, or a duration, as microseconds.</summary>
    private static long? Microseconds(ref Utf8JsonReader json, string name, long minUs, long maxUs, RoutedBatch batch)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        long ms = 0;
        bool isNumber = json.TokenType == JsonTokenType.Number;
        if (!isNumber && (json.TokenType != JsonTokenType.String || !Quantity.TryParseTime(json.GetString()!, out ms)))
        {
            throw Invalid(batch, $"{name} must be {DurationFields.Expected}");
        }

        double us = Math.Round((isNumber ? json.GetDouble() : ms) * UsPerMs);
        return us >= minUs && us <= maxUs
            ? (long)us
            : throw Invalid(batch, $"{name} must be between {minUs / UsPerMs} and {maxUs / UsPerMs} milliseconds");
    }

    /// <summary>The next message is none, for a reason that its reader found.</summary>
    public static ProblemException Invalid(RoutedBatch batch, string what) =>
        new(Problem.InvalidMessage($"message {batch.Count}: {what}"));

    /// <summary>The next message breaks a limit or a rule of messages.</summary>
    public static ProblemException Refused(RoutedBatch batch, MessageBatchError error) =>
        new(PublishProblems.Of(new MessageBatchProblem(error, batch.Count) { IsWide = true }, batch.PayloadBytesMax));

    /// <summary>A value for people.</summary>
    public static string Name(JsonTokenType token) => token switch
    {
        JsonTokenType.StartObject => "an object",
        JsonTokenType.StartArray => "an array",
        JsonTokenType.String => "a string",
        JsonTokenType.Number => "a number",
        JsonTokenType.True or JsonTokenType.False => "true or false",
        JsonTokenType.Null => "null",
        _ => "another JSON token",
    };

    [Flags]
    private enum FieldSet
    {
        Payload = 1,
        Id = 2,
        Key = 4,
        Sender = 8,
        Recipient = 16,
        ContentType = 32,
        Encoding = 64,
        Timestamp = 128,
        Headers = 256,
        ClockOffset = 512,
        ClockBound = 1024,
        KeyBytes = 2048,
        HeaderList = 4096,
        PayloadIsNull = 8192,
        Delay = 16384,
        DeliverAt = 32768,
    }
}

using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using Wiber.Client.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>The body of a publish request, encoded once and sent as often as it takes.</summary>
/// <param name="Bytes">The body in UTF-8.</param>
/// <param name="ContentType">Its media type.</param>
internal sealed record PublishBody(ReadOnlyMemory<byte> Bytes, string ContentType)
{
    /// <summary>A batch of this many messages is sent a message a line, which can be read without holding it whole.</summary>
    public const int NdjsonCountMin = 64;

    /// <summary>More than an hour: as good as not known.</summary>
    private const double ClockBoundMsMax = 4_000_000;

    /// <summary>Space for a message's field names, id and key, so that a typical batch is not copied as it grows.</summary>
    private const int FieldBytesExpected = 96;

    private static readonly MessageHeaderConverter HeaderConverter = new();

    private static readonly JsonWriterOptions WriterOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>One message as a JSON object.</summary>
    /// <exception cref="ArgumentException">The payload is not what its content type says, or a field is not valid Unicode.</exception>
    public static PublishBody Of(OutgoingMessage message)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, WriterOptions);
        Write(writer, message);
        writer.Flush();
        return new PublishBody(buffer.WrittenMemory, "application/json");
    }

    /// <summary>Messages as a JSON array or, if many, as NDJSON.</summary>
    /// <exception cref="ArgumentException">A payload is not what its content type says, or a field is not valid Unicode.</exception>
    public static PublishBody Of(IReadOnlyList<OutgoingMessage> messages)
    {
        long expectedBytes = messages.Sum(message => (long)message.Payload.Length + FieldBytesExpected);
        var buffer = new ArrayBufferWriter<byte>((int)Math.Min(expectedBytes, MessageBatchLimits.BatchBytesMax) + FieldBytesExpected);
        using var writer = new Utf8JsonWriter(buffer, WriterOptions);
        bool isNdjson = messages.Count >= NdjsonCountMin;
        if (!isNdjson)
        {
            writer.WriteStartArray();
        }

        foreach (OutgoingMessage message in messages)
        {
            Write(writer, message);
            if (isNdjson)
            {
                writer.Flush();
                buffer.Write("\n"u8);
                writer.Reset(buffer);
            }
        }

        if (!isNdjson)
        {
            writer.WriteEndArray();
            writer.Flush();
        }

        return new PublishBody(buffer.WrittenMemory, isNdjson ? "application/x-ndjson" : "application/json");
    }

    private static void Write(Utf8JsonWriter writer, OutgoingMessage message)
    {
        message.RequireOneOfEach();
        writer.WriteStartObject();
        WritePayload(writer, message);
        WriteIfSet(writer, "contentType", message.ContentType);
        WriteIfSet(writer, "id", message.Id);
        WriteIfSet(writer, "key", message.Key);
        if (message.KeyBytes is { } key)
        {
            writer.WriteBase64String("keyBase64", key.Span);
        }

        WriteIfSet(writer, "sender", message.Sender);
        WriteIfSet(writer, "recipient", message.Recipient);
        WriteIfSet(writer, "timestamp", message.Timestamp is { } time ? TimestampConverter.ToText(time) : null);
        if (message.Clock is { } clock && message.Timestamp is not null)
        {
            writer.WriteNumber("clockOffsetMs", clock.Offset.TotalMilliseconds);
            if (clock.Bound is { } bound)
            {
                writer.WriteNumber("clockBoundMs", Math.Min(bound.TotalMilliseconds, ClockBoundMsMax));
            }
        }

        if (message.Delay is { } delay)
        {
            writer.WriteNumber("delayMs", delay.TotalMilliseconds);
        }

        WriteIfSet(writer, "deliverAt", message.DeliverAt is { } deliverAt ? TimestampConverter.ToText(deliverAt) : null);
        if (message.Headers is not null)
        {
            writer.WriteStartObject("headers");
            foreach ((string name, string value) in message.Headers)
            {
                writer.WriteString(WholeText.Require(name, "header name"), WholeText.Require(value, $"header \"{name}\""));
            }

            writer.WriteEndObject();
        }

        if (message.HeaderList is not null)
        {
            WriteHeaderList(writer, message.HeaderList);
        }

        writer.WriteEndObject();
    }

    private static void WriteHeaderList(Utf8JsonWriter writer, IReadOnlyList<MessageHeader> headers)
    {
        writer.WriteStartArray("headerList");
        foreach (MessageHeader header in headers)
        {
            WholeText.Require(header.Name, "header name");
            WholeText.Require(header.Value, $"header \"{header.Name}\"");
            HeaderConverter.Write(writer, header, WiberJsonContext.Default.Options);
        }

        writer.WriteEndArray();
    }

    private static void WritePayload(Utf8JsonWriter writer, OutgoingMessage message)
    {
        ReadOnlySpan<byte> payload = message.Payload.Span;
        if (message.IsPayloadNull)
        {
            writer.WriteString("payload", "");
            writer.WriteBoolean("payloadIsNull", true);
            return;
        }

        writer.WritePropertyName("payload");
        if (message.IsCopy && !PayloadForm.Fits(message.ContentType, payload))
        {
            writer.WriteBase64StringValue(payload);
            writer.WriteString("encoding", "base64");
        }
        else if (PayloadForm.IsText(message.ContentType))
        {
            writer.WriteStringValue(Utf8.IsValid(payload)
                ? payload
                : throw new ArgumentException(
                    "the payload is not valid UTF-8; for binary data, set a content type such as application/octet-stream"));
        }
        else if (PayloadForm.IsJson(message.ContentType))
        {
            WriteJson(writer, payload);
        }
        else
        {
            writer.WriteBase64StringValue(payload);
            writer.WriteString("encoding", "base64");
        }
    }

    /// <summary>
    /// JSON without line ends. Within it a raw one is always white space, and NDJSON must not have it within a message.
    /// </summary>
    public static byte[] OneLine(ReadOnlySpan<byte> json)
    {
        byte[] line = json.ToArray();
        line.AsSpan().Replace((byte)'\n', (byte)' ');
        line.AsSpan().Replace((byte)'\r', (byte)' ');
        return line;
    }

    private static void WriteJson(Utf8JsonWriter writer, ReadOnlySpan<byte> json)
    {
        try
        {
            writer.WriteRawValue(OneLine(json));
        }
        catch (JsonException error)
        {
            throw new ArgumentException("the content type is JSON, but the payload is not a single valid JSON value", error);
        }
    }

    private static void WriteIfSet(Utf8JsonWriter writer, string name, string? value)
    {
        if (value is not null)
        {
            writer.WriteString(name, WholeText.Require(value, name));
        }
    }
}

/// <summary>Represents a request to forward to the cluster on behalf of another client.</summary>
public sealed record RelayRequest
{
    /// <summary>Gets the HTTP method.</summary>
    public required HttpMethod Method { get; init; }

    /// <summary>Gets the path and query as received, relative to a node's base address.</summary>
    public required string PathAndQuery { get; init; }

    /// <summary>Gets the request body, which can be empty.</summary>
    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>Gets the media type of the body, or null to send none.</summary>
    public string? ContentType { get; init; }

    /// <summary>Gets the additional request headers.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = new Dictionary<string, string>();

    /// <summary>Gets the long-poll wait that the request specifies. It is added to the timeouts.</summary>
    public TimeSpan Wait { get; init; }
}

/// <summary>Converts timestamps to and from RFC 3339 text in UTC with microsecond precision.</summary>
internal sealed class TimestampConverter : JsonConverter<DateTimeOffset>
{
    private const string Format = "yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'";
    private const int FormattedLength = 27;

    public static string ToText(DateTimeOffset value) => value.UtcDateTime.ToString(Format, CultureInfo.InvariantCulture);

    public static bool TryRead(ref Utf8JsonReader reader, out DateTimeOffset time)
    {
        // Each message has timestamps in the nodes' format, which the reader parses without allocating.
        bool isOwnFormat = reader.ValueSpan is { Length: FormattedLength } and [.., (byte)'Z'];
        return (isOwnFormat && reader.TryGetDateTimeOffset(out time)) || InstantText.TryParse(reader.GetString(), out time);
    }

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        TryRead(ref reader, out DateTimeOffset time)
            ? time
            : throw new JsonException("a timestamp must be in RFC 3339 format, such as 2026-01-31T12:00:00Z");

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(ToText(value));
}

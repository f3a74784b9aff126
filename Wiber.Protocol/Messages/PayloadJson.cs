using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>
/// Writes a payload in the API's JSON representation: text as a string, JSON as is, and anything else as base64, regardless of
/// its content type. A null payload is written as empty, with a flag.
/// </summary>
internal static class PayloadJson
{
    /// <summary>
    /// Gets writer options that escape only what JSON requires, so that text stays readable. Responses are JSON and are never
    /// embedded in HTML unescaped.
    /// </summary>
    public static JsonWriterOptions Options { get; } = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>Writes <c>payload</c>, and <c>encoding</c> and <c>payloadIsNull</c> if needed.</summary>
    public static void Write(Utf8JsonWriter json, in MessageView message)
    {
        ArgumentNullException.ThrowIfNull(json);
        ReadOnlySpan<byte> payload = message.Payload;
        switch (FindShape(message))
        {
            case PayloadShape.Json:
                WriteJson(json, payload);
                break;
            case PayloadShape.Text:
                json.WriteString("payload"u8, payload);
                break;
            default:
                json.WriteBase64String("payload"u8, payload);
                json.WriteString("encoding"u8, "base64"u8);
                break;
        }

        if (message.IsPayloadNull)
        {
            json.WriteBoolean("payloadIsNull"u8, true);
        }
    }

    /// <summary>What a payload is, by its content type and by itself.</summary>
    internal static PayloadShape FindShape(in MessageView message)
    {
        Span<char> chars = stackalloc char[MessageBatchLimits.ContentTypeBytesMax];
        ReadOnlySpan<char> contentType = chars[..System.Text.Encoding.UTF8.GetChars(message.ContentType, chars)];
        return PayloadForm.IsJson(contentType) && PayloadForm.IsJsonValue(message.Payload) ? PayloadShape.Json
            : PayloadForm.IsText(contentType) && Utf8.IsValid(message.Payload) ? PayloadShape.Text
            : PayloadShape.Bytes;
    }

    /// <summary>
    /// A message is one line wherever it goes, so a sender's JSON of several lines loses the white space between its tokens. The
    /// tokens stay as they are: one of them may be half a surrogate pair, which no reader here could take apart.
    /// </summary>
    /// <param name="payload">The JSON.</param>
    /// <param name="line">At least as long; gets the line, if it is another one.</param>
    /// <returns>The line.</returns>
    internal static ReadOnlySpan<byte> ToLine(ReadOnlySpan<byte> payload, Span<byte> line)
    {
        if (!HasLines(payload))
        {
            return payload;
        }

        int bytes = 0;
        bool isText = false;
        bool isEscaped = false;
        foreach (byte each in payload)
        {
            if (isText || each is not ((byte)'\n' or (byte)'\r' or (byte)'\t' or (byte)' '))
            {
                line[bytes++] = each;
            }

            isText ^= each == '"' && !isEscaped;
            isEscaped = isText && each == '\\' && !isEscaped;
        }

        return line[..bytes];
    }

    private static void WriteJson(Utf8JsonWriter json, ReadOnlySpan<byte> payload)
    {
        json.WritePropertyName("payload"u8);
        byte[] line = HasLines(payload) ? ArrayPool<byte>.Shared.Rent(payload.Length) : [];
        json.WriteRawValue(ToLine(payload, line), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(line);
    }

    private static bool HasLines(ReadOnlySpan<byte> payload) => payload.IndexOfAny((byte)'\n', (byte)'\r') >= 0;
}

/// <summary>How a payload stands in JSON.</summary>
internal enum PayloadShape
{
    Text,
    Json,
    Bytes,
}

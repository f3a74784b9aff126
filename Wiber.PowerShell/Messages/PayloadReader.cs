using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Wiber.PowerShell.Messages;

/// <summary>Converts payloads to the values that scripts receive.</summary>
internal static class PayloadReader
{
    /// <summary>Returns JSON as objects, other text as a string or as its described type, other data as bytes, or null.</summary>
    /// <param name="message">The message.</param>
    /// <param name="asJson">Whether all text is JSON, whatever its sender declared.</param>
    public static object? Read(Message message, bool asJson)
    {
        if (message.IsPayloadNull)
        {
            return null;
        }

        string? contentType = message.DeclaredType;
        bool isDeclared = PayloadForm.IsJson(contentType);
        if (!isDeclared && message.Encoding == "base64")
        {
            return message.GetBytes();
        }

        ReadOnlyMemory<byte> payload = message.GetStoredPayload();
        JsonElement types = TypesHeader.Read(message);

        // Most Kafka producers, and ConvertTo-Json, declare no content type.
        bool mayBeJson = contentType is null && payload.Span.Trim(" \t\r\n"u8) is [(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']'];
        bool mustBeJson = isDeclared || asJson;
        if (!mustBeJson && !mayBeJson)
        {
            return ObjectReader.ReadString(Encoding.UTF8.GetString(payload.Span), types);
        }

        try
        {
            using JsonDocument document = Utf8.IsValid(payload.Span) ? JsonDocument.Parse(payload) : throw new JsonException("it is not UTF-8");
            object? value = ObjectReader.Read(document.RootElement, types, isPayload: true);
            return value is InvalidJson && !mustBeJson ? message.GetText() : JsonText.AttachSource(value, message);
        }
        catch (JsonException error)
        {
            string text = Encoding.UTF8.GetString(payload.Span);
            return mustBeJson ? new InvalidJson(text, error.Message) : text;
        }
    }
}

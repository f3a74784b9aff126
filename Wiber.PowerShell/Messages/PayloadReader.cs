using System.Text;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Converts payloads to the values that scripts receive.</summary>
internal static class PayloadReader
{
    /// <summary>Returns declared JSON as objects, text as a string or its declared type, other data as bytes, or null.</summary>
    /// <param name="message">The message.</param>
    /// <param name="asJson">Whether text is JSON, although its sender did not declare that.</param>
    public static object? Read(Message message, bool asJson)
    {
        if (message.IsPayloadNull)
        {
            return null;
        }

        bool isBinary = message.Encoding == "base64";
        if (PayloadForm.IsJson(message.DeclaredType) || (asJson && !isBinary))
        {
            return ReadJson(isBinary ? Encoding.UTF8.GetString(message.GetBytes()) : message.GetText(), ReadTypes(message));
        }

        object payload = isBinary ? message.GetBytes() : ObjectReader.ReadString(message.GetText(), ReadTypes(message));
        return payload is string text ? JsonString.From(text) : payload;
    }

    private static object? ReadJson(string text, JsonElement types)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            return JsonText.AttachSource(ObjectReader.Read(document.RootElement, types, isPayload: true), text);
        }
        catch (JsonException error)
        {
            return new InvalidJson(text, error.Message);
        }
    }

    private static JsonElement ReadTypes(Message message)
    {
        try
        {
            using JsonDocument? types = message.FindHeader(PayloadTypes.Header) is { } text ? JsonDocument.Parse(text) : null;
            return types?.RootElement.Clone() ?? default;
        }
        catch (JsonException)
        {
            // Any producer can write this header.
            return default;
        }
    }
}

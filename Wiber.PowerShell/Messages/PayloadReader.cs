using System.Management.Automation;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Which payloads a handler receives as objects: none, all JSON, or those whose sender declared JSON.</summary>
internal enum PayloadMode : byte
{
    Text,
    Json,
    AsSent,
}

/// <summary>Converts payloads to the values that scripts receive.</summary>
internal static class PayloadReader
{
    /// <summary>Returns text and JSON as a string, anything else as bytes, and null for a null payload.</summary>
    /// <param name="message">The message.</param>
    /// <param name="asJson">Whether to parse the payload. Text that is not JSON stays text.</param>
    public static object? Read(Message message, bool asJson)
    {
        if (message.IsPayloadNull)
        {
            return null;
        }

        if (message.Encoding == "base64")
        {
            return message.GetBytes();
        }

        // As a string, false would be true in a condition.
        if (PayloadForm.IsJson(message.ContentType) && message.Payload.ValueKind is JsonValueKind.True or JsonValueKind.False)
        {
            return message.Payload.GetBoolean();
        }

        return asJson && TryReadJson(message) is { } value ? value : message.GetText();
    }

    public static object? Read(Message message, PayloadMode mode) =>
        mode == PayloadMode.AsSent ? Restore(message) : Read(message, asJson: mode == PayloadMode.Json);

    /// <summary>Returns the value that was sent: JSON only if its sender declared it, and with the declared types.</summary>
    public static object? Restore(Message message)
    {
        object? payload = Read(message, asJson: PayloadForm.IsJson(message.DeclaredType));
        return payload switch
        {
            _ when message.ContentType is not null => payload,
            string text => ObjectReader.ReadString(text, ReadTypes(message)),

            // Kafka's header declared it, and a handler may still pipe it to ConvertFrom-Json.
            PSObject { BaseObject: PSCustomObject } => SentText.Attach(payload, message.GetText()),
            _ => payload,
        };
    }

    private static object? TryReadJson(Message message)
    {
        try
        {
            if (PayloadForm.IsJson(message.ContentType))
            {
                return ObjectReader.Read(message.Payload, ReadTypes(message));
            }

            using JsonDocument document = JsonDocument.Parse(message.GetText());
            return ObjectReader.Read(document.RootElement, ReadTypes(message));
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // A message that cannot be parsed must not block the later ones.
            return null;
        }
    }

    private static JsonElement ReadTypes(Message message)
    {
        try
        {
            return message.FindHeader(PayloadTypes.Header) is { } types
                ? JsonSerializer.Deserialize<JsonElement>(types)
                : default;
        }
        catch (JsonException)
        {
            // Any producer can write this header.
            return default;
        }
    }
}

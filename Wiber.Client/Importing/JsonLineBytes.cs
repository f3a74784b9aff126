using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client.Importing;

/// <summary>
/// What a line has that is no text: a key of bytes, headers that repeat or are null or bytes, and a payload that is null.
/// </summary>
internal static class JsonLineBytes
{
    private const string KeyField = "keyBase64";
    private const string HeadersField = "headerList";
    private const string NullField = "payloadIsNull";

    /// <summary>Whether a field is one of these, and of the kind that it must be.</summary>
    public static bool IsKnown(JsonProperty field) => field.Name switch
    {
        KeyField => field.Value.ValueKind is JsonValueKind.String or JsonValueKind.Null,
        HeadersField => field.Value.ValueKind is JsonValueKind.Array or JsonValueKind.Null,
        NullField => field.Value.ValueKind is JsonValueKind.True or JsonValueKind.False or JsonValueKind.Null,
        _ => false,
    };

    public static bool IsPayloadNull(JsonElement json) =>
        json.TryGetProperty(NullField, out JsonElement isNull) && isNull.ValueKind == JsonValueKind.True;

    /// <summary>Adds the key and the headers to a message, if the line has them; or says what is wrong with them.</summary>
    public static OutgoingMessage? AddTo(OutgoingMessage message, JsonElement json, out string? fault)
    {
        fault = null;
        if (json.TryGetProperty(KeyField, out JsonElement key) && key.ValueKind == JsonValueKind.String)
        {
            if (json.TryGetProperty("key", out JsonElement text) && text.ValueKind != JsonValueKind.Null)
            {
                fault = $"a message with both \"key\" and \"{KeyField}\"; specify only one";
                return null;
            }

            if (!key.TryGetBytesFromBase64(out byte[]? bytes))
            {
                fault = $"a message whose \"{KeyField}\" is not valid base64";
                return null;
            }

            message = message with { Key = null, KeyBytes = bytes };
        }

        if (!json.TryGetProperty(HeadersField, out JsonElement headers) || headers.ValueKind != JsonValueKind.Array)
        {
            return message;
        }

        try
        {
            MessageHeader[] list =
                [.. headers.EnumerateArray().Select(each => each.Deserialize(WiberJsonContext.Default.MessageHeader))];
            return message with { Headers = null, HeaderList = list };
        }
        catch (JsonException error)
        {
            fault = $"a message whose \"{HeadersField}\" is invalid: {error.Message}";
            return null;
        }
    }
}

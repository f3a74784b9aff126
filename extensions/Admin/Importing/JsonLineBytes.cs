using System.Text.Json;
using Wiber.Client.Messages;

namespace Wiber.Admin.Importing;

/// <summary>
/// Decodes the fields of a line that are not text: a binary key, and headers that repeat or are null or binary.
/// </summary>
internal static class JsonLineBytes
{
    /// <summary>Adds the key and the headers to a message, if the line has them; or says what is wrong with them.</summary>
    public static OutgoingMessage? AddTo(OutgoingMessage message, in JsonLineFields fields, out string? fault)
    {
        fault = null;
        if (fields.Has(LineField.KeyBase64))
        {
            if (fields.Has(LineField.Key))
            {
                fault = "a message with both \"key\" and \"keyBase64\"; specify only one";
                return null;
            }

            if (!fields.Open(LineField.KeyBase64).TryGetBytesFromBase64(out byte[]? bytes))
            {
                fault = "a message whose \"keyBase64\" is not valid base64";
                return null;
            }

            message = message with { Key = null, KeyBytes = bytes };
        }

        if (!fields.Has(LineField.HeaderList))
        {
            return message;
        }

        try
        {
            var headers = new List<MessageHeader>();
            Utf8JsonReader json = fields.Open(LineField.HeaderList);
            while (json.Read() && json.TokenType != JsonTokenType.EndArray)
            {
                headers.Add(JsonSerializer.Deserialize(ref json, WiberJsonContext.Default.MessageHeader));
            }

            return message with { Headers = null, HeaderList = headers };
        }
        catch (JsonException error)
        {
            fault = $"a message whose \"headerList\" is invalid: {error.Message}";
            return null;
        }
    }
}

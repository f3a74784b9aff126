using System.Buffers;
using System.Text.Json;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Proxy;

/// <summary>
/// Takes long payloads out of a node's answer before it is read as JSON: to make objects of megabytes of which a line is shown takes
/// longer than all else.
/// </summary>
internal static class LongPayloads
{
    /// <summary>Shorter ones are read with the rest.</summary>
    private const int LongBytes = 16 * 1024;

    /// <summary>As deep as nodes take JSON, and what is around a payload.</summary>
    public const int DepthMax = 128;

    private const int MessageDepth = 2;
    private const int FieldDepth = 3;

    /// <summary>What is left of the answer, and the beginnings of the payloads that were taken out, by the places of their messages.</summary>
    /// <param name="json">An answer to a read.</param>
    /// <param name="charsMax">How much to keep of each.</param>
    public static (ReadOnlyMemory<byte> Json, IReadOnlyDictionary<int, PayloadBeginning> Beginnings) TakeOut(
        ReadOnlyMemory<byte> json, int charsMax)
    {
        var found = new Dictionary<int, PayloadBeginning>();
        var rest = new ArrayBufferWriter<byte>();
        var reader = new Utf8JsonReader(json.Span, new JsonReaderOptions { MaxDepth = DepthMax });
        int copied = 0;
        int message = -1;
        bool isJson = false;
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.StartObject && reader.CurrentDepth == MessageDepth)
            {
                message++;
                isJson = false;
            }

            if (reader.TokenType != JsonTokenType.PropertyName || reader.CurrentDepth != FieldDepth)
            {
                continue;
            }

            bool isPayload = reader.ValueTextEquals("payload"u8);
            bool isType = reader.ValueTextEquals("contentType"u8);
            reader.Read();
            isJson = isType ? PayloadForm.IsJson(reader.GetString()) : isJson;
            int start = (int)reader.TokenStartIndex;
            string? text = isPayload && !isJson && reader.TokenType == JsonTokenType.String && reader.ValueSpan.Length > LongBytes
                ? reader.GetString()
                : null;
            bool isValue = reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
            reader.Skip();
            int end = (int)reader.BytesConsumed;
            if (text is null && (!isPayload || !isValue || end - start <= LongBytes))
            {
                continue;
            }

            found[message] = text is null
                ? PayloadBeginning.Of(json.Span[start..end], charsMax)
                : new PayloadBeginning(text[..Math.Min(text.Length, charsMax + 1)], text.Length);
            rest.Write(json.Span[copied..start]);
            rest.Write("\"\""u8);
            copied = end;
        }

        if (found.Count == 0)
        {
            return (json, found);
        }

        rest.Write(json.Span[copied..]);
        return (rest.WrittenMemory, found);
    }
}

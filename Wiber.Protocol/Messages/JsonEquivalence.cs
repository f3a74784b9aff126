using System.Text.Json;

namespace Wiber.Protocol.Messages;

/// <summary>Compares JSON documents regardless of white space and the order of properties.</summary>
internal static class JsonEquivalence
{
    /// <summary>Whether two payloads are equal, or are equivalent JSON objects or arrays.</summary>
    public static bool Holds(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) =>
        left.Span.SequenceEqual(right.Span) || (Normalize(left) is { } normalized && normalized == Normalize(right));

    /// <summary>Whether a payload can be a JSON object or array. This avoids a parser's exception for each payload of plain text.</summary>
    public static bool MayBeContainer(ReadOnlySpan<byte> payload) =>
        payload.Trim(" \t\r\n"u8) is [(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']'];

    /// <summary>Returns the text that all equivalent payloads share, or null unless the payload is a JSON object or array.</summary>
    public static string? Normalize(ReadOnlyMemory<byte> payload)
    {
        if (!MayBeContainer(payload.Span))
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(payload);
            return Normalize(document.RootElement);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static string Normalize(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => "{" + string.Join(',', value.EnumerateObject()
            .OrderBy(each => each.Name, StringComparer.Ordinal)
            .Select(each => $"{Quote(each.Name)}:{Normalize(each.Value)}")) + "}",
        JsonValueKind.Array => $"[{string.Join(',', value.EnumerateArray().Select(Normalize))}]",
        JsonValueKind.String => Quote(value.GetString()!),
        _ => value.GetRawText(),
    };

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}

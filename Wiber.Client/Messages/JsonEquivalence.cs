using System.Text.Json;

namespace Wiber.Client.Messages;

/// <summary>Compares JSON documents regardless of white space and the order of properties.</summary>
internal static class JsonEquivalence
{
    /// <summary>Whether two payloads are equal, or are equivalent JSON objects or arrays.</summary>
    public static bool Holds(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right)
    {
        if (left.Span.SequenceEqual(right.Span))
        {
            return true;
        }

        try
        {
            using var first = JsonDocument.Parse(left);
            using var second = JsonDocument.Parse(right);
            return first.RootElement.ValueKind is JsonValueKind.Object or JsonValueKind.Array
                && Normalize(first.RootElement) == Normalize(second.RootElement);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return false;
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

using System.Text;
using System.Text.Json;
using Wiber.Protocol.Messages;

namespace Wiber.Protocol.Api.Groups;

/// <summary>
/// The output of a handler that returns a value: <c>{"result": VALUE, "types": TYPES}</c>. A record has no headers of its own, so
/// the <see cref="PayloadTypes"/> are beside the value.
/// </summary>
internal static class JobResultFormat
{
    public const string ContentType = "application/vnd.wiber.result+json";

    public static OutgoingMessage Write(ReadOnlySpan<byte> json, string? types) => OutgoingMessage.Binary(
        (byte[])[.. "{\"result\":"u8, .. json,
            .. Encoding.UTF8.GetBytes(types is null ? "}" : $",\"types\":{types}}}")], ContentType);

    /// <summary>Returns null for any other output. Without types, their element is undefined.</summary>
    public static (JsonElement Value, JsonElement Types)? Read(JobOutput output)
    {
        if (output is not { ContentType: ContentType, IsText: true })
        {
            return null;
        }

        try
        {
            using var json = JsonDocument.Parse(output.Payload, new() { MaxDepth = PayloadForm.JsonDepthMax + 1 });
            JsonElement root = json.RootElement.Clone();
            return root.ValueKind == JsonValueKind.Object && root.TryGetProperty("result", out JsonElement value)
                ? (value, root.TryGetProperty("types", out JsonElement types) ? types : default)
                : null;
        }
        catch (JsonException)
        {
            // A quota has removed the output, or another worker has used this content type.
            return null;
        }
    }
}

using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Wiber.Platform.Logs;

/// <summary>A line of a node's log.</summary>
internal sealed record JsonLogLine(string Time, string Level, string Source, string Message)
{
    public string? Template { get; set; }

    public Dictionary<string, JsonNode?>? Fields { get; set; }

    /// <summary>Converts a line of JSON to the text format. Any other line, such as a torn one, is returned unchanged.</summary>
    public static string ToText(string line)
    {
        try
        {
            return line.StartsWith('{') && JsonSerializer.Deserialize(line, LogJsonContext.Relaxed.JsonLogLine)
                is { Time: not null, Level: not null, Source: not null, Message: not null } parsed ? parsed.ToText() : line;
        }
        catch (JsonException)
        {
            return line;
        }
    }

    /// <summary>Returns a line such as <c>2026-01-31T12:00:00.123456Z INF n1: text</c>.</summary>
    public string ToText() => $"{Time} {Level} {Source}: {Message.ReplaceLineEndings("\\n")}";

    public string ToJson() => JsonSerializer.Serialize(this, LogJsonContext.Relaxed.JsonLogLine);
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(JsonLogLine))]
internal sealed partial class LogJsonContext : JsonSerializerContext
{
    /// <summary>Escapes only what JSON requires, so that a search finds the text.</summary>
    public static LogJsonContext Relaxed { get; } = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });
}

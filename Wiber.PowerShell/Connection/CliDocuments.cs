using System.Text.Json.Serialization;

namespace Wiber.PowerShell.Connection;

/// <summary>The output of <c>wiber gateway --json</c>.</summary>
internal sealed record GatewayDocument(string Url);

/// <summary>A line of <c>wiber worker --json</c>.</summary>
internal sealed record WorkerDocument(
    string Name, string Service, string State, string? Account, string Command, string Directory, string Config, string? Version, string Log);

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(GatewayDocument))]
[JsonSerializable(typeof(WorkerDocument))]
internal sealed partial class CliJsonContext : JsonSerializerContext;

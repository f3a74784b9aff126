using System.Text.Json.Serialization;

namespace Wiber.Protocol.Api;

/// <summary>An item of <see cref="NodeStatus.Peers"/>. Only a leader reports the progress of a peer.</summary>
internal sealed record PeerStatus(
    string Id, string? Url, bool Connected, string? Problem, long? MatchIndex, long? LagBytes, long? SnapshotBytesSent, long? SnapshotBytes);

/// <summary>The response to a request that stops or restarts a node.</summary>
internal sealed record ControlResponse(string Node);

/// <summary>The response to <c>POST /v1/time/rewind</c>.</summary>
internal sealed record RewindResponse(long RewoundUs);

/// <summary>The body of <c>PATCH /v1/quotas/{name}</c>.</summary>
/// <param name="Quotas">The quotas to change; null removes one.</param>
/// <param name="Topics">The topics to transfer to the owner.</param>
internal sealed record QuotaChange(Dictionary<string, long?>? Quotas, string?[]? Topics);

/// <summary>The body of <c>POST /v1/quotas/{name}/release</c>.</summary>
internal sealed record QuotaRelease(string?[]? Resources);

/// <summary>The body of a request that limits the running jobs of a queue.</summary>
internal sealed class QueueLimit
{
    public required int MaxRunning { get; init; }
}

/// <summary>The body of a request about given jobs.</summary>
internal sealed class JobSelectionRequest
{
    public required IReadOnlyList<JobRange> Jobs { get; init; }
}

/// <summary>Serializes the documents of the API that have no public type.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(PeerStatus[]))]
[JsonSerializable(typeof(ControlResponse))]
[JsonSerializable(typeof(RewindResponse))]
[JsonSerializable(typeof(QuotaChange))]
[JsonSerializable(typeof(QuotaRelease))]
[JsonSerializable(typeof(QueueLimit))]
[JsonSerializable(typeof(JobSelectionRequest))]
internal sealed partial class InternalJsonContext : JsonSerializerContext;

/// <summary>Writes nulls, because a resource without a quota has <c>"max": null</c>.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(UsageReport))]
internal sealed partial class UsageJsonContext : JsonSerializerContext;

/// <summary>The response of the routes under <c>/v1/quotas</c>.</summary>
internal sealed record UsageReport(
    [property: JsonRequired] IReadOnlyList<LimitUsage> Usage, [property: JsonRequired] IReadOnlyList<UnconfirmedNode> Unconfirmed)
{
    /// <summary>Describes the most that a release would remove, for a confirmation prompt.</summary>
    public string Describe(string owner, string[] resources) => string.Join(", ", resources.Select(resource =>
    {
        LimitUsage? row = Usage.FirstOrDefault(each => each.Owner == owner && each.Resource == resource);
        return $"{row?.Used ?? 0} {(row?.Used == 1 ? resource.TrimEnd('s') : resource)}" + (row?.Names is { Count: > 0 } names
            ? $" with all messages ({string.Join(' ', names.Take(20))}{(names.Count > 20 ? " ..." : "")})"
            : "");
    }));
}

using System.Text.Json.Serialization;

namespace Wiber.Protocol.Api;

/// <summary>The body of <c>POST /v1/wait</c>.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record WaitRequest(WaitedRead[]? Reads, string? Id)
{
    public const string Path = "/v1/wait";
    public const int ReadsMax = 10_000;
}

/// <summary>A read that has reached the end of a partition or topic. With a correlation id, it waits for one reply.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record WaitedRead(string Topic, int? Partition, string? Cursor = null, string? CorrelationId = null)
{
    /// <summary>The filter parameters of the read's fetch, as a query string.</summary>
    public string? Filter { get; init; }
}

/// <summary>The response of <c>POST /v1/wait</c>.</summary>
/// <param name="Ready">The indexes of the reads that are worth a fetch.</param>
/// <param name="RepliesCursor">The position before which the other reads have no reply; null if the node has scanned nothing.</param>
internal sealed record WaitResponse([property: JsonRequired] int[] Ready, string? RepliesCursor)
{
    /// <summary>By topic, the position before which the other reads with a filter have no match.</summary>
    public Dictionary<string, string>? Cursors { get; init; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(WaitRequest))]
[JsonSerializable(typeof(WaitResponse))]
internal sealed partial class WaitJsonContext : JsonSerializerContext;

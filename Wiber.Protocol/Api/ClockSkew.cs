using System.Text.Json.Serialization;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api;

/// <summary>The body of <c>PUT /v1/skew</c>.</summary>
/// <param name="ClockSkewMs">Positive if the wall clock is ahead.</param>
internal sealed record ClockSkew(long ClockSkewMs)
{
    /// <summary>Returns text such as <c>5s ahead</c>.</summary>
    public static string Describe(long ms) => $"{Quantity.Time(Math.Abs(ms))} {(ms > 0 ? "ahead" : "behind")}";
}

/// <summary>Rejects unknown fields in a request. The types themselves allow them, because a newer node's status may have more.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(ClockSkew))]
[JsonSerializable(typeof(NodeSlowdown))]
internal sealed partial class FaultJsonContext : JsonSerializerContext;

using System.Text.Json.Serialization;

namespace Wiber.Protocol.Api;

/// <summary>The body of <c>POST /v1/tokens/{name}/rotate</c>.</summary>
/// <param name="GraceMs">How long earlier secrets stay valid, at most. It is a duration, so the client's clock does not matter.</param>
/// <param name="ExpiresAt">The token's new expiry, or null to keep it.</param>
/// <param name="Token">The new secret, or null to have one generated. A request that has it can be retried safely.</param>
internal sealed record TokenRotation(long? GraceMs = null, DateTimeOffset? ExpiresAt = null, string? Token = null)
{
    public const long GraceMsDefault = 86_400_000;
    public const long GraceMsMax = 365 * GraceMsDefault;

    /// <summary>Omits the secret.</summary>
    public override string ToString() => nameof(TokenRotation);
}

/// <summary>The response to a <see cref="TokenRotation"/>.</summary>
internal sealed record RotatedToken(
    string Name, string Role, string Token, DateTimeOffset? ExpiresAt, DateTimeOffset? PreviousExpiresAt, IReadOnlyList<UnconfirmedNode> Unconfirmed)
{
    /// <summary>The steps that the caller must take to keep its access. The client adds them, and they are not serialized.</summary>
    internal IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Omits the secret.</summary>
    public override string ToString() => Name;
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(TokenRotation))]
[JsonSerializable(typeof(RotatedToken))]
internal sealed partial class RotationJsonContext : JsonSerializerContext;

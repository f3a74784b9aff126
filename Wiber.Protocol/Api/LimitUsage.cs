using System.Text.Json.Serialization;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>Represents how much of a limit, or of a token's quota, is in use.</summary>
public sealed class LimitUsage
{
    /// <summary>Gets the name of the token, or null for a limit of a node or of the cluster.</summary>
    public string? Owner { get; init; }

    /// <summary>Gets the name of the resource, such as <c>topics</c> or <c>stored_bytes</c>.</summary>
    public required string Resource { get; init; }

    /// <summary>Gets the amount in use.</summary>
    public long Used { get; init; }

    /// <summary>Gets the limit or quota, or null if there is none.</summary>
    public long? Max { get; init; }

    /// <summary>Gets the names of the owner's topics, if they are listed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Names { get; init; }

    internal bool IsNearMax => Used > 0 && Used * 5.0 >= Max * 4.0;

    internal string Format(long amount) =>
        Resource == "publish_rate" ? Quantity.RoughBytes(amount) + "/s"
        : Resource.EndsWith("_bytes", StringComparison.Ordinal) ? Quantity.RoughBytes(amount)
        : $"{amount}";
}

using System.Text.Json.Serialization;
using Wiber.Client.Text;

namespace Wiber.Client.Api;

/// <summary>Represents how much of a limit, or of a token's quota, is in use.</summary>
public sealed class LimitUsage
{
    /// <summary>Gets or sets the name of the token, or null for a limit of a node or of the cluster.</summary>
    public string? Owner { get; set; }

    /// <summary>Gets or sets the name of the resource, such as <c>topics</c> or <c>stored_bytes</c>.</summary>
    public string Resource { get; set; } = "";

    /// <summary>Gets or sets the amount in use.</summary>
    public long Used { get; set; }

    /// <summary>Gets or sets the limit or quota, or null if there is none.</summary>
    public long? Max { get; set; }

    /// <summary>Gets or sets the names of the owner's topics, if they are listed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Names { get; set; }

    internal bool IsNearMax => Used > 0 && Used * 5.0 >= Max * 4.0;

    internal string Format(long amount) =>
        Resource == "publish_rate" ? Quantity.RoughBytes(amount) + "/s"
        : Resource.EndsWith("_bytes", StringComparison.Ordinal) ? Quantity.RoughBytes(amount)
        : $"{amount}";
}

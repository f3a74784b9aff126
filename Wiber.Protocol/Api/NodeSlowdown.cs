using System.Text.Json.Serialization;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>Specifies how a node is slowed down on purpose. At least one value must be above 0.</summary>
public sealed record NodeSlowdown
{
    /// <summary>Gets the milliseconds that are added to each round trip between the node and a peer, up to 10,000.</summary>
    public long LinkDelayMs { get; init; }

    /// <summary>Gets the rate limit for each direction of the node's peer traffic: 64 kbit/s to 100 Gbit/s, or 0 for none.</summary>
    public long LinkBitsPerSecond { get; init; }

    /// <summary>Gets the milliseconds that are added to each write to the node's log, up to 3,600,000.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long DiskDelayMs { get; init; }

    /// <summary>Returns the values that are set, such as <c>100ms, 10mbit, disk 2s</c>.</summary>
    public override string ToString()
    {
        string?[] values =
        [
            LinkDelayMs == 0 ? null : Quantity.Time(LinkDelayMs),
            LinkBitsPerSecond == 0 ? null : Quantity.Rate(LinkBitsPerSecond),
            DiskDelayMs == 0 ? null : $"disk {Quantity.Time(DiskDelayMs)}",
        ];
        return string.Join(", ", values.OfType<string>());
    }
}

using Wiber.Client.Text;

namespace Wiber.Client.Api;

/// <summary>Specifies how a node is slowed down on purpose. At least one value must be above 0.</summary>
public sealed record NodeSlowdown
{
    /// <summary>Gets the milliseconds that are added to each round trip between the node and a peer, up to 10,000.</summary>
    public long LinkDelayMs { get; init; }

    /// <summary>Gets the rate limit for each direction of the node's peer traffic: 64 kbit/s to 100 Gbit/s, or 0 for none.</summary>
    public long LinkBitsPerSecond { get; init; }

    /// <summary>Returns the values that are set, such as <c>100ms, 10mbit</c>.</summary>
    public override string ToString() => (LinkDelayMs, LinkBitsPerSecond) switch
    {
        (_, 0) => Quantity.Time(LinkDelayMs),
        (0, _) => Quantity.Rate(LinkBitsPerSecond),
        _ => $"{Quantity.Time(LinkDelayMs)}, {Quantity.Rate(LinkBitsPerSecond)}",
    };
}

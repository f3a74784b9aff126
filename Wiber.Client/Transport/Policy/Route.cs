using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport.Policy;

/// <summary>How one request reaches its node.</summary>
/// <param name="Address">The base address to connect to.</param>
/// <param name="ClusterId">The cluster that the request is meant for, if it is known.</param>
/// <param name="Node">The value of <see cref="RouteHeaders.Node"/>, or null.</param>
internal readonly record struct Route(Uri Address, string? ClusterId, string? Node)
{
    /// <summary>Whether <see cref="Address"/> is an entry instead of the node's own address.</summary>
    public bool IsIndirect => Node is not (null or RouteHeaders.AnyNode);

    public void AddHeaders(Action<string, string> add)
    {
        add(RouteHeaders.ClusterId, ClusterId ?? RouteHeaders.UnknownId);
        if (Node is not null)
        {
            add(RouteHeaders.Node, Node);
        }

        if (IsIndirect)
        {
            // The node cannot redirect a client that has to go through an entry.
            add(WiberHeaders.Forward, "true");
        }
    }
}

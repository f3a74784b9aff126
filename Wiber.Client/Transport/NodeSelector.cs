using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>Chooses the node for the next attempt, and avoids nodes that are silent or unreachable.</summary>
/// <param name="directory">The nodes.</param>
/// <param name="exchange">Tracks their health.</param>
/// <param name="probe">Checks avoided nodes; null to avoid none.</param>
internal sealed class NodeSelector(NodeDirectory directory, NodeExchange exchange, LivenessProbe? probe)
{
    public Uri First() => SkipSilent(directory.Preferred, justFailed: null);

    public Uri After(Uri position, Uri justFailed) => SkipSilent(directory.After(position, justFailed), justFailed);

    /// <summary>Whether requests for the leader have to go through a follower. A background check ends that state.</summary>
    public bool IsUnreachable(Uri leader)
    {
        NodeContact contact = exchange.Health[leader];
        bool isClosed = contact is { HasResponded: false, IsSilent: false } && contact.FailingFor > TimeSpan.Zero;
        if (exchange.Routes is { View: not null } routes && (isClosed || !routes.IsKnown(leader)))
        {
            return true;
        }

        if (probe is null || contact.FailingFor < Timing.ForwardAfter)
        {
            return false;
        }

        _ = probe.CheckAsync(leader);
        return true;
    }

    /// <summary>
    /// Returns the member that has handled a request, which is not the addressed node if that is a proxy or has forwarded it.
    /// </summary>
    public Uri FindResponder(Uri node, Attempt attempt)
    {
        if (exchange.Routes is not { } routes
            || routes.FindAddress(RouteHeaders.Read(attempt.Headers, RouteHeaders.Node)) is not { } member
            || member == node)
        {
            return node;
        }

        if (exchange.Health[member].FailingFor > TimeSpan.Zero)
        {
            routes.Detour(member);
            exchange.Health[member].NoteResponse();
        }

        return member;
    }

    /// <summary>Returns the first node from this one on that is not known to be silent, or this one if all are.</summary>
    /// <remarks>Skipped nodes are checked in the background, so they are used again as soon as they respond.</remarks>
    private Uri SkipSilent(Uri first, Uri? justFailed)
    {
        Uri node = first;
        for (int i = 0; probe is not null && i <= directory.Nodes.Count; i++)
        {
            if (!exchange.Health[node].IsSilent)
            {
                return node;
            }

            _ = probe.CheckAsync(node);
            node = directory.After(node, justFailed ?? node);
        }

        return first;
    }
}

/// <summary>The nodes' addresses, and the one that calls go to first: the leader as last heard of.</summary>
internal sealed class NodeDirectory
{
    private readonly ClusterRoutes _routes;
    private volatile Uri _preferred;

    public NodeDirectory(ClusterRoutes routes)
    {
        _routes = routes;
        _preferred = routes.Seeds[0];
    }

    public IReadOnlyList<Uri> Nodes => _routes.ListNodes();

    public OutageBackoff Outage { get; init; } = new(TimeProvider.System);

    public Uri Preferred => _preferred;

    public void Prefer(Uri node) => _preferred = node;

    /// <summary>The node of the list to try after this one, but not the one that just failed if there is another.</summary>
    public Uri After(Uri node, Uri justFailed)
    {
        // A leader that others named may not be in the list; the search then begins with the first.
        Uri[] nodes = _routes.ListNodes();
        int index = (Array.IndexOf(nodes, node) + 1) % nodes.Length;
        return nodes[index] == justFailed ? nodes[(index + 1) % nodes.Length] : nodes[index];
    }
}

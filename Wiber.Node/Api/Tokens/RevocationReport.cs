using Wiber.Client.Api;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Tokens;

/// <summary>Lists what the revocation of a token stops.</summary>
internal static class RevocationReport
{
    /// <summary>Call it before the revocation, which removes most of what it reports.</summary>
    public static TokenChange Of(NodeContext node, string name, IEnumerable<NodeTokens> peers) => new()
    {
        Name = name,
        Source = TokenDescription.InCluster,
        Unconfirmed = [],
        StoppedGroups =
        [
            .. node.Broker.Owners.List(name, OwnedResource.Groups).Where(group => node.Broker.Groups.Measure([group]).Members > 0)
                .Order(StringComparer.Ordinal),
        ],
        RemovedTransactionalIds = [.. node.Broker.Owners.List(name, OwnedResource.TransactionalIds).Order(StringComparer.Ordinal)],
        ClosedConnections = node.Clients.Count(name) + peers.SelectMany(peer => peer.Usage ?? [])
            .Where(usage => usage.Owner == name && usage.Resource == OwnedResource.Connections.Label()).Sum(usage => usage.Used),
    };

    /// <summary>Call it after the revocation.</summary>
    public static string[] ListPaused(NodeContext node, string name) =>
    [
        .. node.Broker.Schedules.ToArray().Where(each => each.State == ScheduleState.OwnerRevoked && each.Definition.Owner == name)
            .Select(each => each.Name).Order(StringComparer.Ordinal),
    ];
}

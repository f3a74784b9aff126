using Wiber.Node.Api.Connections;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Tokens;

/// <summary>Lists what the revocation of a token stops.</summary>
internal static class RevocationReport
{
    /// <summary>Call it before the revocation, which removes most of what it reports.</summary>
    public static TokenChange Of(
        MessageBroker broker, ConnectedClients clients, string name, IEnumerable<NodeTokens> peers) => new()
    {
        Name = name,
        Source = TokenDescription.InCluster,
        Unconfirmed = [],
        StoppedGroups =
        [
            .. broker.Owners.List(name, OwnedResource.Groups).Where(group => broker.Groups.Measure([group]).Members > 0)
                .Order(StringComparer.Ordinal),
        ],
        RemovedTransactionalIds = [.. broker.Owners.List(name, OwnedResource.TransactionalIds).Order(StringComparer.Ordinal)],
        ClosedConnections = clients.Count(name) + peers.SelectMany(peer => peer.Usage ?? [])
            .Where(usage => usage.Owner == name && usage.Resource == OwnedResource.Connections.Label()).Sum(usage => usage.Used),
    };

    /// <summary>Call it after the revocation.</summary>
    public static string[] ListPaused(MessageBroker broker, string name) =>
    [
        .. broker.Schedules.ToArray().Where(each => each.State == ScheduleState.OwnerRevoked && each.Definition.Owner == name)
            .Select(each => each.Name).Order(StringComparer.Ordinal),
    ];
}

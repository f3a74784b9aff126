using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Node.Api.Limits;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Holds the connections that exceed a port's limit, so that an admin can always connect. A token is known only after the
/// first request, so every connection is accepted: the oldest one is closed instead, and those of admins last.
/// </summary>
internal sealed class ConnectionReserve(OpenFiles? files, ConnectedClients clients, int connectionsMax)
{
    public const int ConnectionsMax = 96;

    /// <summary>The Kafka port has its own reserve, so that reconnecting Kafka clients cannot evict an admin's HTTP connection.</summary>
    public const int KafkaConnectionsMax = 32;

    private readonly Lock _gate = new();
    private readonly List<ReservedConnection> _open = [];

    // Both reserves leave a third of the descriptors free for new connections while the evicted ones close.
    private readonly long _max = Math.Clamp((files?.AdminsMax * connectionsMax / (2 * ConnectionsMax)) ?? connectionsMax, 1, connectionsMax);

    /// <summary>Whether a connection uses a file descriptor that other clients may not have.</summary>
    public bool IsRequiredFor(ConnectionContext connection) =>
        files is not null && connection.Features.Get<IConnectionSocketFeature>() is { } feature && files.IsReserved(feature.Socket);

    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var reserved = new ReservedConnection(connection);
        connection.Features.Set(reserved);
        Add(reserved)?.Connection.Abort();
        clients.CloseRevoked();
        try
        {
            await next(connection);
        }
        finally
        {
            lock (_gate)
            {
                _open.Remove(reserved);
            }
        }
    }

    /// <summary>Returns the connection to evict, or null. Admins keep at most half, or new connections would evict each other.</summary>
    private ReservedConnection? Add(ReservedConnection reserved)
    {
        lock (_gate)
        {
            bool evictsAdmin = _open.Count(each => each.IsAdmin) > _max / 2;
            ReservedConnection? evicted = _open.Count < _max ? null : _open.Find(each => each.IsAdmin == evictsAdmin) ?? _open[0];
            _open.RemoveAll(each => each == evicted);
            _open.Add(reserved);
            return evicted;
        }
    }
}

/// <summary>The feature that marks a connection of the <see cref="ConnectionReserve"/>.</summary>
internal sealed class ReservedConnection(ConnectionContext connection)
{
    public ConnectionContext Connection => connection;

    public bool IsAdmin { get; set; }
}

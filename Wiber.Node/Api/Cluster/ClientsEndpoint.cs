using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Raft;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/clients</c>: who is connected to this node, as <see cref="ClientList"/>.</summary>
internal sealed class ClientsEndpoint(NodeId self, ConnectedClients clients)
{
    /// <summary>More than people read; the number of all is told too.</summary>
    private const int ClientsMax = 1_000;

    public Task HandleAsync(HttpContext context)
    {
        ClientRecord[] all = clients.ToArray();
        var list = new ClientList { Node = self.Value, Count = all.Length, Clients = [.. all.TakeLast(ClientsMax).Select(Describe)] };
        return JsonAnswer.WriteAsync(context.Response, list, WiberJsonContext.Default.ClientList);
    }

    private static ConnectedClient Describe(ClientRecord client) => new()
    {
        Protocol = client.Protocol,
        Address = client.Address?.ToString(),
        Name = client.Name,
        Token = client.Grant?.Name,
        Role = client.Grant is { } grant ? TokenFile.NameOf(grant.Role) : null,
        Since = client.Since,
    };
}

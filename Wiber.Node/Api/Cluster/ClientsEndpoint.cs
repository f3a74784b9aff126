using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Raft;
using ConnectedClient = Wiber.Node.Api.Connections.ConnectedClient;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/clients</c>: who is connected to this node, as <see cref="ClientList"/>.</summary>
internal sealed class ClientsEndpoint(NodeId self, ConnectedClients clients)
{
    /// <summary>More than people read; the number of all is told too.</summary>
    private const int ClientsMax = 1_000;

    public Task HandleAsync(HttpContext context)
    {
        ConnectedClient[] all = clients.ToArray();
        return JsonAnswer.WriteAsync(context.Response, json =>
        {
            json.WriteStartObject();
            json.WriteString("node"u8, self.Value);
            json.WriteNumber("count"u8, all.Length);
            json.WriteStartArray("clients"u8);
            foreach (ConnectedClient client in all.TakeLast(ClientsMax))
            {
                json.WriteStartObject();
                json.WriteString("protocol"u8, client.Protocol);
                json.WriteString("address"u8, client.Address?.ToString());
                json.WriteString("name"u8, client.Name);
                json.WriteString("token"u8, client.Grant?.Name);
                json.WriteString("role"u8, client.Grant is { } grant ? TokenFile.NameOf(grant.Role) : null);
                json.WriteString("since"u8, TimestampConverter.ToText(client.Since));
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        });
    }
}

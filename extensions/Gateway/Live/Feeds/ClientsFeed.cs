using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>Who is connected to the nodes, and whom tokens were given to.</summary>
internal sealed class ClientsFeed(GatewayContext gateway) : ILiveFeed
{
    /// <summary>Clients of a node that pages get; the number of all is told too.</summary>
    private const int ClientsMax = 200;

    public string Name => "clients";

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken) =>
        JsonSerializer.SerializeToUtf8Bytes(await ReadAsync(cancellationToken), GatewayJsonContext.Default.ClientsFrame);

    /// <summary><c>GET /live/clients</c>.</summary>
    public async Task HandleAsync(HttpContext context) =>
        await JsonAnswer.WriteAsync(context, await ReadAsync(context.RequestAborted), GatewayJsonContext.Default.ClientsFrame);

    private async Task<ClientsFrame> ReadAsync(CancellationToken cancellationToken)
    {
        gateway.RequireAdmin();
        NodeClients[] nodes = await Task.WhenAll(gateway.Cluster.Nodes.Select(node => AskAsync(node, cancellationToken)));
        (TokenHolder[]? tokens, string? problem) = await ListTokensAsync(cancellationToken);
        return new ClientsFrame(nodes, tokens, problem);
    }

    private async Task<NodeClients> AskAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            ClientList list = await gateway.Poller.GetClientsAsync(node.ClientUri, cancellationToken);
            return new NodeClients(node.Id, list.Count, [.. list.Clients.TakeLast(ClientsMax).Reverse()], null);
        }
        catch (WiberApiException)
        {
            return new NodeClients(node.Id, 0, [], "is not responding");
        }
    }

    /// <summary>The tokens by name; null if the cluster has none, or they cannot be listed now.</summary>
    private async Task<(TokenHolder[]? Tokens, string? Problem)> ListTokensAsync(CancellationToken cancellationToken)
    {
        if (gateway.Cluster.Security.Tokens is null)
        {
            return default;
        }

        try
        {
            TokenList list = await new TokenManager(gateway.Poller, gateway.Cluster).ListAsync(cancellationToken);
            return ([.. list.Tokens.Select(token => new TokenHolder(token.Name, token.Role))], null);
        }
        catch (Exception error) when (error is SecurityFileException or WiberApiException)
        {
            // The reason may name folders of this machine.
            return (null, "cannot list the tokens; `wiber token list` shows the cause");
        }
    }
}

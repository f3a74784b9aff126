using System.Text.Json;
using Wiber.Client.Api;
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

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        NodeClients[] nodes = await Task.WhenAll(gateway.Cluster.Nodes.Select(node => AskAsync(node, cancellationToken)));
        return JsonSerializer.SerializeToUtf8Bytes(
            new ClientsFrame(nodes, ReadTokens(out string? problem), problem), GatewayJsonContext.Default.ClientsFrame);
    }

    private async Task<NodeClients> AskAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            ClientList list = await gateway.Poller.GetClientsAsync(node.ClientUri, cancellationToken);
            return new NodeClients(node.Id, list.Count, [.. list.Clients.TakeLast(ClientsMax).Reverse()], null);
        }
        catch (WiberApiException error)
        {
            string problem = error.Code == "unknown_path"
                ? "runs an older release, which does not report its clients"
                : "is not responding";
            return new NodeClients(node.Id, 0, [], problem);
        }
    }

    /// <summary>The tokens by name; null if the cluster has none, or the file cannot be read now.</summary>
    private TokenHolder[]? ReadTokens(out string? problem)
    {
        problem = null;
        try
        {
            return gateway.Cluster.Security.Tokens is { } path
                ? [.. TokenFile.Read(path).Select(token => new TokenHolder(token.Name, TokenFile.NameOf(token.Role)))]
                : null;
        }
        catch (SecurityFileException)
        {
            // The reason names folders of this machine.
            problem = "cannot read the token file; `wiber token list` shows the cause";
            return null;
        }
    }
}

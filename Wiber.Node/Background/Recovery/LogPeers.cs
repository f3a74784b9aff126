using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Recovery;

/// <summary>Sends a request to some nodes at once, blocks, and returns the responses that arrived.</summary>
internal delegate IReadOnlyList<PeerLog> AskPeers(IReadOnlyList<Member> nodes, PeerLogRequest request);

/// <summary>Implements <see cref="AskPeers"/> over HTTP.</summary>
internal sealed class LogPeers(NodeAddresses addresses, PeerClient client, CancellationToken stopping)
{
    public IReadOnlyList<PeerLog> Ask(IReadOnlyList<Member> nodes, PeerLogRequest request)
    {
        PeerLog?[] responses = Task.WhenAll(nodes.Select(node => AskAsync(node, request))).GetAwaiter().GetResult();
        stopping.ThrowIfCancellationRequested();
        return [.. responses.OfType<PeerLog>()];
    }

    private async Task<PeerLog?> AskAsync(Member node, PeerLogRequest request)
    {
        foreach (NodeEndpoints address in addresses.Of(node.Id.Value, node))
        {
            if (await client.TryGetLogAsync(address.Peers, request, stopping) is { } log
                && log.Cluster == addresses.Cluster
                && log.Id.Value == node.Id.Value)
            {
                return log;
            }
        }

        return null;
    }
}

using System.Text.Json;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

internal sealed partial class PeerClient
{
    /// <summary>Requests a node's state digests. A release without digests yields none, with version 0.</summary>
    /// <exception cref="PeerAnswerException">The node did not respond in time, or the response is invalid.</exception>
    public async Task<PeerDigests> GetDigestsAsync(Uri peer, NodeId id, PeerDigestsRequest request, CancellationToken cancellationToken) =>
        await PostAsync(
            new Uri(peer, PeerProtocol.DigestsPath),
            JsonSerializer.SerializeToUtf8Bytes(request, PeerJsonContext.Default.PeerDigestsRequest),
            PeerJsonContext.Default.PeerDigests,
            cancellationToken)
        ?? new PeerDigests(Version: 0, id.Disk, []);
}

using System.Text.Json;

namespace Wiber.Node.Peers;

internal sealed partial class PeerClient
{
    /// <summary>Requests a node's state digests.</summary>
    /// <exception cref="PeerAnswerException">The node did not respond in time, or the response is invalid.</exception>
    public Task<PeerDigests> GetDigestsAsync(Uri peer, PeerDigestsRequest request, CancellationToken cancellationToken) =>
        PostAsync(
            new Uri(peer, PeerProtocol.DigestsPath),
            JsonSerializer.SerializeToUtf8Bytes(request, PeerJsonContext.Default.PeerDigestsRequest),
            PeerJsonContext.Default.PeerDigests,
            cancellationToken);
}

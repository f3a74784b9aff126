using Wiber.Node.Broker.Archiving;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Archiving;

/// <summary>Fetches archived messages from the other nodes. It blocks, and is for the archiver's thread.</summary>
internal sealed class ArchivePeers(
    NodeId self, ReplicaLoop loop, PeerNetwork network, NodeAddresses addresses, PeerClient client, ILogger logger)
{
    private NodeId? _lastSource;

    /// <summary>Asks the node that served the last request, then the leader, then the rest. Returns null if none serves it.</summary>
    public ArchivePage? Fetch(CopyRequest request, CancellationToken cancellationToken)
    {
        ReplicaStatus status = loop.Status;
        NodeId?[] candidates = [_lastSource, status.Leader, .. status.Membership.Members.Select(member => member.Id)];
        foreach (NodeId peer in candidates.OfType<NodeId>().Distinct().Where(peer => peer != self))
        {
            if (Fetch(peer, status, request, cancellationToken) is { } page)
            {
                _lastSource = peer;
                return page;
            }
        }

        _lastSource = null;
        return null;
    }

    private ArchivePage? Fetch(NodeId peer, ReplicaStatus status, CopyRequest request, CancellationToken cancellationToken)
    {
        // A build without an archive can lead only a cluster that has never archived anything.
        if (network.PredatesArchive(peer))
        {
            return peer == status.Leader ? new ArchivePage([], null, request.Through) : null;
        }

        if (addresses.Of(peer.Value, status.Membership.Find(peer)) is not [var address, ..])
        {
            return null;
        }

        try
        {
            byte[] body = client
                .FetchArchiveAsync(
                    address.Peers, peer, ArchivePage.EncodeRequest(request), ArchivePage.BytesMax, network.Received, cancellationToken)
                .GetAwaiter().GetResult();
            return ArchivePage.Decode(body);
        }
        catch (PeerAnswerException exception)
        {
            logger.LogDebug("node {Peer} did not supply archived messages: {Reason}", peer, exception.Message);
            return null;
        }
    }
}

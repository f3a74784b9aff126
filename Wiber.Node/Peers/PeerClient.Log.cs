using System.Net;
using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

internal sealed partial class PeerClient
{
    /// <summary>A restarted node waits this long for a silent host before it votes.</summary>
    private static readonly TimeSpan LogStatusTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Requests a node's account of its log. Returns null if no valid response arrives.</summary>
    public async Task<PeerLog?> TryGetLogAsync(Uri peer, PeerLogRequest request, CancellationToken cancellationToken)
    {
        // Entries take as long as the link needs.
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(request.IsTransfer ? Timeout.InfiniteTimeSpan : LogStatusTimeout + _connector.LookupTime);
        try
        {
            return await GetLogAsync(peer, request, timeout.Token);
        }
        catch (Exception exception) when (exception is PeerAnswerException || timeout.IsCancellationRequested)
        {
            return null;
        }
    }

    private static PeerLog DescribeOlderRelease(PeerIdentity identity, PeerDisk? disk)
    {
        static NodeId IdOf(string name, string? text) => new(name, DiskText.TryParse(text, out ulong number) ? number : 0);

        var index = new LogIndex(identity.MembershipIndex);
        var members = new Membership(identity.Members.Select(each => new Member(
            IdOf(each.Id, each.Disk),
            Array.Find(Enum.GetValues<MemberRole>(), role => RoleText.Of(role) == each.Role),
            each.Host,
            each.Port,
            each.PeerPort)));
        return new PeerLog(identity.Cluster, IdOf(identity.Node, identity.Disk), new PlacedMembership(index, members))
        {
            Committed = new LogEnd(Term.Zero, identity.IsMembershipCommitted ? index : LogIndex.Zero),
            Traits = PeerTraits.OlderRelease
                | (identity.IsLeader ? PeerTraits.Leader : 0)
                | (disk is { IsArchiveIncomplete: true } ? 0 : PeerTraits.Complete)
                | (disk is { IsExhausted: true } || identity.LeaderPeerUrl is null ? 0 : PeerTraits.Healthy),
        };
    }

    private async Task<PeerLog?> GetLogAsync(Uri peer, PeerLogRequest request, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, new Uri(peer, PeerProtocol.LogPath));
        message.Content = new ByteArrayContent(PeerLogCodec.Encode(request));
        try
        {
            return PeerLogCodec.DecodeResponse(await ExchangeBytesAsync(message, PeerLogCodec.ResponseBytesMax, null, cancellationToken));
        }
        catch (PeerAnswerException exception) when (exception.InnerException is HttpRequestException { StatusCode: HttpStatusCode.NotFound })
        {
            return DescribeOlderRelease(await GetIdentityAsync(peer, cancellationToken), await GetDiskAsync(peer, cancellationToken));
        }
    }
}

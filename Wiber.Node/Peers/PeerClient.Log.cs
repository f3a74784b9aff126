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
        using var message = new HttpRequestMessage(HttpMethod.Post, new Uri(peer, PeerProtocol.LogPath));
        message.Content = new ByteArrayContent(PeerLogCodec.Encode(request));
        try
        {
            return PeerLogCodec.DecodeResponse(await ExchangeBytesAsync(message, PeerLogCodec.ResponseBytesMax, null, timeout.Token));
        }
        catch (Exception exception) when (exception is PeerAnswerException || timeout.IsCancellationRequested)
        {
            return null;
        }
    }
}

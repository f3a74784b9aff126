using System.Net;
using System.Net.Http.Headers;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>A request body that is written for as long as the connection lives.</summary>
/// <param name="write">Writes the frames, once the peer has accepted the stream.</param>
/// <param name="ended">Cancels the request.</param>
internal sealed class PeerStreamContent(Func<Stream, CancellationToken, Task> write, LinkedTimeout ended) : HttpContent
{
    /// <summary>The declared length of the endless body. With chunked encoding, the server would have to parse every chunk.</summary>
    private const long EndlessBytes = 1L << 62;

    /// <summary>Completes when writing has ended; complete already if it has not begun.</summary>
    public Task Writing { get; private set; } = Task.CompletedTask;

    /// <summary>Creates the request, and starts its timeout: a server that accepts the connection may never respond.</summary>
    public HttpRequestMessage CreateRequest(Uri target, PeerLinkOptions link)
    {
        ended.Restart(PeerConnector.ConnectTimeout);
        Headers.ContentType = new MediaTypeHeaderValue(PeerProtocol.ContentType);
        var request = new HttpRequestMessage(HttpMethod.Post, target)
        {
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = this,
        };
        link.Hello.WriteTo(request);
        link.Secret?.WriteTo(request);

        // The peer accepts or rejects the stream before the first message is sent.
        request.Headers.ExpectContinue = true;
        return request;
    }

    protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        ended.Restart(Timeout.InfiniteTimeSpan);
        CancellationToken token = ended.Token;
        Writing = write(stream, token);
        await Writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A body that fails or ends early costs as much CPU time as a socket error (see PeerSocketStream). Cancellation does not.
        if (!token.IsCancellationRequested)
        {
            await ended.CancelAsync();
        }

        token.ThrowIfCancellationRequested();
    }

    protected override bool TryComputeLength(out long length)
    {
        length = EndlessBytes;
        return true;
    }
}

using System.Net;
using System.Net.Http.Headers;

namespace Wiber.Protocol.Transport;

/// <summary>
/// A request body that records whether its transmission has begun. Until then, the node cannot have processed the request, however
/// the attempt ended.
/// </summary>
internal sealed class TrackedContent : HttpContent
{
    private readonly ReadOnlyMemory<byte> _bytes;
    private volatile bool _wasStarted;

    public TrackedContent(ReadOnlyMemory<byte> bytes, string? contentType)
    {
        _bytes = bytes;
        Headers.ContentType = contentType is null ? null : new MediaTypeHeaderValue(contentType);
    }

    public bool WasStarted => _wasStarted;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        _wasStarted = true;
        await stream.WriteAsync(_bytes, cancellationToken).ConfigureAwait(false);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = _bytes.Length;
        return true;
    }
}

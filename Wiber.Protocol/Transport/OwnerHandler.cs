using System.Net;
using Wiber.Protocol.Security;

namespace Wiber.Protocol.Transport;

/// <summary>
/// Moves the requests for a node to a second pool, once the node has rejected one and asked for an <see cref="OwnerProof"/>. Where the
/// operating system identifies the owner, no connection pays for a proof.
/// </summary>
/// <param name="createPool">Creates a pool. The argument specifies whether its connections begin with a proof.</param>
internal sealed class OwnerHandler(Func<bool, SocketsHttpHandler> createPool) : DelegatingHandler(createPool(false))
{
    private const int NodesMax = 64;

    private readonly HttpMessageInvoker _proving = new(createPool(true));

    /// <summary>An update that is lost in a race costs one more rejection.</summary>
    private volatile string[] _askingNodes = [];

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (_askingNodes.Length == 0 || !_askingNodes.Contains(request.RequestUri!.Authority))
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (response.StatusCode is not (HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden) || !response.Headers.Contains(OwnerProof.Header))
            {
                return response;
            }

            response.Dispose();
            _askingNodes = [.. _askingNodes.Union([request.RequestUri!.Authority]).TakeLast(NodesMax)];
        }

        return await _proving.SendAsync(request, cancellationToken).ConfigureAwait(false);
    }

    protected override void Dispose(bool disposing)
    {
        _proving.Dispose();
        base.Dispose(disposing);
    }
}

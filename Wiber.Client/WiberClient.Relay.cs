using System.Net;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private const string MessagesEnd = "/messages";

    /// <summary>
    /// Forwards a request to a node that can serve it, the leader if necessary, and returns the response unchanged with its
    /// body unread. A publish without a producer ID and sequence number gets those of this client, so retries never create
    /// duplicates.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">The token to cancel the operation. A write might still take effect.</param>
    /// <returns>
    /// A response that the caller must dispose. It is successful, or has the results of an <see cref="WiberErrorCodes.IdConflict"/>.
    /// </returns>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public async Task<HttpResponseMessage> RelayAsync(RelayRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        string path = request.PathAndQuery.Split('?')[0];
        bool isPost = request.Method == HttpMethod.Post;
        var passed = new ApiRequest
        {
            Method = request.Method,
            PathAndQuery = request.PathAndQuery,
            Body = request.Body,
            ContentType = request.ContentType ?? (request.Body.IsEmpty ? null : "application/json"),
            Headers = request.Headers,
            Timeout = _options.CallTimeout + request.Wait,
            AttemptTimeout = _options.AttemptTimeout + request.Wait,
            Wait = request.Wait,
            LeavesBody = true,

            // The producers of batches are within them, and may be none.
            IsRepeatable = !(isPost && path == BatchesPath),
            DoneCode = request.Method == HttpMethod.Delete ? GoneCodeOf(path) : null,
        };
        bool isOpenPublish = isPost
            && path.EndsWith(MessagesEnd, StringComparison.Ordinal)
            && !request.Headers.ContainsKey(WiberHeaders.Producer);
        if (!isOpenPublish)
        {
            return await OpenAsync(passed, cancellationToken).ConfigureAwait(false);
        }

        (PublishWindow window, PublishIdentity identity) = await _producer.OpenSequenceAsync([], cancellationToken).ConfigureAwait(false);
        try
        {
            return await OpenAsync(passed with { Identity = identity, Limit = _producer.Limit }, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            window.Close(identity.Sequence);
        }
    }

    /// <summary>The error code for a resource that is already deleted, or null if the path has none.</summary>
    private static string? GoneCodeOf(string path) => path.Split('/') switch
    {
        ["", "v1", "topics", _] => WiberErrorCodes.UnknownTopic,
        ["", "v1", "topics", _, "messages", _] => WiberErrorCodes.UnknownMessage,
        ["", "v1", "groups", _] => WiberErrorCodes.UnknownGroup,
        _ => null,
    };

    private async Task<HttpResponseMessage> OpenAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        Attempt attempt = await _sender.ExchangeAsync(request, cancellationToken).ConfigureAwait(false);
        if (attempt.IdConflict is { } problem)
        {
            return new HttpResponseMessage(HttpStatusCode.Conflict)
            {
                Content = new ByteArrayContent(problem) { Headers = { ContentType = new("application/problem+json") } },
            };
        }

        // An earlier attempt has deleted the resource, and its response was lost.
        return attempt.Response ?? (attempt.Outcome == AttemptOutcome.Refused
            ? new HttpResponseMessage(HttpStatusCode.NoContent)
            : throw NotOfThisApi(null));
    }
}

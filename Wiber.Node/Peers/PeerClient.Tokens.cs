using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Node.Peers;

internal sealed partial class PeerClient
{
    /// <summary>POST: the node's tokens. Nodes without tokens return 404.</summary>
    public const string TokensPath = "/raft/v1/tokens";

    /// <summary>POST to the leader: a change of the tokens.</summary>
    public const string TokenChangePath = "/raft/v1/token-change";

    /// <summary>More than the replicated tokens and a token file have in base64.</summary>
    private const int TokensBytesMax = 16 * 1024 * 1024;

    /// <summary>Requests a node's tokens; null if it does not require tokens.</summary>
    /// <exception cref="PeerAnswerException">The node did not respond in time, or the response is invalid.</exception>
    public async Task<PeerTokens?> GetTokensAsync(Uri peer, PeerTokensRequest request, CancellationToken cancellationToken)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(request, PeerTokensJsonContext.Default.PeerTokensRequest);
        try
        {
            return await PostAsync(new Uri(peer, TokensPath), body, PeerTokensJsonContext.Default.PeerTokens, cancellationToken);
        }
        catch (PeerAnswerException error) when (error.InnerException is HttpRequestException { StatusCode: HttpStatusCode.NotFound })
        {
            return null;
        }
    }

    /// <summary>Has the leader propose a token command.</summary>
    /// <exception cref="PeerAnswerException">The leader did not respond in time; the command may have been applied.</exception>
    public Task<PeerTokenOutcome> ChangeTokenAsync(Uri leader, byte[] command, CancellationToken cancellationToken) => PostAsync(
        new Uri(leader, TokenChangePath),
        JsonSerializer.SerializeToUtf8Bytes(new PeerTokenChange(command), PeerTokensJsonContext.Default.PeerTokenChange),
        PeerTokensJsonContext.Default.PeerTokenOutcome,
        cancellationToken);

    private async Task<T> PostAsync<T>(Uri uri, byte[] body, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(AnswerTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Post, uri) { Content = new ByteArrayContent(body) };
        _secret?.WriteTo(request);
        try
        {
            using HttpResponseMessage response =
                await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
            await response.Content.LoadIntoBufferAsync(TokensBytesMax, timeout.Token);
            return await ReadAsync(response, type, timeout.Token);
        }
        catch (Exception exception) when (IsFailure(exception, cancellationToken))
        {
            throw Failed(uri, exception);
        }
    }
}

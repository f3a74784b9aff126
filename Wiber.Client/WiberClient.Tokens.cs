using System.Text.Json;
using Wiber.Client.Security;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>How long a node waits for the others to confirm a change of the tokens.</summary>
    private static readonly TimeSpan TokenConfirmTime = TimeSpan.FromSeconds(4);

    /// <summary>Creates a token in the cluster. This requires the admin role.</summary>
    /// <param name="token">The token to create.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The API token might still be created.</param>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public async Task<TokenChange> CreateTokenAsync(NewToken token, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(token);
        byte[] request = JsonSerializer.SerializeToUtf8Bytes(
            token with { Token = token.Token ?? ApiToken.Create() }, WiberJsonContext.Default.NewToken);
        byte[] body =
            await SendToAllAsync(Change(HttpMethod.Post, "/v1/tokens", request), cancellationToken).ConfigureAwait(false);
        return Read(body, WiberJsonContext.Default.TokenChange);
    }

    /// <summary>Lists the tokens of the cluster and of its nodes' token files. This requires the admin role.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public async Task<TokenList> GetTokensAsync(CancellationToken cancellationToken = default) => Read(
        await SendToAllAsync(Get("/v1/tokens", TimeSpan.Zero), cancellationToken).ConfigureAwait(false),
        WiberJsonContext.Default.TokenList);

    /// <summary>Revokes a token on all nodes, even if it is in a token file. This requires the admin role.</summary>
    /// <param name="name">The name of the token.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The API token might still be revoked.</param>
    /// <exception cref="WiberApiException">The request was rejected, or no leader responded in time.</exception>
    public Task<TokenChange> RevokeTokenAsync(string name, CancellationToken cancellationToken = default) =>
        RevokeTokenAsync(name, null, cancellationToken);

    /// <summary>Describes the token that this client uses.</summary>
    /// <exception cref="WiberApiException">The token is not accepted, or no node responded in time.</exception>
    public async Task<TokenDescription> GetOwnTokenAsync(CancellationToken cancellationToken = default) => Read(
        await _sender.SendAsync(Get("/v1/token", TimeSpan.Zero), cancellationToken).ConfigureAwait(false),
        WiberJsonContext.Default.TokenDescription);

    /// <summary>Also revokes the entry of the caller's token file, which only nodes that are down might have.</summary>
    internal async Task<TokenChange> RevokeTokenAsync(string name, ReadOnlyMemory<byte>? localHash, CancellationToken cancellationToken)
    {
        string query = localHash is { } hash ? $"?hash={Convert.ToHexString(hash.Span)}" : "";
        ApiRequest request = Change(HttpMethod.Delete, $"/v1/tokens/{PathSegment(name, "token")}{query}", default);
        return Read(await SendToAllAsync(request, cancellationToken).ConfigureAwait(false), WiberJsonContext.Default.TokenChange);
    }

    internal async Task<RotatedToken> RotateTokenAsync(string name, TokenRotation rotation, CancellationToken cancellationToken)
    {
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(rotation, RotationJsonContext.Default.TokenRotation);
        ApiRequest request = Change(HttpMethod.Post, $"/v1/tokens/{PathSegment(name, "token")}/rotate", body);
        return Read(await SendToAllAsync(request, cancellationToken).ConfigureAwait(false), RotationJsonContext.Default.RotatedToken);
    }

    /// <summary>Gets the addresses of the known nodes.</summary>
    internal IReadOnlyList<Uri> NodeAddresses => _nodes;

    internal bool HasToken => _sender.HasToken;

    /// <summary>Whether a node has rejected this client's token.</summary>
    internal bool IsRejectionOfToken(WiberApiException? error) =>
        HasToken && error?.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Forbidden;

    /// <summary>Asks one node about this client's token.</summary>
    /// <returns>The node's error, or null if it accepts the token.</returns>
    internal async Task<WiberApiException?> CheckTokenAsync(Uri node, CancellationToken cancellationToken)
    {
        try
        {
            ApiRequest request = Get("/v1/token", TimeSpan.Zero);
            await AskOneAsync(node, request, WiberJsonContext.Default.TokenDescription, cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (WiberApiException error)
        {
            return error;
        }
    }

    internal void Prefer(Uri node) => WithLinks(links => links.Preferred = node);

    /// <summary>Sends a request that its node does not complete until it has asked all other nodes.</summary>
    private Task<byte[]> SendToAllAsync(ApiRequest request, CancellationToken cancellationToken) => _sender.SendAsync(
        request with { Timeout = request.Timeout + TokenConfirmTime, AttemptTimeout = request.AttemptTimeout + TokenConfirmTime },
        cancellationToken);
}

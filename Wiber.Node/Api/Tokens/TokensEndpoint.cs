using System.Text.Json.Serialization;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Tokens;
using Problem = Wiber.Node.Api.Problems.Problem;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// <c>GET</c> and <c>POST /v1/tokens</c>, <c>DELETE /v1/tokens/{name}</c>, and <c>GET /v1/token</c> for the caller's own token.
/// Any node serves them.
/// </summary>
internal sealed class TokensEndpoint(NodeContext node)
{
    /// <summary>Whether a request revokes a token. It may be the caller's own, and the caller still needs the response.</summary>
    public static bool IsRevocation(HttpRequest request) =>
        HttpMethods.IsDelete(request.Method) && request.Path.StartsWithSegments("/v1/tokens");

    public async Task HandleListAsync(HttpContext context) => await context.Response.WriteAsJsonAsync(
        await node.TokenChanges.ListAsync(context.RequestAborted),
        WiberJsonContext.Default.TokenList,
        cancellationToken: context.RequestAborted);

    public Task HandleOwnAsync(HttpContext context)
    {
        TokenEntry entry = Caller.Of(context.Request).Grant?.Entry ?? throw new ProblemException(TokenProblems.Disabled());
        bool isInCluster = node.Tokens!.State.Find(entry.Name) is { IsOverlay: false } stored
            && TokenState.HashOf(stored.Entry) == TokenState.HashOf(entry);
        return context.Response.WriteAsJsonAsync(
            TokenDescription.Of(entry, isInCluster ? TokenDescription.InCluster : TokenDescription.InFile),
            WiberJsonContext.Default.TokenDescription,
            cancellationToken: context.RequestAborted);
    }

    public async Task HandleCreateAsync(HttpContext context)
    {
        NewToken wanted = await SmallBody.ReadAsync(
            context.Request, TokensJsonContext.Default.NewToken, Invalid, SmallBody.LargeBytesMax);
        wanted = wanted with { Token = wanted.Token ?? ApiToken.Create() };
        UnconfirmedNode[] unconfirmed =
            await node.TokenChanges.CreateAsync(Caller.Of(context.Request), ToEntry(wanted), context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.CacheControl = "no-store";
        await WriteAsync(context, wanted.Name, wanted.Token, unconfirmed);
    }

    public async Task HandleRevokeAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "hash");
        string name = (string)context.Request.RouteValues["name"]!;
        string? hash = Query.Text(context.Request, "hash")?.ToUpperInvariant();
        if (hash is not null && !RevokeToken.IsHash(hash))
        {
            throw new ProblemException(Problem.InvalidArgument("hash must be a SHA-256 hash as 64 hexadecimal digits"));
        }

        if (ApiToken.IsWellFormed(name))
        {
            throw new ProblemException(Problem.InvalidArgument("specify the name of the token, not the token itself"));
        }

        await WriteAsync(
            context,
            name,
            null,
            await node.TokenChanges.RevokeAsync(Caller.Of(context.Request), name, hash, context.RequestAborted));
    }

    private static TokenEntry ToEntry(NewToken wanted)
    {
        try
        {
            return wanted.ToEntry();
        }
        catch (FormatException error)
        {
            throw new ProblemException(Problem.InvalidArgument(error.Message));
        }
    }

    private static Task WriteAsync(HttpContext context, string name, string? token, UnconfirmedNode[] unconfirmed) =>
        context.Response.WriteAsJsonAsync(
            new TokenChange { Name = name, Token = token, Source = TokenDescription.InCluster, Unconfirmed = unconfirmed },
            WiberJsonContext.Default.TokenChange,
            cancellationToken: context.RequestAborted);

    private static Problem Invalid(string detail) => Problem.InvalidArgument(
        $"{detail}; expected {{\"name\", \"role\", \"topics\"?, \"groups\"?, \"transactionalIds\"?, \"expiresAt\"?, "
        + "\"token\"?}, where ? marks an optional field");
}

/// <summary>Rejects unknown fields: a misspelled restriction must not yield an unrestricted token.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    RespectNullableAnnotations = true,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(NewToken))]
internal sealed partial class TokensJsonContext : JsonSerializerContext;

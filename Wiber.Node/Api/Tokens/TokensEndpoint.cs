using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// <c>/v1/tokens</c>, and <c>GET /v1/token</c> for the caller's own token. Any node serves them.
/// </summary>
internal sealed class TokensEndpoint(TokenChanges tokenChanges, Authenticator? authenticator = null)
{
    /// <summary>Whether a request revokes or rotates a token. It may be the caller's own, and the caller still needs the response.</summary>
    public static bool MayEndSecret(HttpRequest request) =>
        request.Path.StartsWithSegments("/v1/tokens") && request.RouteValues.ContainsKey("name");

    public async Task HandleListAsync(HttpContext context) => await context.Response.WriteAsJsonAsync(
        await tokenChanges.ListAsync(context.RequestAborted),
        WiberJsonContext.Default.TokenList,
        cancellationToken: context.RequestAborted);

    public Task HandleOwnAsync(HttpContext context)
    {
        TokenEntry entry = Caller.Of(context.Request).Grant?.Entry ?? throw new ProblemException(TokenProblems.Disabled());
        bool isInCluster = authenticator!.State.Find(entry.Name) is { } stored && stored.Replaces(entry);
        return context.Response.WriteAsJsonAsync(
            entry.Describe(isInCluster ? TokenDescription.InCluster : TokenDescription.InFile),
            WiberJsonContext.Default.TokenDescription,
            cancellationToken: context.RequestAborted);
    }

    public async Task HandleCreateAsync(HttpContext context)
    {
        NewToken wanted = await SmallBody.ReadAsync(
            context.Request, RequestJsonContext.Default.NewToken, Invalid, SmallBody.LargeBytesMax);
        wanted = wanted with { Token = wanted.Token ?? ApiToken.Create() };
        UnconfirmedNode[] unconfirmed =
            await tokenChanges.CreateAsync(Caller.Of(context.Request), ToEntry(wanted), context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status201Created;
        context.Response.Headers.CacheControl = "no-store";
        await WriteAsync(
            context, new TokenChange { Name = wanted.Name, Token = wanted.Token, Source = TokenDescription.InCluster, Unconfirmed = unconfirmed });
    }

    public async Task HandleRotateAsync(HttpContext context)
    {
        TokenRotation wanted = await SmallBody.ReadAsync(
            context.Request,
            RequestJsonContext.Default.TokenRotation,
            detail => Problem.InvalidArgument($"{detail}; expected an object with the optional fields graceMs, expiresAt and token"));
        RotatedToken rotated = await tokenChanges.RotateAsync(
            Caller.Of(context.Request), ReadName(context), wanted with { Token = wanted.Token ?? ApiToken.Create() }, context.RequestAborted);
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsJsonAsync(rotated, RotationJsonContext.Default.RotatedToken, cancellationToken: context.RequestAborted);
    }

    public async Task HandleRevokeAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "hash");
        string name = ReadName(context);
        string? hash = Query.Text(context.Request, "hash")?.ToUpperInvariant();
        if (hash is not null && !RevokeToken.IsHash(hash))
        {
            throw new ProblemException(Problem.InvalidArgument("hash must be a SHA-256 hash as 64 hexadecimal digits"));
        }

        await WriteAsync(context, await tokenChanges.RevokeAsync(Caller.Of(context.Request), name, hash, context.RequestAborted));
    }

    private static string ReadName(HttpContext context) => context.Request.RouteValues["name"] is string name && !ApiToken.IsWellFormed(name)
        ? name
        : throw new ProblemException(Problem.InvalidArgument("specify the name of the token, not the token itself"));

    private static TokenEntry ToEntry(NewToken wanted)
    {
        try
        {
            return TokenEntry.Of(wanted);
        }
        catch (FormatException error)
        {
            throw new ProblemException(Problem.InvalidArgument(error.Message));
        }
    }

    private static Task WriteAsync(HttpContext context, TokenChange change) =>
        context.Response.WriteAsJsonAsync(change, WiberJsonContext.Default.TokenChange, cancellationToken: context.RequestAborted);

    private static Problem Invalid(string detail) => Problem.InvalidArgument(
        $"{detail}; expected {{\"name\", \"role\", \"topics\"?, \"groups\"?, \"transactionalIds\"?, \"expiresAt\"?, "
        + "\"token\"?}, where ? marks an optional field");
}

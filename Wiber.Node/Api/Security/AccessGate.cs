using System.Collections.Concurrent;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Security;

/// <summary>
/// Runs between routing and every endpoint of the client API: authenticates the request, submits its operation to
/// <see cref="AdmissionControl"/>, and aborts the request when its token is revoked.
/// </summary>
internal sealed class AccessGate(RequestDelegate next, NodeContext node)
{
    private const string Scheme = "Bearer ";

    private readonly ConcurrentDictionary<Endpoint, ClientAction> _actions = new();

    public Task InvokeAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        ClientAction action = context.GetEndpoint() is { } endpoint
            ? _actions.GetOrAdd(endpoint, AccessRules.ActionOf)
            : AccessRules.ActionOf(null);
        Grant? grant = null;
        if (action != ClientAction.Handshake && node.Security.Tokens is { } tokens)
        {
            grant = Authenticate(tokens, ReadToken(request), howTo: null);
            context.Features.Set(grant);
        }

        string? resource = ActionRules.KindOf(action) switch
        {
            ResourceKind.Topic => request.RouteValues["topic"] as string,
            ResourceKind.Group => request.RouteValues["group"] as string,
            _ => null,
        };
        node.Admission.Require(new Operation(new Caller { Grant = grant, Request = request }, action, resource));
        return grant is null ? next(context) : RunUntilRevokedAsync(context, grant);
    }

    /// <summary>Returns what a token allows.</summary>
    /// <param name="tokens">The known tokens.</param>
    /// <param name="token">The client's token, or null if it sent none.</param>
    /// <param name="howTo">See <see cref="Caller.HowToAuthenticate"/>.</param>
    /// <exception cref="ProblemException">The token is missing or unknown.</exception>
    public static Grant Authenticate(TokenStore tokens, string? token, string? howTo) =>
        tokens.Find(token) ?? throw new ProblemException(token is null ? AccessProblems.NoToken(howTo) : AccessProblems.UnknownToken());

    /// <summary>The token that a request shows; null if it shows none.</summary>
    public static string? ReadToken(HttpRequest request)
    {
        string? header = request.Headers.Authorization;
        return header is not null && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? header[Scheme.Length..].Trim()
            : null;
    }

    private async Task RunUntilRevokedAsync(HttpContext context, Grant grant)
    {
        await using CancellationTokenRegistration revoked = grant.Revoked.UnsafeRegister(
            static request => ((HttpContext)request!).Abort(), context);
        await next(context);
    }
}

/// <summary>Why a caller is not authenticated or not authorized.</summary>
internal static class AccessProblems
{
    private const string HowToOfHttp = $"set {ApiToken.Variable}, or send Authorization: Bearer TOKEN";

    public static Problem NoToken(string? howTo) => new(
        StatusCodes.Status401Unauthorized, ProblemCode.Unauthorized,
        $"this cluster requires an API token, but the request has none; {howTo ?? HowToOfHttp}");

    public static Problem UnknownToken() => new(
        StatusCodes.Status401Unauthorized,
        ProblemCode.Unauthorized,
        "unknown API token: it was revoked or belongs to another cluster; create one with `wiber token create`");

    public static Problem WeakRole(Grant grant, ApiRole needed) => new(
        StatusCodes.Status403Forbidden,
        ProblemCode.Forbidden,
        $"this request requires a token with the role {TokenFile.NameOf(needed)}, "
        + $"but token \"{grant.Name}\" has the role {TokenFile.NameOf(grant.Role)}");

    public static Problem NoRule() => new(
        StatusCodes.Status403Forbidden, ProblemCode.Forbidden, "this request is denied because the node has no access rule for it");
}

/// <summary>
/// The caller of a connection whose client sends its token once and then many requests.
/// </summary>
/// <param name="tokens">The tokens; null if they are off.</param>
/// <param name="howTo">How the protocol takes a token, for the error.</param>
/// <param name="onRevoked">Called when the token that was shown is revoked.</param>
/// <param name="client">Who shows it; null where nobody watches.</param>
internal sealed class SessionAccess(
    TokenStore? tokens, string howTo, Action onRevoked, ConnectedClient? client = null) : IDisposable
{
    private Grant? _grant;
    private CancellationTokenRegistration _revoked;

    /// <summary>The token that was shown, to go on with it to another node; null while there is none.</summary>
    public string? Token { get; private set; }

    /// <summary>Takes the client's token, in the place of one that it showed before.</summary>
    /// <exception cref="ProblemException">It is not known.</exception>
    public void Show(string? token)
    {
        if (tokens is null)
        {
            return;
        }

        Grant grant = AccessGate.Authenticate(tokens, token, howTo);
        _revoked.Dispose();
        _grant = grant;
        Token = token;
        client?.Grant = grant;
        _revoked = grant.Revoked.UnsafeRegister(static revoked => ((Action)revoked!)(), onRevoked);
    }

    /// <summary>Whether the client has logged in, or need not.</summary>
    public bool IsOpen => tokens is null || _grant is not null;

    public Caller Caller => new() { Grant = _grant, HowToAuthenticate = howTo };

    public void Dispose() => _revoked.Dispose();
}

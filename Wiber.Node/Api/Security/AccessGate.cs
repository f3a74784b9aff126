using System.Collections.Concurrent;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Compatibility.Seeds;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Tokens;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Security;

/// <summary>
/// Runs between routing and every endpoint of the client API: authenticates the request, submits its operation to
/// <see cref="AdmissionControl"/>, and aborts the request when its token is revoked.
/// </summary>
internal sealed class AccessGate(RequestDelegate next, AdmissionControl admission, Authenticator? authenticator = null)
{
    private const string Scheme = "Bearer ";

    private readonly ConcurrentDictionary<Endpoint, ClientAction> _actions = new();

    public Task InvokeAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        ClientAction action = context.GetEndpoint() is { } endpoint
            ? _actions.GetOrAdd(endpoint, AccessRules.ActionOf)
            : AccessRules.ActionOf(null);
        if (action == ClientAction.Handshake || authenticator is not { } tokens)
        {
            return Run(context, action, null);
        }

        string? token = ReadToken(request);
        return tokens.TryAuthenticate(token) is { } grant
            ? Run(context, action, grant)
            : AuthenticateAsync(context, action, token);
    }

    /// <summary>The token that a request shows; null if it shows none.</summary>
    public static string? ReadToken(HttpRequest request)
    {
        string? header = request.Headers.Authorization;
        return header is not null && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? header[Scheme.Length..].Trim()
            : null;
    }

    private async Task AuthenticateAsync(HttpContext context, ClientAction action, string? token)
    {
        var origin = new ClientOrigin("http", context.Connection.RemoteIpAddress);
        Grant? unconfirmed = context.Request.Path == "/metrics" ? await authenticator!.FindUnconfirmedAsync(token, context.RequestAborted) : null;
        await Run(context, action, unconfirmed ?? await authenticator!.AuthenticateAsync(token, origin, howTo: null, context.RequestAborted));
    }

    private Task Run(HttpContext context, ClientAction action, Grant? grant)
    {
        HttpRequest request = context.Request;
        if (grant is not null)
        {
            context.Features.Set(grant);
            context.Features.Set(admission);
            AdmitConnection(context, action, grant);
        }

        string? resource = ActionRules.KindOf(action) switch
        {
            ResourceKind.Topic => request.RouteValues["topic"] as string ?? FixedTopicOf(context.GetEndpoint()),
            ResourceKind.Group => request.RouteValues["group"] is string group ? GroupSegment.Decode(group) : null,
            ResourceKind.TransactionalId => request.RouteValues["id"] as string,
            _ => null,
        };
        admission.Require(new Operation(new Caller { Grant = grant, Request = request }, action, resource));
        return grant is null || TokensEndpoint.MayEndSecret(request) ? next(context) : RunUntilRevokedAsync(context, grant);
    }

    /// <summary>Over a limit, a connection serves one request for the status or metrics, which show the cause, and nothing else.</summary>
    private void AdmitConnection(HttpContext context, ClientAction action, Grant grant)
    {
        if (context.Features.Get<ClientRecord>() is not { } client)
        {
            return;
        }

        client.IsManagingQuotas = Authorization.IsAdmin(grant) && context.Request.Path.StartsWithSegments(QuotasEndpoint.Path);
        Problem? problem = admission.Quotas.ChargeConnection(client, grant);
        if (problem is null)
        {
            return;
        }

        context.Response.OnStarting(
            static response =>
            {
                ((HttpResponse)response).Headers.Connection = "close";
                return Task.CompletedTask;
            },
            context.Response);
        if (action != ClientAction.DescribeCluster)
        {
            throw new ProblemException(problem);
        }
    }

    /// <summary>The one topic of the ds_messaging API, whose paths have no version; null for other endpoints.</summary>
    private static string? FixedTopicOf(Endpoint? endpoint) =>
        endpoint is RouteEndpoint { RoutePattern.RawText: { } path } && !path.StartsWith("/v1/", StringComparison.Ordinal)
            ? SeedsTopic.Name
            : null;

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

    private static readonly Dictionary<ApiRole, TokenRights> RoleRights =
        Enum.GetValues<ApiRole>().ToDictionary(role => role, role => TokenRights.Of(role));

    public static Problem NoToken(string? howTo) => new(
        StatusCodes.Status401Unauthorized, WiberErrorCodes.Unauthorized,
        $"this cluster requires an API token, but the request has none; {howTo ?? HowToOfHttp}");

    public static Problem UnknownToken() => new(
        StatusCodes.Status401Unauthorized,
        WiberErrorCodes.Unauthorized,
        "unknown API token: it was revoked or belongs to another cluster; create one with `wiber token create`");

    /// <summary>Names the role that the request needs if the token has just a role, and otherwise the missing right.</summary>
    public static Problem Denied(Grant grant, ClientAction action, string? resource, bool autoCreate)
    {
        if (grant.Rights.Equals(RoleRights[grant.Role]))
        {
            return Forbidden(
                $"this request requires a token with the role {TokenFile.NameOf(ActionRules.RoleOf(action, autoCreate)!.Value)}, "
                + $"but token \"{grant.Name}\" has the role {TokenFile.NameOf(grant.Role)}");
        }

        ResourceKind kind = ActionRules.KindOf(action);
        if (action == ClientAction.AutoCreateTopic && autoCreate
            && (resource is null || !grant.Rights.Denies(AccessOperation.Create, kind, resource)))
        {
            action = ClientAction.Publish;
        }

        // Kafka's name of a right can mislead: "delete" on a group also covers pausing and resetting it.
        AccessOperation operation = ActionRules.OperationOf(action)!.Value;
        bool isDenied = resource is not null && grant.Rights.Denies(operation, kind, resource);
        string right = $"the right \"{AccessRule.NameOf(operation)}\"";
        string missing = !isDenied && ActionRules.RoleOf(action, autoCreate) == ApiRole.Admin && grant.Role != ApiRole.Admin
            ? $"the admin role (as an ACL, {right})"
            : right;
        string cause = isDenied ? ", because a rule denies it"
            : action == ClientAction.AutoCreateTopic && !autoCreate ? ", which it needs because auto_create is off"
            : "";
        return Forbidden(
            $"token \"{grant.Name}\" lacks {missing} on {DescribeTarget(action, resource)}{cause}; "
            + "an admin can see its rules with `wiber token list`");
    }

    public static Problem NodeFull() => Problem.Overloaded() with
    {
        Detail = "this node has reached its limit of connections (connections_max or open files), and accepts only admins; "
            + "retry later, or ask an admin to find the cause with `wiber quotas`",
    };

    public static Problem NoRule() => Forbidden("this request is denied because the node has no access rule for it");

    public static Problem Forbidden(string detail) => new(StatusCodes.Status403Forbidden, WiberErrorCodes.Forbidden, detail);

    private static string DescribeTarget(ClientAction action, string? resource) => ActionRules.KindOf(action) switch
    {
        ResourceKind.Cluster => "the cluster",
        var kind when resource is not { Length: <= AccessRule.NameCharsMax } => $"this {AccessRule.NameOf(kind)}",
        ResourceKind.Topic when Authorization.NeedsEveryTopic(action, resource) => $"all topics, which \"{resource}\" requires",
        ResourceKind.Topic when JobOutput.FindJobTopic(resource) is { } jobs => $"topic \"{jobs}\", whose job output is in \"{resource}\"",
        var kind => $"{AccessRule.NameOf(kind)} \"{resource}\"",
    };
}

/// <summary>
/// The caller of a connection whose client sends its token once and then many requests.
/// </summary>
/// <param name="tokens">The tokens; null if they are off.</param>
/// <param name="howTo">How the protocol takes a token, for the error.</param>
/// <param name="onRevoked">Called when the token that was shown is revoked.</param>
/// <param name="client">Who shows it; null where nobody watches.</param>
internal sealed class SessionAccess(
    Authenticator? tokens, string howTo, Action onRevoked, ClientRecord? client = null) : IDisposable
{
    private readonly Lock _gate = new();
    private volatile Grant? _grant;
    private CancellationTokenRegistration _revoked;
    private bool _isDisposed;

    /// <summary>
    /// Whether the connection stays open when the token's rights change. Only for a protocol that authorizes every read.
    /// </summary>
    public bool FollowsRights { get; set; }

    /// <summary>Called for a valid token. It rejects the login by throwing a <see cref="ProblemException"/>.</summary>
    public Action<Grant>? Admit { get; init; }

    /// <summary>The token that was shown, to go on with it to another node; null while there is none.</summary>
    public string? Token { get; private set; }

    public ClientOrigin Origin => new(client?.Protocol ?? "forwarded", (client?.Address as System.Net.IPEndPoint)?.Address);

    /// <summary>Authenticates the client, replacing an earlier login.</summary>
    /// <exception cref="ProblemException">The token is not valid, or the node cannot verify it now.</exception>
    public async ValueTask LogInAsync(string? token, CancellationToken ended)
    {
        if (tokens is null)
        {
            return;
        }

        Grant grant = await tokens.AuthenticateAsync(token, Origin, howTo, ended);
        Admit?.Invoke(grant);
        lock (_gate)
        {
            Token = token;
            Hold(grant);
        }
    }

    /// <summary>Whether the client has logged in, or need not.</summary>
    public bool IsOpen => tokens is null || _grant is not null;

    public Caller Caller => new()
    {
        Grant = FollowsRights && _grant is { Revoked.IsCancellationRequested: true } ? Renew() : _grant,
        HowToAuthenticate = howTo,
    };

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _revoked.Dispose();
        }
    }

    private void Hold(Grant grant)
    {
        _revoked.Dispose();
        _grant = grant;
        client?.Grant = grant;

        // The callback runs while the tokens are being replaced, so the lookup must run later.
        _revoked = grant.Revoked.UnsafeRegister(
            static revoked => ((Action)revoked!)(), FollowsRights ? () => _ = Task.Run(Renew) : onRevoked);
    }

    /// <summary>Replaces a revoked grant by the token's current one, or closes the connection if there is none.</summary>
    private Grant? Renew()
    {
        lock (_gate)
        {
            Grant? current = _isDisposed ? null : tokens!.FindCurrent(Token!);
            if (current is not null)
            {
                Hold(current);
            }
            else if (!_isDisposed)
            {
                onRevoked();
            }

            return current;
        }
    }
}

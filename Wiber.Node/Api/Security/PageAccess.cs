using System.Net;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background;
using Wiber.Platform.Security;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Security;

/// <summary>
/// Lets web pages of this machine use <c>/v1</c>, and no others: answers browsers' questions before a request, and tells them that
/// the page may read the answer (CORS, WHATWG Fetch 3.2).
/// </summary>
internal static class PageAccess
{
    private const string Methods = "GET, HEAD, POST, PUT, PATCH, DELETE";
    private const string SecondsKept = "86400";

    /// <summary>What clients send, and for tools that trace requests whatever they add; the asterisk is not for Authorization.</summary>
    private static readonly string SentHeaders = string.Join(
        ", ", "Authorization", "Content-Type", "Last-Event-ID", WiberHeaders.Producer, WiberHeaders.Sequence, WiberHeaders.LeaderWait, "*");

    /// <summary>What a page may read of an answer besides its type and length.</summary>
    private static readonly string ReadHeaders = string.Join(
        ", ", "Allow", "Retry-After", "WWW-Authenticate", WiberHeaders.NextOffset, WiberHeaders.EndOffset, RouteHeaders.ReadIndex);

    public static Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        HttpRequest request = context.Request;
        if (!request.Path.StartsWithSegments("/v1"))
        {
            return next(context);
        }

        // Errors too are for the page to read, and an error begins its answer anew.
        context.Response.OnStarting(
            static state =>
            {
                AddHeaders((HttpContext)state);
                return Task.CompletedTask;
            },
            context);
        LoopbackOrigin.Require(request);
        if (!HttpMethods.IsOptions(request.Method) || request.Headers.AccessControlRequestMethod.Count == 0)
        {
            return next(context);
        }

        IHeaderDictionary headers = context.Response.Headers;
        headers.AccessControlAllowMethods = Methods;
        headers.AccessControlAllowHeaders = SentHeaders;
        headers.AccessControlMaxAge = SecondsKept;
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    private static void AddHeaders(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.Vary = "Origin";
        string? origin = context.Request.Headers.Origin;
        if (origin is not null && LoopbackOrigin.IsLoopback(origin))
        {
            headers.AccessControlAllowOrigin = origin;
            headers.AccessControlExposeHeaders = ReadHeaders;
        }
    }
}

/// <summary>
/// Which web pages may use a node: those that this machine serves itself. A browser takes any page of the internet to a node on
/// localhost, for plain POSTs and WebSockets without asking first, and says in the header Origin which one it was.
/// </summary>
internal static class LoopbackOrigin
{
    private static readonly string[] Hosts = ["localhost", "127.0.0.1", "[::1]"];

    /// <summary>Refuses a request that a page of another machine makes.</summary>
    /// <exception cref="ProblemException">It does.</exception>
    public static void Require(HttpRequest request)
    {
        string? origin = request.Headers.Origin;
        if (origin is not null && !IsLoopback(origin))
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status403Forbidden,
                WiberErrorCodes.ForbiddenOrigin,
                $"cross-origin requests from \"{origin}\" are not allowed; "
                + "this node accepts requests only from web pages served from localhost"));
        }
    }

    /// <summary>Whether an origin is http on a loopback address, on whatever port.</summary>
    public static bool IsLoopback(string origin) =>
        Uri.TryCreate(origin, UriKind.Absolute, out Uri? uri)
        && uri.Scheme == Uri.UriSchemeHttp
        && Hosts.Contains(uri.Host, StringComparer.Ordinal)
        && (origin == $"http://{uri.Host}" || origin == $"http://{uri.Host}:{uri.Port}");
}

/// <summary>
/// Stands in front of all paths where whoever is on this machine may do everything: refuses what came by a name that only a web page
/// can have meant (<see cref="RequestHost"/>). Whoever asks how the node is may call it what they like.
/// </summary>
/// <param name="next">What is behind.</param>
/// <param name="settings">Has the names.</param>
internal sealed class HostGate(RequestDelegate next, LiveSettings settings)
{
    public Task InvokeAsync(HttpContext context)
    {
        string host = RequestHost.FindProblem(context.Request.Headers.Host) is { } problem
            ? throw new ProblemException(Problem.InvalidArgument(problem))
            : context.Request.Host.Host;
        bool isAllowed = settings.AnswersTo(host)
            || context.Request.Path.Value is "/healthz" or "/readyz"
            || !IPAddress.IsLoopback(context.Connection.LocalIpAddress!);
        return isAllowed
            ? next(context)
            : throw new ProblemException(new Problem(
                StatusCodes.Status421MisdirectedRequest, WiberErrorCodes.ForbiddenHost, RequestHost.Refusal(host)));
    }
}

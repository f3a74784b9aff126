using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Platform.Security;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Gateway.Security;

/// <summary>Lets in what this machine's user asks for, and refuses what a page of somebody else asks in their name.</summary>
/// <param name="next">What is behind.</param>
/// <param name="gateway">Has the cluster, whose names count, and the certificate: browsers hold the name against that.</param>
internal sealed class RequestGate(RequestDelegate next, GatewayContext gateway)
{
    /// <summary>Whoever asks how the gateway is may call it what they like.</summary>
    private static readonly string[] HealthPaths = ["/healthz", "/readyz"];

    public Task InvokeAsync(HttpContext context)
    {
        Require(context.Request);
        return next(context);
    }

    private void Require(HttpRequest request)
    {
        if (request.HttpContext.Features.Get<AccountRejection>() is { } rejection && !HealthPaths.Contains(request.Path.Value))
        {
            throw new ProblemException(new GatewayProblem(StatusCodes.Status401Unauthorized, "unauthorized", rejection.Reason));
        }

        string host = RequestHost.FindProblem(request.Headers.Host) is { } problem
            ? throw new ProblemException(new GatewayProblem(StatusCodes.Status400BadRequest, "invalid_argument", problem))
            : request.Host.Host;
        if (gateway.Security.Certificate is null
            && !RequestHost.IsAllowed(host, gateway.Cluster)
            && !HealthPaths.Contains(request.Path.Value))
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status421MisdirectedRequest, "forbidden_host", RequestHost.Refusal(host)));
        }

        if (!OriginRule.IsOwn(request))
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status403Forbidden,
                "forbidden_origin",
                $"cross-origin requests from \"{request.Headers.Origin}\" are not allowed; "
                + "this gateway accepts requests only from its own pages"));
        }

        if (!ChangeRule.IsRead(request.Method) && !ChangeRule.IsDeliberate(request))
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status415UnsupportedMediaType,
                "unsupported_content_type",
                $"a request that changes state requires Content-Type: application/json, or the header {ChangeRule.Header}: 1"));
        }
    }
}

/// <summary>
/// What a request that changes something must look like: in a form that no form of a web page can send, and no script of another
/// page without asking first, which nobody answers. So it has a content type that forms do not know, or the header
/// <c>Wiber-Request</c>. It may have no content type, as where there is no body: a form always has one, and a script's request names
/// its page, which <see cref="OriginRule"/> looks at.
/// </summary>
internal static class ChangeRule
{
    /// <summary>Stands for a content type; its value does not matter.</summary>
    public const string Header = "Wiber-Request";

    private static readonly string[] Types =
        ["application/json", "application/x-ndjson", "application/merge-patch+json", "application/vnd.wiber.batches"];

    /// <summary>Whether the request changes nothing.</summary>
    public static bool IsRead(string method) => HttpMethods.IsGet(method) || HttpMethods.IsHead(method);

    /// <summary>Whether a request that changes something could not have come from a page of somebody else.</summary>
    public static bool IsDeliberate(HttpRequest request) =>
        request.Headers.ContainsKey(Header)
        || string.IsNullOrEmpty(request.ContentType)
        || (MediaTypeHeaderValue.TryParse(request.ContentType, out MediaTypeHeaderValue? type)
            && Types.Contains(type.MediaType, StringComparer.OrdinalIgnoreCase));
}

/// <summary>
/// Which pages may ask a gateway: its own. Browsers name the page in Origin, with every WebSocket and everything that is not a
/// plain GET, and say in Sec-Fetch-Site whether it is of the same origin. Programs that are no browsers send neither.
/// </summary>
internal static class OriginRule
{
    private const string FetchSite = "Sec-Fetch-Site";

    /// <summary>Whether the page that sent the request, if one did, is the gateway's own.</summary>
    public static bool IsOwn(HttpRequest request)
    {
        // A proxy in front may speak TLS with the browser and none with the gateway.
        StringValues origin = request.Headers.Origin;
        string host = request.Host.Value ?? "";
        if (origin.Count > 0 && origin != $"{request.Scheme}://{host}" && origin != $"https://{host}")
        {
            return false;
        }

        // A person who types the address or follows a link to the page is `none` or comes from elsewhere to look only.
        string? site = request.Headers[FetchSite];
        return site is null or "same-origin" or "none" || IsVisit(request);
    }

    /// <summary>A person comes to the page itself: by a link, in a window of its own.</summary>
    private static bool IsVisit(HttpRequest request) =>
        HttpMethods.IsGet(request.Method)
        && request.Path == "/"
        && request.Headers["Sec-Fetch-Mode"] == "navigate"
        && request.Headers["Sec-Fetch-Dest"] == "document";
}

/// <summary>What every answer tells browsers: nothing from elsewhere, nothing inline, in nobody's frame.</summary>
internal static class ResponseHeaders
{
    /// <summary>Scripts, styles and connections of this origin only; no inline code, no plug-ins, no frames, no forms.</summary>
    public const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    public static void Add(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        headers.CacheControl = "no-store";
    }
}

using System.Net.Http.Headers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Security;

/// <summary>
/// Requires a valid token, and adds its <see cref="GatewayLogin"/> to the request. Programs send a Bearer token, and browsers a
/// password with any user name.
/// </summary>
internal sealed class TokenGate(RequestDelegate next, GatewayLogins logins)
{
    private const string HealthPath = "/healthz";
    private const string Challenge = "Basic realm=\"Wiber: an API token as password\", charset=\"UTF-8\"";

    public async Task InvokeAsync(HttpContext context)
    {
        if (context.Request.Path == HealthPath)
        {
            await next(context);
            return;
        }

        if (await logins.FindAsync(ReadToken(context.Request.Headers.Authorization), context.RequestAborted) is not { } login)
        {
            context.Response.Headers.WWWAuthenticate = Challenge;
            await new GatewayProblem(
                StatusCodes.Status401Unauthorized, "unauthorized",
                "this gateway requires an API token; "
                + "send it as a Bearer token, or as the password of Basic authentication")
                .WriteAsync(context);
            return;
        }

        context.Features.Set(login);
        await login.RunAsync(context, next);
    }

    /// <summary>The token in a header; null if there is none.</summary>
    internal static string? ReadToken(string? header)
    {
        if (!AuthenticationHeaderValue.TryParse(header, out AuthenticationHeaderValue? shown))
        {
            return null;
        }

        return shown.Scheme.ToUpperInvariant() switch
        {
            "BEARER" => shown.Parameter,
            "BASIC" => ReadPassword(shown.Parameter ?? ""),
            _ => null,
        };
    }

    private static string? ReadPassword(string credentials)
    {
        byte[] bytes = new byte[credentials.Length];
        if (!Convert.TryFromBase64String(credentials, bytes, out int length))
        {
            return null;
        }

        string text = Encoding.UTF8.GetString(bytes, 0, length);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        return colon < 0 ? null : text[(colon + 1)..];
    }
}

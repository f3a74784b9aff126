using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Problems;
using Wiber.Protocol.Text;

namespace Wiber.Gateway.Live;

/// <summary><c>GET /live/duration?text=1h30m</c> returns the milliseconds, so that the dashboard needs no parser.</summary>
internal static class DurationEndpoint
{
    /// <summary>Number.MAX_SAFE_INTEGER of JavaScript.</summary>
    private const long MsMax = (1L << 53) - 1;

    public static Task HandleAsync(HttpContext context)
    {
        string text = context.Request.Query["text"].ToString();
        if (!Quantity.TryParseTime(text, out long ms) || ms > MsMax)
        {
            throw new ProblemException(GatewayProblem.Invalid(
                Quantity.FindAmbiguity(text) ?? $"“{text}” is not valid: enter a duration such as 90s, 1h30m or 7d"));
        }

        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(ms.ToString(CultureInfo.InvariantCulture), context.RequestAborted);
    }
}

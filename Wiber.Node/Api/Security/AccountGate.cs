using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Security;

/// <summary>Responds to the HTTP requests of a connection that the <see cref="AccountRule"/> has rejected.</summary>
internal sealed class AccountGate(RequestDelegate next, AdmissionControl admission)
{
    public Task InvokeAsync(HttpContext context)
    {
        if (context.Features.Get<AccountRejection>() is not { } rejection || rejection.Challenge is { IsMet: true })
        {
            return next(context);
        }

        context.Response.Headers[OwnerProof.Header] = rejection.Challenge?.Respond(context.Request.Headers[OwnerProof.Header]);

        // As with tokens, health checks are open to every account.
        if (context.Request.Path.Value is "/healthz" or "/readyz")
        {
            return next(context);
        }

        // Most unknown clients have timed out while the node was busy, which is not worth a warning.
        if (rejection.IsAccountKnown)
        {
            admission.Audit.RejectedLogin(new ClientOrigin("http", context.Connection.RemoteIpAddress), rejection.Reason);
        }

        return ProblemWriter.WriteAsync(context, ProblemOf(rejection));
    }

    public static Problem ProblemOf(AccountRejection rejection) =>
        new(StatusCodes.Status401Unauthorized, WiberErrorCodes.Unauthorized, rejection.Reason);
}

using Microsoft.AspNetCore.Connections.Features;

namespace Wiber.Node.Api.Connections;

/// <summary>Ends an HTTP request whose client has disconnected, so that neither the node nor Kestrel logs an error.</summary>
internal static class ClientDisconnect
{
    /// <summary>A read fails before Kestrel cancels <see cref="HttpContext.RequestAborted"/>, so that token alone is not enough.</summary>
    public static bool HasOccurred(HttpContext context) =>
        context.RequestAborted.IsCancellationRequested
        || context.Features.Get<IConnectionSocketFeature>() is ClientSocket { IsInputClosed: true };

    /// <summary>
    /// Keeps Kestrel from draining the request body and from reading another request. After a failed read, either one throws.
    /// </summary>
    public static void CloseConnection(HttpContext context)
    {
        context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        context.Abort();
    }
}

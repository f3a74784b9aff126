using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Watching;
using Wiber.Node.Peers;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api;

/// <summary>
/// Serves the client port of a node that cannot open its data, so that status and doctor can show why. It cannot check tokens, so
/// the reason must contain no path or other private detail.
/// </summary>
internal static class UnavailableServer
{
    private const int ConnectionsMax = 256;

    /// <summary>Starts a server that rejects all but liveness checks. If the port is not available, it only logs that.</summary>
    public static async Task<IAsyncDisposable> StartAsync(
        IEnumerable<IPAddress> addresses, int port, NodeTls? tls, Func<string> reason, ILogger logger)
    {
        WebApplication server = Build(addresses, port, tls, reason);
        try
        {
            await server.StartAsync();
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            logger.LogWarning("cannot report the node's state on port {Port}: {Reason}", port, exception.Message);
        }

        return server;
    }

    private static WebApplication Build(IEnumerable<IPAddress> addresses, int port, NodeTls? tls, Func<string> reason)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
        {
            options.AddServerHeader = false;
            options.Limits.MaxConcurrentConnections = ConnectionsMax;
            foreach (IPAddress address in addresses)
            {
                options.Listen(address, port, listen =>
                {
                    listen.Protocols = HttpProtocols.Http1;
                    if (tls is not null)
                    {
                        listen.UseQueuedTls(tls);
                    }
                });
            }
        });
        WebApplication server = builder.Build();
        server.Run(context =>
        {
            // The request that follows an owner's handshake needs the same connection.
            context.Response.Headers.Connection = context.Request.Headers.ContainsKey(OwnerProof.Header) ? "keep-alive" : "close";

            // On other paths, clients take not_ready for a feature that the cluster lacks.
            bool isAboutNode = context.Request.Path.Value is "/v1/status" or "/readyz";
            Problem problem = Problem.NotReady(reason());
            return context.Request.Path == "/healthz"
                ? HealthEndpoints.HandleHealthAsync(context)
                : ProblemWriter.WriteAsync(context, isAboutNode ? problem : problem with { Code = WiberErrorCodes.NoLeader });
        });
        return server;
    }
}

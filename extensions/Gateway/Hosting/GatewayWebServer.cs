using System.Net.Security;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Wiber.Client.Security;
using Wiber.Gateway.Assets;
using Wiber.Gateway.Cluster;
using Wiber.Gateway.Conversations;
using Wiber.Gateway.DeadLetters;
using Wiber.Gateway.Importing;
using Wiber.Gateway.Live;
using Wiber.Gateway.Live.Feeds;
using Wiber.Gateway.Logs;
using Wiber.Gateway.Problems;
using Wiber.Gateway.Proxy;
using Wiber.Gateway.Security;

namespace Wiber.Gateway.Hosting;

/// <summary>The gateway's listener: what every request goes through, and which path leads where.</summary>
internal static class GatewayWebServer
{
    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(15);

    /// <summary>A page that is gone without a word does not answer a ping; its place is for others after that.</summary>
    private static readonly TimeSpan KeepAliveTimeout = TimeSpan.FromSeconds(30);

    /// <summary>What gets much smaller on its way to a browser.</summary>
    private static readonly string[] PackedTypes = ["text/html", "text/css", "text/javascript", "image/svg+xml", "application/json"];

    public static WebApplication Build(GatewayOptions options, GatewayContext gateway)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.AddProvider(new ErrorOutput(Console.Error));
        builder.Services.AddRoutingCore();
        builder.Services.AddResponseCompression(compression =>
        {
            // Who sees how long encrypted answers are learns of them by asking for others in the user's name, which no page can do here.
            compression.EnableForHttps = true;
            compression.Providers.Add<GzipCompressionProvider>();
            compression.MimeTypes = PackedTypes;
        });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(server =>
        {
            server.AddServerHeader = false;
            server.Limits.MaxRequestBodySize = GatewayLimits.BodyBytesReadMax;
            server.Limits.MaxConcurrentConnections = GatewayLimits.ConnectionsMax;
            server.Limits.MaxConcurrentUpgradedConnections = GatewayLimits.SocketsMax;
            server.Limits.RequestHeadersTimeout = HeadersTimeout;
            server.Listen(options.Address, options.Port, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                if (gateway.Security.Certificate is { } own)
                {
                    SslStreamCertificateContext certificate = own.CreateContext();
                    listen.UseHttps(new TlsHandshakeCallbackOptions
                    {
                        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions
                        {
                            ServerCertificateContext = certificate,
                            EnabledSslProtocols = TrustedAuthority.Protocols,
                        }),
                    });
                }
            });
        });

        WebApplication app = builder.Build();
        app.Use((context, next) =>
        {
            ResponseHeaders.Add(context);
            return next(context);
        });
        app.UseResponseCompression();
        app.UseMiddleware<ProblemMiddleware>();
        app.UseMiddleware<RequestGate>(gateway);
        if (gateway.Security.Tokens is { } tokens)
        {
            app.UseMiddleware<TokenGate>(tokens);
        }

        app.UseMiddleware<BodyMemory>(gateway.RequestBytes);
        app.UseWebSockets(new WebSocketOptions
        {
            KeepAliveInterval = KeepAliveInterval,
            KeepAliveTimeout = KeepAliveTimeout,
        });
        app.UseRouting();
        MapSeeds(app, gateway);
        MapDashboard(app, gateway);
        app.Map("/v1/{**path}", new ApiProxy(gateway).HandleAsync);
        return app;
    }

    /// <summary>A path that changes nothing: it knows GET, and HEAD, to which the server answers without the body.</summary>
    private static void MapRead(IEndpointRouteBuilder routes, string path, RequestDelegate handle) =>
        routes.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], handle);

    /// <summary>The paths of the gateway that Wiber follows, with the same shapes.</summary>
    private static void MapSeeds(IEndpointRouteBuilder routes, GatewayContext gateway)
    {
        var conversations = new ConversationEndpoint(gateway);
        var cluster = new ClusterEndpoint(gateway);
        routes.MapPost("/dm/{convo}", conversations.HandlePublishAsync);
        MapRead(routes, "/dm/{convo}/history", conversations.HandleHistoryAsync);
        MapRead(routes, "/ws/{convo}", new ConversationSocket(gateway).HandleAsync);
        MapRead(routes, "/ws/node/{id}/logs", new NodeLogSocket(gateway).HandleAsync);
        MapRead(routes, "/cluster/nodes", cluster.HandleNodesAsync);
        routes.MapPost("/cluster/start", cluster.HandleStartAsync);
        routes.MapPost("/cluster/stop", cluster.HandleStopAsync);
        routes.MapPost("/cluster/node/{id}/{action}", new NodeActionEndpoint(gateway).HandleAsync);
    }

    private static void MapDashboard(WebApplication app, GatewayContext gateway)
    {
        var lags = new GroupLags();
        var hub = new LiveHub(gateway, lags, app.Services.GetRequiredService<ILogger<LiveHub>>());
        app.Lifetime.ApplicationStarted.Register(hub.Start);
        var assets = new AssetEndpoint(AssetTable.OfDashboard());
        MapRead(app, "/live", new LiveEndpoint(
            gateway, hub, app.Services.GetRequiredService<ILogger<LiveEndpoint>>()).HandleAsync);
        MapRead(app, "/cluster/groups/{group}/lag", lags.HandleAsync);
        MapRead(app, "/cluster/groups/{group}/oldest", new OldestJobEndpoint(gateway).HandleAsync);
        var deadLetters = new DeadLettersEndpoint(gateway);
        MapRead(app, "/cluster/dead-letters", deadLetters.HandleSummaryAsync);
        MapRead(app, "/cluster/dead-letters/{topic}", deadLetters.HandleListAsync);
        app.MapPost("/cluster/dead-letters/{topic}/{action}", deadLetters.HandleActionAsync);
        app.MapPost("/cluster/import/{topic}", new ImportEndpoint(gateway).HandleAsync);
        MapRead(app, "/healthz", context => context.Response.WriteAsync("ok\n", context.RequestAborted));
        MapRead(app, "/", assets.HandleAsync);
        MapRead(app, "/assets/{**path}", assets.HandleAsync);
    }
}

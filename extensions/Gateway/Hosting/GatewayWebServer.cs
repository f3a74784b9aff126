using System.Net.Security;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.ResponseCompression;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Wiber.Gateway.Problems;
using Wiber.Gateway.Security;
using Wiber.Platform.Security.Accounts;
using Wiber.Protocol.Security;

namespace Wiber.Gateway.Hosting;

/// <summary>The gateway's listener and middleware.</summary>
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

        // With this category enabled, ASP.NET Core starts an activity for each request, and throws if its Host is not valid Punycode.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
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
            server.Limits.MaxRequestLineSize = GatewayLimits.RequestLineBytesMax;
            server.Limits.MaxConcurrentConnections = GatewayLimits.ConnectionsMax;
            server.Limits.MaxConcurrentUpgradedConnections = GatewayLimits.SocketsMax;
            server.Limits.RequestHeadersTimeout = HeadersTimeout;
            server.Listen(options.Address, options.Port, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;
                AccountRule? accounts = AccountRule.ForClients(options.Cluster);
                listen.Use(next => connection =>
                {
                    connection.Features.Set(accounts?.Check(connection.RemoteEndPoint, connection.LocalEndPoint));
                    return next(connection);
                });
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
        ILoggerFactory loggers = app.Services.GetRequiredService<ILoggerFactory>();
        var admins = new GatewayScope(gateway, loggers);
        app.Lifetime.ApplicationStarted.Register(admins.Hub.Start);
        new GatewayRoutes(app, admins, loggers).Map();
        return app;
    }
}

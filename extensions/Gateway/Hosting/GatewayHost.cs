using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.Gateway.Hosting;

/// <summary>A running gateway: the dashboard, its live feed, the API of conversations and nodes, and the proxy of /v1.</summary>
public sealed class GatewayHost : IAsyncDisposable
{
    /// <summary>How long open requests may take to end when the gateway does.</summary>
    private static readonly TimeSpan EndPatience = TimeSpan.FromSeconds(3);

    private readonly WebApplication _app;
    private readonly GatewayContext _context;

    private GatewayHost(WebApplication app, GatewayContext context, Uri address)
    {
        _app = app;
        _context = context;
        Address = address;
    }

    /// <summary>Where the dashboard is.</summary>
    public Uri Address { get; }

    /// <summary>Starts a gateway and returns when it can be asked. No node need run.</summary>
    /// <exception cref="GatewayStartException">The address or port cannot be listened on, or not without TLS.</exception>
    /// <exception cref="Wiber.Client.Security.SecurityFileException">A certificate or token cannot be used.</exception>
    public static async Task<GatewayHost> StartAsync(GatewayOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        GatewaySecurity security = GatewaySecurity.Load(options);
        var context = new GatewayContext(options, security);
        WebApplication app = GatewayWebServer.Build(options, context);
        try
        {
            await app.StartAsync(cancellationToken);
            return new GatewayHost(app, context, AddressOf(options, security));
        }
        catch (Exception error)
        {
            await app.DisposeAsync();
            await context.DisposeAsync();
            throw error is IOException or SocketException ? CannotListen(options, error) : error;
        }
    }

    /// <summary>Serves until the token is cancelled.</summary>
    public static async Task ServeAsync(CancellationToken cancellationToken) =>
        await Task.Delay(Timeout.Infinite, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Ends it; what is open is cut off after a moment. Nodes go on.</summary>
    public async ValueTask DisposeAsync()
    {
        using var patience = new CancellationTokenSource(EndPatience);
        await _context.EndAsync();
        await _app.StopAsync(patience.Token);
        await _app.DisposeAsync();
        await _context.DisposeAsync();
    }

    private static Uri AddressOf(GatewayOptions options, GatewaySecurity security)
    {
        bool isEverywhere = options.Address.Equals(IPAddress.Any) || options.Address.Equals(IPAddress.IPv6Any);
        string host = isEverywhere ? "localhost" : options.Address.ToString();
        return new UriBuilder(security.Certificate is null ? Uri.UriSchemeHttp : Uri.UriSchemeHttps, host, options.Port).Uri;
    }

    private static GatewayStartException CannotListen(GatewayOptions options, Exception error)
    {
        bool isTaken = error is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
            || error.InnerException is { } inner
                && (inner is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse }
                    || inner.InnerException is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse });
        string cause = isTaken
            ? "is in use by another program; stop that program or choose another port with --port"
            : $"cannot be bound: {error.Message}";
        return new GatewayStartException(
            string.Create(CultureInfo.InvariantCulture, $"port {options.Port} on {options.Address} {cause}"), error);
    }
}

/// <summary>What a gateway serves, and where.</summary>
public sealed record GatewayOptions
{
    /// <summary>The port where none is given.</summary>
    public const int PortDefault = 8080;

    /// <summary>Environment variable that names the port where none is given.</summary>
    public const string PortVariable = "GATEWAY_PORT";

    /// <summary>The cluster.</summary>
    public required ClusterConfig Cluster { get; init; }

    /// <summary>The address to listen on. Default: this machine only.</summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    /// <summary>
    /// Other machines may reach the gateway without TLS: whoever is on the way reads and changes everything. Default false.
    /// </summary>
    public bool AllowPlaintext { get; init; }

    /// <summary>The port to listen on.</summary>
    public int Port { get; init; } = PortDefault;

    /// <summary>Timeouts of requests to the cluster.</summary>
    public WiberClientOptions Client { get; init; } = new();
}

/// <summary>A gateway cannot listen where it is told to. The message says why and what to do.</summary>
public sealed class GatewayStartException(string message, Exception? innerException = null) : Exception(message, innerException);

/// <summary>Writes warnings and errors, a line each.</summary>
internal sealed class ErrorOutput(TextWriter output) : ILoggerProvider
{
    /// <summary>Who writes of a listener that cannot be opened; whoever starts the gateway tells that better.</summary>
    private static readonly string[] ListenerCategories =
        ["Microsoft.AspNetCore.Server.Kestrel", "Microsoft.Extensions.Hosting.Internal.Host"];

    public ILogger CreateLogger(string categoryName) => new LineLogger(output, ListenerCategories.Contains(categoryName));

    public void Dispose()
    {
        // The output is somebody else's.
    }

    private sealed class LineLogger(TextWriter output, bool isOfListener) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel is >= LogLevel.Warning and not LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            bool isToldElsewhere = isOfListener && (exception is IOException or SocketException);
            if (IsEnabled(logLevel) && !isToldElsewhere)
            {
                string said = formatter(state, exception);
                string text = exception is null ? said : $"{said}: {exception}";
                output.WriteLine($"gateway: {text.ReplaceLineEndings("\\n")}");
            }
        }
    }
}

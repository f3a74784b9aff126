using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>
/// A client's publish connections, one per node. A single publish needs none, so a connection opens in the background when a second
/// message follows within the idle timeout.
/// </summary>
/// <param name="tls">Whom to trust where TLS is spoken; null for whom the system trusts.</param>
/// <param name="apiToken">The client's token.</param>
/// <param name="guard">Looks who is at an address; null if any node will do that answers.</param>
/// <param name="health">Tracks the progress of the connections.</param>
/// <param name="routes">Determines how each node is reached.</param>
/// <param name="verifier">Verifies advertised addresses.</param>
/// <param name="proxy">The forward proxy, or null.</param>
internal sealed class PublishConnections(
    SslClientAuthenticationOptions? tls,
    ClientToken apiToken,
    ClusterGuard? guard,
    NodeHealth health,
    ClusterRoutes? routes,
    AddressVerifier? verifier,
    IWebProxy? proxy) : IDisposable
{
    private readonly ConcurrentDictionary<Uri, Way> _ways = new();
    private volatile bool _isDisposed;

    /// <summary>The connection to a node, if it is open.</summary>
    public PublishConnection? Find(Uri node)
    {
        Way way = _ways.GetOrAdd(node, static (_, time) => new Way(time), health.Time);
        if (way.Connection is { IsBroken: false } open)
        {
            return open;
        }

        if (way.TryBegin())
        {
            _ = OpenAsync(node, way);
        }

        return null;
    }

    public void Dispose()
    {
        _isDisposed = true;
        foreach (Way way in _ways.Values)
        {
            way.Connection?.Dispose();
        }
    }

    private async Task OpenAsync(Uri node, Way way)
    {
        if (verifier is not null)
        {
            // The connection keeps its route for life, so it should not be forwarded if the node is reachable.
            await verifier.WaitAsync(node, Timing.VerificationWaitMs, CancellationToken.None).ConfigureAwait(false);
        }

        using var timeout = new CancellationTokenSource(Timing.SetupTimeMax, health.Time);
        PublishConnection? connection = null;
        TimeSpan pause = TimeSpan.Zero;
        try
        {
            string? sent = apiToken.Value;
            connection = await TryOpenAsync(node, timeout.Token).ConfigureAwait(false);
            pause = connection is null && !apiToken.TryRenew(sent) ? Timing.UpgradeRetryInterval : TimeSpan.Zero;
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, CancellationToken.None))
        {
            // Messages go without it, and whoever sends them hears what is wrong.
        }

        way.End(connection, pause);
        if (_isDisposed)
        {
            connection?.Dispose();
        }
    }

    /// <summary>Opens a connection; nothing if the node has none of this kind.</summary>
    private async Task<PublishConnection?> TryOpenAsync(Uri node, CancellationToken cancellationToken)
    {
        Route route = routes?.Resolve(node) ?? new Route(node, null, null);
        BlockingStream? socket = null;
        using var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = proxy is not null,
            Proxy = proxy,
            PlaintextStreamFilter = (context, token) => ConnectionCheck.RunAsync(routes, context, token),
            ConnectCallback = async (context, token) => socket = new BlockingStream(health[route.Address].Track(
                guard is null
                    ? await BlockingStream.ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, token).ConfigureAwait(false)
                    : await guard.ConnectBlockingAsync(context, token).ConfigureAwait(false))),
        };
        if (tls is not null)
        {
            handler.SslOptions = tls;
        }

        using var invoker = new HttpMessageInvoker(handler, disposeHandler: false);
        using var request = new HttpRequestMessage(HttpMethod.Get, NodeAddress.Append(route.Address, PublishFrame.Path));
        route.AddHeaders((name, value) => request.Headers.TryAddWithoutValidation(name, value));
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new ProductHeaderValue(PublishFrame.Protocol));
        request.Headers.Authorization = apiToken.Header;
        var progress = new RequestProgress(health, node) { IsPipelined = true };
        HttpResponseMessage response = await invoker.SendAsync(request, cancellationToken).ConfigureAwait(false);
        if (response.StatusCode == HttpStatusCode.SwitchingProtocols)
        {
            return new PublishConnection(
                await response.Content.ReadAsStreamAsync(CancellationToken.None).ConfigureAwait(false), socket!, node, progress, health.Time);
        }

        response.Dispose();
        return null;
    }

    /// <summary>The way to a node.</summary>
    private sealed class Way(TimeProvider time)
    {
        private const long Never = long.MinValue;

        private int _isOpening;
        private long _lastWanted = Never;
        private long _notBefore;

        public PublishConnection? Connection { get; private set; }

        /// <summary>Whether the caller is to open a connection.</summary>
        public bool TryBegin() =>
            Interlocked.Exchange(ref _lastWanted, time.GetTimestamp()) is var previous and not Never
            && time.GetElapsedTime(previous) < Timing.ConnectionIdleMax
            && time.NowMs() >= Volatile.Read(ref _notBefore)
            && Interlocked.Exchange(ref _isOpening, 1) == 0;

        /// <summary>It was tried to open one.</summary>
        /// <param name="connection">The connection; null if there is none.</param>
        /// <param name="pause">How long not to try again.</param>
        public void End(PublishConnection? connection, TimeSpan pause)
        {
            Connection = connection;
            Volatile.Write(ref _notBefore, time.NowMs() + (long)pause.TotalMilliseconds);
            Volatile.Write(ref _isOpening, 0);
        }
    }
}

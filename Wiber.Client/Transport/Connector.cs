using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Wiber.Client.Transport.Policy;
using Wiber.Protocol.Security;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>How a client opens its connections.</summary>
/// <param name="Tls">The CAs to trust; null for the system's.</param>
/// <param name="Guard">Checks the nodes of a local cluster, or null.</param>
/// <param name="Proxy">The forward proxy, or null.</param>
internal sealed record ConnectionOptions(SslClientAuthenticationOptions? Tls = null, ClusterGuard? Guard = null, IWebProxy? Proxy = null)
{
    public Func<string, CancellationToken, Task<IPAddress[]>> Resolve { get; init; } = Dns.GetHostAddressesAsync;
}

/// <summary>Opens every connection of a client, and reports each stage to the policy.</summary>
internal sealed class Connector(PolicyDriver driver, ConnectionOptions options, TimeSpan connectTimeout)
{
    /// <summary>The request that causes a connection. The pool may serve it with another one, or keep this one for the next.</summary>
    public static readonly HttpRequestOptionsKey<PendingRequest> Cause = new(nameof(PendingRequest));

    /// <summary>A firewall can keep a closed port silent for longer than the whole setup may take.</summary>
    private static readonly TimeSpan AddressTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Socket, (DnsEndPoint Host, IPAddress Address)> _sockets = new();

    /// <param name="lifetimeMs">For how long the pool reuses a connection.</param>
    public HttpMessageHandler CreatePool(int lifetimeMs) => new OwnerHandler(provesOwner => CreatePool(lifetimeMs, provesOwner));

    private SocketsHttpHandler CreatePool(int lifetimeMs, bool provesOwner) => new()
    {
        // Redirects are followed by the policy, which remembers the leader.
        AllowAutoRedirect = false,
        UseCookies = false,

        // Each heartbeat and poll would start a trace. The client's own spans describe what the application did.
        ActivityHeadersPropagator = null,
        UseProxy = options.Proxy is not null,
        Proxy = options.Proxy,
        SslOptions = options.Tls,
        ConnectTimeout = connectTimeout.ToMs() is > 0 and < Timing.SetupMsMax ? TimeSpan.FromMilliseconds(Timing.SetupMsMax) : connectTimeout,
        PooledConnectionIdleTimeout = TimeSpan.FromMilliseconds(Timing.ConnectionIdleMs),
        PooledConnectionLifetime = TimeSpan.FromMilliseconds(lifetimeMs),
        ConnectCallback = (context, token) => ConnectAsync(context, provesOwner, token),
    };

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, bool provesOwner, CancellationToken cancellationToken)
    {
        Uri target = context.InitialRequestMessage.RequestUri!;
        context.InitialRequestMessage.Options.TryGetValue(Cause, out PendingRequest? request);

        // With a forward proxy, the pool opens the tunnel and negotiates TLS inside it.
        bool isDirect = options.Proxy is null || (context.InitialRequestMessage.Method != HttpMethod.Connect
            && (context.DnsEndPoint.Host, context.DnsEndPoint.Port) == (target.IdnHost, target.Port));
        ConnectionSetup setup = driver.Run(policy =>
            new ConnectionSetup(policy.Links, target, request) { UsesTls = isDirect && target.Scheme is "https" or "wss" });
        Stream? stream = null;
        try
        {
            IPAddress[] addresses = await ResolveAsync(context.DnsEndPoint.Host, cancellationToken).ConfigureAwait(false);
            driver.Run(_ => setup.NoteResolved());
            Socket socket = await OpenFirstAsync(addresses, context.DnsEndPoint.Port, cancellationToken).ConfigureAwait(false);
            stream = new MeteredStream(socket);
            if (isDirect && request is not null && target.HostNameType == UriHostNameType.Dns)
            {
                CloseMoved(context.DnsEndPoint, addresses);
                _sockets[socket] = (context.DnsEndPoint, ((IPEndPoint)socket.RemoteEndPoint!).Address.MapToIPv6());
            }

            driver.Run(_ => setup.NoteAccepted());
            await driver.WaitAsync(_ => setup.TryBeginHandshake(), cancellationToken).ConfigureAwait(false);
            await (options.Guard?.RequireOwnAsync(socket, context, cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
            if (setup.UsesTls)
            {
                var tls = new SslStream(stream);
                stream = tls;
                await SharedHandshakes.RunAsync(
                    socket.RemoteEndPoint!,
                    () => tls.AuthenticateAsClientAsync(CreateTlsOptions(target), cancellationToken),
                    () => driver.Run(_ => setup.NoteQueueAdvanced()),
                    driver.Time,
                    cancellationToken).ConfigureAwait(false);
            }

            if (isDirect && provesOwner)
            {
                await OwnerProof.SendAsync(stream, socket, cancellationToken).ConfigureAwait(false);
            }

            if (isDirect && driver.Run(policy => policy.Links.FindIdToConfirm(target)) is { } id)
            {
                await RequireClusterAsync(stream, target, id, cancellationToken).ConfigureAwait(false);
            }
        }
        catch
        {
            driver.Run(_ => setup.End(isOpen: false));
            stream?.Dispose();
            throw;
        }

        driver.Run(_ => setup.End(isOpen: true));
        return stream;
    }

    /// <summary>The system's resolver cannot be canceled on every platform, and it rejects the address 0.0.0.0.</summary>
    private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        IPAddress.TryParse(host, out IPAddress? literal)
            ? [literal]
            : await options.Resolve(host, cancellationToken).WaitAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Tries the addresses in turn. The last one gets all the remaining time.</summary>
    private async Task<Socket> OpenFirstAsync(IPAddress[] addresses, int port, CancellationToken cancellationToken)
    {
        addresses = Array.FindAll(addresses, each => Socket.OSSupportsIPv6 || each.AddressFamily == AddressFamily.InterNetwork);
        for (; addresses.Length > 1; addresses = addresses[1..])
        {
            using var timeout = new CancellationTokenSource(AddressTimeout, driver.Time);
            using CancellationTokenRegistration canceled = cancellationToken.Register(timeout.Cancel);
            try
            {
                return await OpenSocketAsync(addresses[0], port, timeout.Token).ConfigureAwait(false);
            }
            catch (Exception error) when (error is SocketException or OperationCanceledException)
            {
                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        return addresses is [var last]
            ? await OpenSocketAsync(last, port, cancellationToken).ConfigureAwait(false)
            : throw new SocketException((int)SocketError.HostNotFound);
    }

    private static async Task<Socket> OpenSocketAsync(IPAddress address, int port, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            SynRetries.DisableForLoopback(socket, address);
            await socket.ConnectAsync(address, port, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>After a host has moved, the connections to its old address are silent although it passes its health check.</summary>
    private void CloseMoved(DnsEndPoint host, IPAddress[] addresses)
    {
        foreach ((Socket socket, (DnsEndPoint name, IPAddress address)) in _sockets)
        {
            if (socket.SafeHandle.IsClosed || (name.Equals(host) && !addresses.Any(current => current.MapToIPv6().Equals(address))))
            {
                _sockets.TryRemove(socket, out _);
                socket.Dispose();
            }
        }
    }

    private SslClientAuthenticationOptions CreateTlsOptions(Uri target) => new()
    {
        TargetHost = target.IdnHost,
        CertificateChainPolicy = options.Tls?.CertificateChainPolicy,
        EnabledSslProtocols = options.Tls?.EnabledSslProtocols ?? default,
        RemoteCertificateValidationCallback = options.Tls?.RemoteCertificateValidationCallback,
    };

    private async Task RequireClusterAsync(Stream stream, Uri target, string id, CancellationToken cancellationToken)
    {
        string response = await HeadRequest.SendAsync(stream, RouteHeaders.ClusterId, id, cancellationToken).ConfigureAwait(false);
        if (!response.Contains($"\r\n{RouteHeaders.ClusterId}: {id}\r\n", StringComparison.OrdinalIgnoreCase))
        {
            // The node may also be a member that has lost its data, so the call retries through an entry.
            driver.Run(policy => policy.Links.NoteFailure(new Uri(target, "/"), isOtherCluster: true));
            throw new WiberApiException(
                WiberErrorCodes.Unreachable, null, $"{target.Authority} did not confirm that it belongs to cluster {id}");
        }
    }
}

using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Wiber.Protocol.Security;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Peers;

/// <summary>
/// Opens every connection from this node to another one: streams, peer requests and forwarded client requests. It tracks their
/// sockets, so that all connections to a silent node can be closed together, whether they are pooled, in use or still connecting.
/// </summary>
/// <param name="tls">The node's certificates; null for plaintext.</param>
internal sealed class PeerConnector(NodeTls? tls)
{
    /// <summary>The limit for name resolution, the TCP connection and the TLS handshake together.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The limit for the TCP connection to one address. It is short, because the name may point elsewhere by now.</summary>
    private static readonly TimeSpan AddressTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Socket, string> _authorities = new();
    private readonly Dictionary<string, Task<IPAddress[]>> _lookups = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lock _sync = new();
    private long _lookupTicks;

    /// <summary>The injected faults, which may slow the connections down.</summary>
    public PeerIsolation Isolation { get; init; } = new();

    /// <summary>The duration of the last successful name lookup. A request with a short timeout adds it to that timeout.</summary>
    public TimeSpan LookupTime => TimeSpan.FromTicks(Volatile.Read(ref _lookupTicks));

    /// <summary>Creates a connection pool that connects through this instance.</summary>
    /// <param name="idleTimeout">How long the pool keeps an unused connection.</param>
    /// <param name="provesOwner">Whether local connections begin with an <see cref="OwnerProof"/>.</param>
    public SocketsHttpHandler CreateHandler(TimeSpan idleTimeout, bool provesOwner = false) => new()
    {
        ConnectTimeout = ConnectTimeout,
        PooledConnectionIdleTimeout = idleTimeout,
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ConnectCallback = (context, token) => ConnectAsync(context, provesOwner, token),
    };

    /// <summary>Closes all connections to a host and port. Requests in flight on them fail.</summary>
    public void Abort(Uri address)
    {
        foreach ((Socket socket, string authority) in _authorities)
        {
            if (authority == address.Authority)
            {
                Close(socket);
            }
        }
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, bool provesOwner, CancellationToken cancellationToken)
    {
        DnsEndPoint target = context.DnsEndPoint;
        IPAddress[] addresses = IPAddress.TryParse(target.Host, out IPAddress? literal)
            ? [literal]
            : await ResolveAsync(target.Host).WaitAsync(cancellationToken);
        SocketError error = SocketError.HostNotFound;
        foreach (IPAddress address in addresses.Where(each => Socket.OSSupportsIPv6 || each.AddressFamily == AddressFamily.InterNetwork))
        {
            var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            _authorities[socket] = context.InitialRequestMessage.RequestUri!.Authority;
            Stream? stream = null;
            try
            {
                SynRetries.DisableForLoopback(socket, address);
                error = await TryConnectAsync(socket, new IPEndPoint(address, target.Port), cancellationToken);
                if (error == SocketError.Success)
                {
                    stream = new ThrottledStream(new PeerSocketStream(socket, () => Close(socket)), Isolation);

                    // The pool would keep its TLS options for life, and with them a certificate that has been replaced.
                    Stream connection = tls is null ? stream : await tls.AuthenticateAsync(stream, target.Host, cancellationToken);
                    return provesOwner ? await ProveOwnerAsync(connection, socket, cancellationToken) : connection;
                }
            }
            finally
            {
                if (stream is null)
                {
                    Close(socket);
                }
            }
        }

        throw new SocketException((int)error);
    }

    private static async Task<Stream> ProveOwnerAsync(Stream connection, Socket socket, CancellationToken cancellationToken)
    {
        try
        {
            await OwnerProof.SendAsync(connection, socket, cancellationToken);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <summary>Returns the error instead of throwing it, for the reason that <see cref="PeerSocketStream"/> gives.</summary>
    private static async Task<SocketError> TryConnectAsync(Socket socket, IPEndPoint target, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var connected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var connecting = new SocketAsyncEventArgs { RemoteEndPoint = target };
        connecting.Completed += (_, _) => connected.SetResult();
        if (socket.ConnectAsync(connecting))
        {
            timeout.CancelAfter(AddressTimeout);
            using CancellationTokenRegistration cancelled = timeout.Token.Register(socket.Dispose);
            await connected.Task;
        }

        cancellationToken.ThrowIfCancellationRequested();
        return timeout.IsCancellationRequested ? SocketError.TimedOut : connecting.SocketError;
    }

    /// <summary>
    /// Nothing is cached, so a reconnect finds a host that has moved. Callers share a lookup that is in flight, so a retry gets the
    /// result even if the lookup outlasts a timeout. The lookup blocks, and must not take a thread of the pool from the node.
    /// </summary>
    private Task<IPAddress[]> ResolveAsync(string host)
    {
        lock (_sync)
        {
            if (!_lookups.TryGetValue(host, out Task<IPAddress[]>? lookup))
            {
                lookup = Task.Factory.StartNew(
                    () => Resolve(host),
                    CancellationToken.None,
                    TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                    TaskScheduler.Default);
                _lookups.Add(host, lookup);
            }

            return lookup;
        }
    }

    private IPAddress[] Resolve(string host)
    {
        try
        {
            long start = Stopwatch.GetTimestamp();
            IPAddress[] addresses = Dns.GetHostAddresses(host);
            Volatile.Write(ref _lookupTicks, Stopwatch.GetElapsedTime(start).Ticks);
            return addresses;
        }
        finally
        {
            lock (_sync)
            {
                _lookups.Remove(host);
            }
        }
    }

    private void Close(Socket socket)
    {
        _authorities.TryRemove(socket, out _);
        socket.Dispose();
    }
}

using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Transport;

/// <summary>Holds the connections to all nodes, and sends a request to one of them.</summary>
internal sealed partial class NodeExchange : IDisposable
{
    private readonly HttpMessageInvoker _invoker;

    /// <summary>Null where the connections are another one's: those of a further token would outlive it.</summary>
    private readonly PublishConnections? _publishing;

    private readonly ClientToken _token;

    /// <summary>Whose connections these are, if they are not its own.</summary>
    private readonly NodeExchange? _owner;

    private volatile bool _isDisposed;

    /// <summary>Makes connections of its own.</summary>
    /// <param name="connectTimeout">Raises <see cref="Timing.SetupTimeMax"/> if it is longer.</param>
    /// <param name="tls">Whom to trust where TLS is spoken; null for whom the system trusts.</param>
    /// <param name="token">The API token; null for none.</param>
    /// <param name="guard">Opens the connections; null if any node will do that answers.</param>
    /// <param name="routes">Determines how each node is reached.</param>
    /// <param name="proxy">The forward proxy, or null.</param>
    /// <param name="time">The clock; null for the system's.</param>
    public NodeExchange(
        TimeSpan connectTimeout,
        SslClientAuthenticationOptions? tls = null,
        ClientToken? token = null,
        ClusterGuard? guard = null,
        ClusterRoutes? routes = null,
        IWebProxy? proxy = null,
        TimeProvider? time = null)
        : this(new HttpMessageInvoker(CreateHandler(connectTimeout, tls, guard, routes, proxy)), token, owner: null, routes, time) =>
        _publishing = new PublishConnections(tls, _token, guard, Health, routes, Verifier, proxy);

    /// <summary>Sends through a given handler, which is disposed of with this.</summary>
    public NodeExchange(HttpMessageHandler handler, string? token = null, TimeProvider? time = null)
        : this(new HttpMessageInvoker(handler), new ClientToken(token), owner: null, routes: null, time)
    {
    }

    private NodeExchange(HttpMessageInvoker invoker, ClientToken? token, NodeExchange? owner, ClusterRoutes? routes, TimeProvider? time = null)
    {
        _invoker = invoker;
        _owner = owner;
        Health = owner?.Health ?? new NodeHealth(time ?? TimeProvider.System);
        _token = token ?? new ClientToken(null);
        _lastMembersRefresh = Time.NowMs();
        Routes = routes;
        if (routes is not null)
        {
            routes.HasTokens |= HasToken;
            Verifier = owner?.Verifier ?? new AddressVerifier(routes, Time, (request, address) =>
                SendAsync(request with { IsVerification = true }, address, new Route(address, null, null), CancellationToken.None));
        }
    }

    /// <summary>What the requests over these connections showed about the nodes.</summary>
    public NodeHealth Health { get; }

    public TimeProvider Time => Health.Time;

    /// <summary>For whom the nodes speak, if not for themselves; errors then name that.</summary>
    public string? Speaker { get; init; }

    /// <summary>The same connections with another token; they are closed with this one.</summary>
    public NodeExchange WithToken(string? token) => new(_invoker, new ClientToken(token), _owner ?? this, Routes) { Speaker = Speaker };

    /// <summary>Whether requests carry a token.</summary>
    public bool HasToken => !string.IsNullOrEmpty(_token.Value);

    /// <summary>The connection to a node on which single messages are published; nothing if there is none yet.</summary>
    public PublishConnection? FindPublishConnection(Uri node)
    {
        ThrowIfDisposed();
        PublishConnection? connection = _publishing?.Find(node);
        if (connection is not null)
        {
            RefreshMembers(node);
        }

        return connection;
    }

    private async Task<Attempt> SendAsync(ApiRequest request, Uri node, Route route, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        long start = Time.NowMs();

        // A member whose own address fails verification may be healthy behind an entry.
        NodeHealth health = request.IsVerification ? new NodeHealth(Time) : Health;
        NodeContact contact = health[node];
        using HttpRequestMessage message = request.ToHttp(route.Address);
        route.AddHeaders((name, value) => message.Headers.TryAddWithoutValidation(name, value));
        using var timer = new AttemptTimer(message, request, health, node, route.Address, cancellationToken);
        message.Headers.Authorization = request.IsVerification ? null : _token.Header;
        try
        {
            HttpResponseMessage response = await _invoker.SendAsync(message, timer.Token).ConfigureAwait(false);
            Routes?.NoteResponse(route.Address, response.Headers);
            if ((FindForwardingError(request, route, response) ?? FindOtherCluster(request, route, response)) is { } undelivered)
            {
                response.Dispose();
                contact.NoteFailure();
                Routes?.NoteFailure(route.Address);
                return new Attempt(AttemptOutcome.NotDone) { Error = undelivered, Headers = response.Headers };
            }

            if (response.StatusCode is HttpStatusCode.MisdirectedRequest or HttpStatusCode.BadGateway)
            {
                // The response comes from another cluster, or from a proxy that has no node.
                contact.NoteFailure();
                Routes?.NoteFailure(route.Address);
            }
            else
            {
                timer.NoteResponse(response);
            }

            if (request.LeavesBody && response.IsSuccessStatusCode)
            {
                return new Attempt(AttemptOutcome.Answered) { Response = response, Headers = response.Headers };
            }

            using (response)
            {
                byte[] body = await NodeResponse.ReadBodyAsync(response, timer.Token).ConfigureAwait(false);
                return NodeResponse.Judge(response, body, node, Speaker) with
                {
                    Headers = response.Headers,
                };
            }
        }
        catch (OperationCanceledException error)
        {
            if (!cancellationToken.IsCancellationRequested)
            {
                contact.NoteSilence(start);
            }

            if (contact.IsSilent)
            {
                Routes?.NoteFailure(route.Address);
            }

            return Failed(message, new WiberApiException(
                WiberErrorCodes.Unreachable, null, $"{(route.IsIndirect ? $"{route.Node} behind " : "")}{route.Address.Authority} did not respond in time", error));
        }
        catch (Exception error) when (error is not WiberApiException)
        {
            if (error.GetBaseException() is SocketException
                { SocketErrorCode: SocketError.HostUnreachable or SocketError.NetworkUnreachable or SocketError.TimedOut })
            {
                contact.NoteSilence(start);
            }
            else
            {
                contact.NoteFailure();
            }

            // A refused connection proves that a node is down, unless it was the entry's.
            Routes?.NoteFailure(route.Address);
            WiberApiException failure = NodeResponse.Unreachable(route.Address, error);
            bool isClosed = error.GetBaseException() is IOException
                or SocketException { SocketErrorCode: SocketError.ConnectionRefused or SocketError.ConnectionReset };
            return Failed(message, route.IsIndirect ? new WiberApiException(failure.Code, null, failure.Detail) { IsEntryClosed = isClosed } : failure);
        }
    }

    public void Dispose()
    {
        if (_owner is null)
        {
            _isDisposed = true;
            _publishing?.Dispose();
            _invoker.Dispose();
        }
    }

    /// <summary>A connection that was closed is a failed try; that all of them are, is the caller's doing.</summary>
    private void ThrowIfDisposed() => ObjectDisposedException.ThrowIf((_owner ?? this)._isDisposed, typeof(WiberClient));

    private static SocketsHttpHandler CreateHandler(
        TimeSpan connectTimeout, SslClientAuthenticationOptions? tls, ClusterGuard? guard, ClusterRoutes? routes, IWebProxy? proxy)
    {
        var handler = new SocketsHttpHandler
        {
            // Redirects are followed by the failover, which remembers the leader.
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = proxy is not null,
            Proxy = proxy,
            ConnectTimeout = connectTimeout > TimeSpan.Zero && connectTimeout < Timing.SetupTimeMax ? Timing.SetupTimeMax : connectTimeout,
            PooledConnectionIdleTimeout = Timing.ConnectionIdleMax,
            PooledConnectionLifetime = Timing.ConnectionLifetime,
            ConnectCallback = guard is null ? ConnectAsync : guard.ConnectAsync,
            PlaintextStreamFilter = async (context, token) =>
            {
                Stream stream = await ConnectionCheck.RunAsync(routes, context, token).ConfigureAwait(false);
                AttemptTimer.EndConnect(context);
                return stream;
            },
        };
        if (tls is not null)
        {
            handler.SslOptions = tls;
        }

        return handler;
    }

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        new MeteredStream(await AttemptTimer.ConnectAsync(context, cancellationToken).ConfigureAwait(false));

    private static Attempt Failed(HttpRequestMessage message, WiberApiException error)
    {
        bool maybeDone = message.Content is RequestBody { WasStarted: true };
        return new Attempt(maybeDone ? AttemptOutcome.Unknown : AttemptOutcome.NotDone) { Error = error };
    }
}

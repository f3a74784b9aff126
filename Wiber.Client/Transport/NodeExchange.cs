using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Authentication;
using System.Text.Json;
using Wiber.Client.Api;

namespace Wiber.Client.Transport;

/// <summary>Sends a request to one node and judges the answer. Holds the connections to all nodes.</summary>
internal sealed partial class NodeExchange : IDisposable
{
    /// <summary>How long a connection may take to open at most: a resolver waits 5 s before it asks its second name server.</summary>
    public static readonly TimeSpan SetupTimeMax = TimeSpan.FromSeconds(10);

    /// <summary>The largest answer that is read.</summary>
    private const int AnswerBytesMax = 64 << 20;

    private readonly HttpMessageInvoker _invoker;

    /// <summary>Null where the connections are another one's: those of a further token would outlive it.</summary>
    private readonly PublishConnections? _publishing;

    private readonly AuthenticationHeaderValue? _authorization;

    /// <summary>Whose connections these are, if they are not its own.</summary>
    private readonly NodeExchange? _owner;

    private volatile bool _isDisposed;

    /// <summary>Makes connections of its own.</summary>
    /// <param name="connectTimeout">Raises <see cref="SetupTimeMax"/> if it is longer.</param>
    /// <param name="tls">Whom to trust where TLS is spoken; null for whom the system trusts.</param>
    /// <param name="token">The API token; null or empty for none.</param>
    /// <param name="guard">Opens the connections; null if any node will do that answers.</param>
    /// <param name="routes">Determines how each node is reached.</param>
    /// <param name="proxy">The forward proxy, or null.</param>
    public NodeExchange(
        TimeSpan connectTimeout,
        SslClientAuthenticationOptions? tls = null,
        string? token = null,
        ClusterGuard? guard = null,
        ClusterRoutes? routes = null,
        IWebProxy? proxy = null)
        : this(new HttpMessageInvoker(CreateHandler(connectTimeout, tls, guard, routes, proxy)), token, owner: null, routes) =>
        _publishing = new PublishConnections(tls, _authorization, guard, Health, routes, Verifier, proxy);

    /// <summary>Sends through a given handler, which is disposed of with this.</summary>
    public NodeExchange(HttpMessageHandler handler, string? token = null)
        : this(new HttpMessageInvoker(handler), token, owner: null, routes: null)
    {
    }

    private NodeExchange(HttpMessageInvoker invoker, string? token, NodeExchange? owner, ClusterRoutes? routes)
    {
        _invoker = invoker;
        _owner = owner;
        Health = owner?.Health ?? new NodeHealth();
        _authorization = string.IsNullOrEmpty(token) ? null : new AuthenticationHeaderValue("Bearer", token);
        Routes = routes;
        if (routes is not null)
        {
            routes.HasTokens |= HasToken;
            Verifier = owner?.Verifier ?? new AddressVerifier(routes, (request, address) =>
                SendAsync(request with { IsVerification = true }, address, new Route(address, null, null), CancellationToken.None));
        }
    }

    /// <summary>What the requests over these connections showed about the nodes.</summary>
    public NodeHealth Health { get; }

    /// <summary>For whom the nodes speak, if not for themselves; errors then name that.</summary>
    public string? Speaker { get; init; }

    /// <summary>The same connections with another token; they are closed with this one.</summary>
    public NodeExchange WithToken(string? token) => new(_invoker, token, _owner ?? this, Routes) { Speaker = Speaker };

    /// <summary>Opens a WebSocket to one node.</summary>
    public async Task<WebSocket> ConnectAsync(Uri node, string pathAndQuery, CancellationToken cancellationToken)
    {
        ThrowIfDisposed();
        await LearnAboutAsync(node, cancellationToken).ConfigureAwait(false);
        Route route = Routes?.Resolve(node) ?? new Route(node, null, null);
        Uri target = new UriBuilder(NodeAddress.Append(route.Address, pathAndQuery))
        {
            Scheme = route.Address.Scheme == Uri.UriSchemeHttps ? Uri.UriSchemeWss : Uri.UriSchemeWs,
        }.Uri;
        var socket = new ClientWebSocket();
        route.AddHeaders(socket.Options.SetRequestHeader);
        socket.Options.CollectHttpResponseDetails = true;
        if (_authorization is not null)
        {
            socket.Options.SetRequestHeader("Authorization", _authorization.ToString());
        }

        try
        {
            await socket.ConnectAsync(target, _invoker, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch (Exception error) when (TransportError.IsFailedTry(error, cancellationToken))
        {
            int status = (int)socket.HttpStatusCode;
            string? otherId = status == (int)HttpStatusCode.MisdirectedRequest
                ? socket.HttpResponseHeaders?.GetValueOrDefault(RouteHeaders.ClusterId)?.First()
                : null;
            socket.Dispose();
            if (Verifier is not null && otherId != route.ClusterId
                && await Verifier.TryReplaceAsync(route, otherId, cancellationToken).ConfigureAwait(false))
            {
                return await ConnectAsync(node, pathAndQuery, cancellationToken).ConfigureAwait(false);
            }

            throw status == 0
                ? Unreachable(target, error)
                : new WiberApiException(
                    otherId is null ? CodeOf(status) : WiberErrorCodes.OtherCluster, status,
                        $"{target.Authority} rejected the WebSocket request with HTTP status {status}", error);
        }
        catch (OperationCanceledException)
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Whether requests carry a token.</summary>
    public bool HasToken => _authorization is not null;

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
        long start = Environment.TickCount64;

        // A member whose own address fails verification may be healthy behind an entry.
        NodeHealth health = request.IsVerification ? new NodeHealth() : Health;
        NodeContact contact = health[node];
        using HttpRequestMessage message = request.ToHttp(route.Address);
        route.AddHeaders((name, value) => message.Headers.TryAddWithoutValidation(name, value));
        using var timer = new AttemptTimer(message, request, health, node, route.Address, cancellationToken);
        message.Headers.Authorization = request.IsVerification ? null : _authorization;
        try
        {
            HttpResponseMessage response = await _invoker.SendAsync(message, timer.Token).ConfigureAwait(false);
            Routes?.NoteResponse(route.Address, response.Headers);
            if (FindForwardingError(request, route, response) is { } undelivered)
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
                byte[] body = await ReadBodyAsync(response, timer.Token).ConfigureAwait(false);
                return Judge(response, body, node, Speaker) with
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
            WiberApiException failure = Unreachable(route.Address, error);
            return Failed(message, route.IsIndirect ? new WiberApiException(failure.Code, null, failure.Detail) : failure);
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
            ConnectTimeout = connectTimeout > TimeSpan.Zero && connectTimeout < SetupTimeMax ? SetupTimeMax : connectTimeout,
            PooledConnectionIdleTimeout = TimeSpan.FromMinutes(1),
            PooledConnectionLifetime = TimeSpan.FromMinutes(5),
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

    /// <summary>
    /// What kept a request from its node, as the innermost error says it; the outermost often says that there was an error.
    /// </summary>
    private static WiberApiException Unreachable(Uri node, Exception error)
    {
        Exception cause = error;
        while (cause.InnerException is { } inner && cause is not AuthenticationException)
        {
            cause = inner;
        }

        return cause is WiberApiException known ? known
            : cause is AuthenticationException ? new WiberApiException(
                WiberErrorCodes.Untrusted, null, $"the certificate of {node.Authority} is not trusted: {cause.Message}", error)
            : new WiberApiException(
                WiberErrorCodes.Unreachable, null, $"{node.Authority} cannot be reached: {cause.Message}", error);
    }

    private static string CodeOf(int status) => (HttpStatusCode)status switch
    {
        HttpStatusCode.Unauthorized => WiberErrorCodes.Unauthorized,
        HttpStatusCode.Forbidden => WiberErrorCodes.Forbidden,
        _ => $"http_{status}",
    };

    private static async Task<byte[]> ReadBodyAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        Stream stream = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
        long announced = response.Content.Headers.ContentLength ?? 0;
        byte[] buffer = GC.AllocateUninitializedArray<byte>((int)Math.Min(announced > 0 ? announced : 4096, AnswerBytesMax + 1));
        int length = 0;
        while (true)
        {
            length += await stream.ReadAtLeastAsync(
                buffer.AsMemory(length), buffer.Length - length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
            if (length < buffer.Length || length == announced)
            {
                Array.Resize(ref buffer, length);
                return buffer;
            }

            if (length > AnswerBytesMax)
            {
                throw new WiberApiException(
                    WiberErrorCodes.InvalidAnswer, (int)response.StatusCode,
                        $"the response exceeds the limit of {AnswerBytesMax} bytes; request less data");
            }

            Array.Resize(ref buffer, Math.Min(buffer.Length * 2, AnswerBytesMax + 1));
        }
    }

    /// <summary>What an answer means.</summary>
    /// <param name="response">The answer.</param>
    /// <param name="body">Its body.</param>
    /// <param name="node">Who answered.</param>
    /// <param name="speaker">What errors call it; null for its address.</param>
    public static Attempt Judge(HttpResponseMessage response, byte[] body, Uri node, string? speaker = null)
    {
        if (response.IsSuccessStatusCode)
        {
            return new Attempt(AttemptOutcome.Answered) { Answer = body, Headers = response.Headers };
        }

        int status = (int)response.StatusCode;
        Problem problem = ReadProblem(body);
        if (LeaderOf(response, problem, node) is { } leader)
        {
            return new Attempt(AttemptOutcome.Redirected) { Leader = leader };
        }

        string detail = problem.Detail ?? problem.Title ?? $"status {status}";
        return new Attempt(OutcomeOf(response.StatusCode, problem.Code))
        {
            Error = new WiberApiException(problem.Code ?? CodeOf(status), status, $"{speaker ?? node.Authority}: {detail}"),
            RetryAfter = problem.Code is WiberErrorCodes.NoLeader or WiberErrorCodes.ArchiveUnavailable
                ? TimeSpan.Zero
                : response.Headers.RetryAfter?.Delta ?? TimeSpan.Zero,
        };
    }

    private static AttemptOutcome OutcomeOf(HttpStatusCode status, string? code) => status switch
    {
        _ when code == WiberErrorCodes.OutcomeUnknown => AttemptOutcome.Unknown,
        _ when code is WiberErrorCodes.NotLeader or WiberErrorCodes.NoLeader or WiberErrorCodes.ChangeInProgress
            or WiberErrorCodes.OtherCluster => AttemptOutcome.NotDone,
        HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests => AttemptOutcome.NotDone,
        < HttpStatusCode.InternalServerError => AttemptOutcome.Refused,
        _ when code == WiberErrorCodes.DiskFull => AttemptOutcome.Refused,
        _ => AttemptOutcome.Unknown,
    };

    private static Uri? LeaderOf(HttpResponseMessage response, Problem problem, Uri node)
    {
        bool isRedirect = response.StatusCode is HttpStatusCode.TemporaryRedirect or HttpStatusCode.PermanentRedirect;
        if (!isRedirect && problem.Code != WiberErrorCodes.NotLeader)
        {
            return null;
        }

        Uri? target = problem.LeaderUrl ?? response.Headers.Location;
        return target is not null && Uri.TryCreate(node, target, out Uri? absolute)
            && (absolute.Scheme == Uri.UriSchemeHttps
                // What went encrypted so far, the token too, does not go on in the clear because somebody says so.
                || (absolute.Scheme == Uri.UriSchemeHttp && node.Scheme == Uri.UriSchemeHttp))
                ? new Uri(absolute.GetLeftPart(UriPartial.Authority))
                : null;
    }

    private static Problem ReadProblem(byte[] body)
    {
        try
        {
            return JsonSerializer.Deserialize(body, WiberJsonContext.Default.Problem) ?? new Problem();
        }
        catch (JsonException)
        {
            // Not from a node but from something in between; its status says enough.
            return new Problem();
        }
    }
}

/// <summary>A call of the node API: what is sent, to whichever node, in every attempt alike.</summary>
internal sealed record ApiRequest
{
    /// <summary>Tells nodes that a redirect may be answered: this client takes its token along.</summary>
    private static readonly ProductInfoHeaderValue Name =
        new("Wiber.Client", typeof(ApiRequest).Assembly.GetName().Version?.ToString(3));

    public required HttpMethod Method { get; init; }

    public required string PathAndQuery { get; init; }

    /// <summary>The timeout of the whole call; see <see cref="CallTimer"/>.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>How long an attempt may make no progress before the next node is tried.</summary>
    public required TimeSpan AttemptTimeout { get; init; }

    /// <summary>The timer that an attempt reports its progress to; null for a request without retries.</summary>
    public CallTimer? Call { get; init; }

    public ReadOnlyMemory<byte> Body { get; init; }

    public string? ContentType { get; init; }

    /// <summary>
    /// Creates the body for a node that does not support <see cref="ContentType"/>; null if there is no other form.
    /// </summary>
    public Func<PublishBody>? Fallback { get; init; }

    /// <summary>What came of it already at a node, without a request of its own; null if nothing was tried.</summary>
    public (Uri Node, Attempt Attempt)? First { get; init; }

    /// <summary>Identity of a publish: its producer and that producer's number of it.</summary>
    public PublishIdentity? Identity { get; init; }

    /// <summary>True if an earlier call sent this and does not know what became of it.</summary>
    public bool IsResend { get; init; }

    /// <summary>Further headers, of a request that is passed on for somebody else.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>How long a node without a leader may wait for one; nothing for not at all.</summary>
    public TimeSpan LeaderWait { get; init; }

    /// <summary>How long the node may hold a long poll; zero for other requests.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>True if a follower is to forward the request, because this client cannot reach the leader.</summary>
    public bool IsToForward { get; init; }

    /// <summary>True for a request of <see cref="AddressVerifier"/>, which carries no token.</summary>
    public bool IsVerification { get; init; }

    /// <summary>True if an answer is handed over with its body unread, and not read to its end first.</summary>
    public bool LeavesBody { get; init; }

    /// <summary>False for a write that could be done twice if it were sent again after an attempt without an answer.</summary>
    public bool IsRepeatable { get; init; } = true;

    /// <summary>
    /// The refusal that says that there is nothing left to do. After an attempt that had no answer it says that that one did it.
    /// </summary>
    public string? DoneCode { get; init; }

    /// <summary>
    /// Lets only so many requests of a kind go out at once, each of which needs a connection; null for one that may wait long for
    /// its answer and keep others from theirs.
    /// </summary>
    public SemaphoreSlim? Limit { get; init; }

    /// <summary>True if an attempt without an answer may have changed something.</summary>
    public bool IsWrite => Method != HttpMethod.Get && Method != HttpMethod.Head;

    public HttpRequestMessage ToHttp(Uri node)
    {
        var message = new HttpRequestMessage(Method, NodeAddress.Append(node, PathAndQuery));
        message.Headers.UserAgent.Add(Name);
        if (IsWrite || ContentType is not null)
        {
            // Also where there is nothing in it: a request without content is sent again, and nobody told, when a kept
            // connection breaks.
            message.Content = new RequestBody(Body, ContentType);
        }

        if (Identity is { } identity)
        {
            message.Headers.Add(WiberHeaders.Producer, identity.Producer.ToString(CultureInfo.InvariantCulture));
            message.Headers.Add(WiberHeaders.Sequence, identity.Sequence.ToString(CultureInfo.InvariantCulture));
        }

        if (IsToForward)
        {
            message.Headers.Add(WiberHeaders.Forward, "true");
        }

        if (LeaderWait > TimeSpan.Zero || Wait > TimeSpan.Zero)
        {
            message.Headers.Add(
                WiberHeaders.LeaderWait, ((int)LeaderWait.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
        }

        foreach ((string name, string value) in Headers ?? new Dictionary<string, string>())
        {
            // Each header has its one place, and is not taken at the other.
            _ = message.Headers.TryAddWithoutValidation(name, value)
                || message.Content?.Headers.TryAddWithoutValidation(name, value) == true;
        }

        return message;
    }
}

/// <summary>
/// A request's body that knows whether any of it was sent. While it was not, the node cannot have acted on the request, however
/// the attempt ended.
/// </summary>
internal sealed class RequestBody : HttpContent
{
    private readonly ReadOnlyMemory<byte> _bytes;
    private volatile bool _wasStarted;

    public RequestBody(ReadOnlyMemory<byte> bytes, string? contentType)
    {
        _bytes = bytes;
        Headers.ContentType = contentType is null ? null : new MediaTypeHeaderValue(contentType);
    }

    public bool WasStarted => _wasStarted;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        _wasStarted = true;
        await stream.WriteAsync(_bytes, cancellationToken).ConfigureAwait(false);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = _bytes.Length;
        return true;
    }
}

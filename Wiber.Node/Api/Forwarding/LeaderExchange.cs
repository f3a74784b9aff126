using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Forwarding;

/// <summary>Takes a client's request to another node, once, and its answer back, both as they come.</summary>
internal sealed class LeaderExchange : IDisposable
{
    private const int ChunkBytes = 16 * 1024;

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long a health check may take. On a slow link, it shares the queue with replication.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A former leader that is still reachable responds within this time. A silent one must not hold the client.</summary>
    private static readonly TimeSpan ReplacedTime = TimeSpan.FromSeconds(1);

    /// <summary>Headers of a connection, and not of the request or answer (RFC 9110 §7.6.1), and those that are written anew.</summary>
    private static readonly HashSet<string> NotPassed = new(StringComparer.OrdinalIgnoreCase)
    {
        "Connection", "Content-Length", "Date", "Expect", "Host", "Keep-Alive", "Proxy-Connection", "TE", "Trailer",
        "Transfer-Encoding", "Upgrade", RouteHeaders.ClusterId, RouteHeaders.Members,
    };

    private static readonly string[] TraceHeaders = ["traceparent", "tracestate"];

    private readonly string _self;
    private readonly HttpMessageInvoker _http;

    /// <param name="self">This node.</param>
    /// <param name="connector">Opens the connections, and closes those to a node that has gone silent.</param>
    /// <param name="clusterId">Returns this node's cluster, or null while it is unknown.</param>
    /// <param name="checkTimeout">Replaces <see cref="CheckTimeout"/>.</param>
    /// <param name="provesOwner">Whether local connections begin with the owner's proof. A forwarded body cannot be resent after a rejection.</param>
    public LeaderExchange(string self, PeerConnector connector, Func<string?> clusterId, TimeSpan? checkTimeout = null, bool provesOwner = false)
    {
        _self = self;
        SocketsHttpHandler handler = connector.CreateHandler(IdleTimeout, provesOwner);
        handler.PlaintextStreamFilter = (context, token) => ClusterHandshake.RunAsync(context.PlaintextStream, clusterId(), token);
        _http = new HttpMessageInvoker(handler);
        Checks = new NodeChecks(self, _http, checkTimeout ?? CheckTimeout);
    }

    public NodeChecks Checks { get; }

    /// <summary>Asks a node and passes its answer on.</summary>
    /// <param name="context">The client's request.</param>
    /// <param name="target">The node to ask.</param>
    /// <param name="replaced">Canceled when this node no longer regards it as the leader.</param>
    /// <returns>False if it did nothing because it does not lead, and another one can be asked.</returns>
    /// <exception cref="ProblemException">It did nothing and nobody else can be asked, or it is not known what it did.</exception>
    public async Task<bool> TryAskAsync(HttpContext context, ForwardTarget target, CancellationToken replaced = default)
    {
        HttpRequest request = context.Request;
        await using var watch = new ForwardWatch(Checks, target.Address, context.RequestAborted);
        using ForwardedBody? body = IsGetOrHead(request) ? null : new ForwardedBody(request, watch);
        try
        {
            using HttpRequestMessage message = Describe(request, target, body);
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(watch.Token);
            using CancellationTokenRegistration shortening = replaced.Register(() => waiting.CancelAfter(ReplacedTime));
            using HttpResponseMessage answer = await _http.SendAsync(message, waiting.Token);
            if (answer.StatusCode == HttpStatusCode.TemporaryRedirect && !target.IsNamed)
            {
                return body is { IsKept: false } ? throw new ProblemException(LeaderChanged) : false;
            }

            if (answer.StatusCode == HttpStatusCode.MisdirectedRequest && answer.Headers.Contains(RouteHeaders.ClusterId))
            {
                throw new ProblemException(OtherCluster(target));
            }

            await (answer.StatusCode == HttpStatusCode.SwitchingProtocols
                ? TunnelAsync(answer, context, target, watch)
                : PassOnAsync(answer, context.Response, target, watch));
            return true;
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or OperationCanceledException)
        {
            context.RequestAborted.ThrowIfCancellationRequested();
            if (context.Response.HasStarted)
            {
                // Too late for a status: an aborted answer is the only honest one.
                context.Abort();
                return true;
            }

            throw body?.Failure ?? new ProblemException(
                exception.GetBaseException() is OtherClusterException ? OtherCluster(target)
                : body is { MayBeWhole: true } && !IsRead(request) ? OutcomeUnknown(target)
                : NotReached(target.Address));
        }
    }

    /// <summary>Posts JSON on behalf of a client of another protocol, and returns the response body.</summary>
    /// <exception cref="ProblemException">The target rejected the request, or did not respond.</exception>
    public async Task<byte[]> PostAsync(
        ForwardTarget target, string pathAndQuery, ReadOnlyMemory<byte> json, string? token, CancellationToken replaced, CancellationToken aborted)
    {
        await using var watch = new ForwardWatch(Checks, target.Address, aborted);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(watch.Token);
        using CancellationTokenRegistration shortening = replaced.Register(() => waiting.CancelAfter(ReplacedTime));
        var content = new TrackedContent(json, JsonAnswer.ContentType);
        using var request = new HttpRequestMessage(HttpMethod.Post, JsonText.BaseAddress(target.Address) + pathAndQuery)
        {
            Content = content,
            Headers = { Authorization = token is null ? null : new("Bearer", token) },
        };
        request.Headers.TryAddWithoutValidation(RouteHeaders.ClusterId, target.ClusterId is { } id ? [id] : []);
        request.Headers.Add(RouteHeaders.ForwardedBy, _self);
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request, waiting.Token);
            byte[] body = await response.Content.ReadAsByteArrayAsync(waiting.Token);
            if (response.IsSuccessStatusCode)
            {
                return body;
            }

            var problem = JsonSerializer.Deserialize(body, WiberJsonContext.Default.ProblemDocument);
            throw new ProblemException(problem is { Code: { } code, Detail: { } detail } ? new((int)response.StatusCode, code, detail) : OutcomeUnknown(target));
        }
        catch (Exception exception) when (exception is HttpRequestException or IOException or OperationCanceledException or JsonException)
        {
            aborted.ThrowIfCancellationRequested();
            throw new ProblemException(content.WasStarted ? OutcomeUnknown(target) : NotReached(target.Address));
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Whether a request changes nothing, whoever gets it.</summary>
    public static bool IsRead(HttpRequest request) => IsGetOrHead(request) || request.Path == WaitRequest.Path;

    /// <summary>Leadership moved, and what was read of the request's body is gone.</summary>
    public static Problem LeaderChanged =>
        Problem.NoLeader() with { Detail = "the leader changed, so the request was not applied; retry it" };

    private static bool IsGetOrHead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    private static Problem NotReached(Uri leader) => Problem.NoLeader() with
    {
        Detail =
            $"this node cannot reach the leader at {leader.Authority}, so the request was not applied; retry shortly, or use another node",
    };

    private static Problem OtherCluster(ForwardTarget target) => Problem.NoLeader() with
    {
        Detail = $"{target.Id}'s address {target.Address.Authority} leads to another cluster, so the request was not applied",
    };

    private static Problem OutcomeUnknown(ForwardTarget target) => new(
        StatusCodes.Status504GatewayTimeout,
        WiberErrorCodes.OutcomeUnknown,
        $"the request was forwarded to {target.Id} at {target.Address.Authority}, which did not respond, so it may or may not have been applied. "
        + "You can safely retry messages that have ids, or a producer id and sequence number: they are deduplicated");

    private HttpRequestMessage Describe(HttpRequest request, ForwardTarget target, ForwardedBody? body)
    {
        var message = new HttpRequestMessage(
            new HttpMethod(request.Method),
            new Uri(JsonText.BaseAddress(target.Address) + request.Path.ToUriComponent() + request.QueryString.ToUriComponent()))
        {
            Content = body,
        };
        foreach ((string name, StringValues values) in request.Headers)
        {
            // A span of this node's own stands between the client's and the leader's.
            bool isPassed = !NotPassed.Contains(name) && (Activity.Current is null || !TraceHeaders.Contains(name));
            if (isPassed && !message.Headers.TryAddWithoutValidation(name, values.AsEnumerable()))
            {
                body?.Headers.TryAddWithoutValidation(name, values.AsEnumerable());
            }
        }

        if (target.IsNamed && request.HttpContext.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true })
        {
            message.Headers.Connection.Add("Upgrade");
            message.Headers.TryAddWithoutValidation("Upgrade", request.Headers.Upgrade.AsEnumerable());
        }

        if (!target.IsNamed)
        {
            message.Headers.Remove(RouteHeaders.Node);
        }

        if ((target.ClusterId ?? (string?)request.Headers[RouteHeaders.ClusterId]) is { } cluster)
        {
            message.Headers.TryAddWithoutValidation(RouteHeaders.ClusterId, cluster);
        }

        message.Headers.Add(RouteHeaders.ForwardedBy, _self);
        return message;
    }

    private async Task PassOnAsync(HttpResponseMessage answer, HttpResponse response, ForwardTarget target, ForwardWatch watch)
    {
        // The status waits for the first chunk, so that a failure until then is still reported. A stream may have none for long.
        await using Stream from = await answer.Content.ReadAsStreamAsync(watch.Token);
        byte[] chunk = new byte[ChunkBytes];
        bool mayBeStream = target.IsNamed && answer.Headers.TransferEncodingChunked == true;
        int read = mayBeStream ? 0 : await from.ReadAsync(chunk, watch.Token);
        response.StatusCode = (int)answer.StatusCode;
        response.ContentLength = answer.Content.Headers.ContentLength;
        CopyHeaders(answer, response, target);
        if (mayBeStream || read > 0)
        {
            await response.Body.WriteAsync(chunk.AsMemory(0, read), watch.Token);
            await response.Body.FlushAsync(watch.Token);
            await CopyAsync(from, response.Body, chunk, watch, watch.Token);
        }
    }

    /// <summary>Relays a WebSocket or a publish connection until either side closes it.</summary>
    private async Task TunnelAsync(HttpResponseMessage answer, HttpContext context, ForwardTarget target, ForwardWatch watch)
    {
        await using Stream member = await answer.Content.ReadAsStreamAsync(watch.Token);
        CopyHeaders(answer, context.Response, target);
        context.Response.Headers.Upgrade = answer.Headers.Upgrade.ToString();
        Stream client = await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync();
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(watch.Token);
        Task[] directions =
        [
            CopyAsync(client, member, new byte[ChunkBytes], watch, closed.Token),
            CopyAsync(member, client, new byte[ChunkBytes], watch, closed.Token),
        ];
        await Task.WhenAny(directions);
        await closed.CancelAsync();
        await Task.WhenAll(directions).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void CopyHeaders(HttpResponseMessage answer, HttpResponse response, ForwardTarget target)
    {
        foreach ((string name, IEnumerable<string> values) in answer.Headers.Concat(answer.Content.Headers))
        {
            if (!NotPassed.Contains(name))
            {
                response.Headers[name] = values.ToArray();
            }
        }

        response.Headers.TryAdd(RouteHeaders.Node, target.Id);
        response.Headers[RouteHeaders.ForwardedBy] = _self;
    }

    private static async Task CopyAsync(Stream from, Stream to, byte[] chunk, ForwardWatch watch, CancellationToken cancellationToken)
    {
        while (await from.ReadAsync(chunk, cancellationToken) is > 0 and var read)
        {
            watch.NoteProgress();
            await to.WriteAsync(chunk.AsMemory(0, read), cancellationToken);
        }
    }
}

/// <summary>The node that a request is forwarded to.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Address">Its client port.</param>
/// <param name="ClusterId">This node's cluster, which the client may not know yet; null if this node does not either.</param>
/// <param name="IsNamed">Whether the client asked for this node instead of the leader, and so gets its redirects.</param>
internal readonly record struct ForwardTarget(string Id, Uri Address, string? ClusterId = null, bool IsNamed = false);

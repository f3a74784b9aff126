using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Forwarding;

/// <summary>Takes a client's request to another node, once, and its answer back, both as they come.</summary>
internal sealed class LeaderExchange : IDisposable
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    /// <summary>A leader says itself after five seconds that it does not know the outcome; some requests change two things.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(15);

    /// <summary>A former leader that is still reachable responds within this time. A silent one must not hold the client.</summary>
    private static readonly TimeSpan ReplacedTime = TimeSpan.FromSeconds(1);

    /// <summary>Headers of a connection, and not of the request or answer (RFC 9110 §7.6.1), and those that are written anew.</summary>
    private static readonly HashSet<string> NotPassed = new(StringComparer.OrdinalIgnoreCase)
    {
        "Connection", "Content-Length", "Date", "Expect", "Host", "Keep-Alive", "Proxy-Connection", "TE", "Trailer",
        "Transfer-Encoding", "Upgrade",
    };

    private static readonly string[] TraceHeaders = ["traceparent", "tracestate"];

    private readonly string _self;
    private readonly HttpMessageInvoker _http;

    /// <param name="self">This node.</param>
    /// <param name="connector">Opens the connections, and closes those to a node that has gone silent.</param>
    public LeaderExchange(string self, PeerConnector connector)
    {
        _self = self;
        _http = new HttpMessageInvoker(connector.CreateHandler(IdleTimeout));
    }

    /// <summary>Asks a node and passes its answer on.</summary>
    /// <param name="context">The client's request.</param>
    /// <param name="leader">The node to ask.</param>
    /// <param name="replaced">Canceled when this node no longer regards it as the leader.</param>
    /// <returns>False if it did nothing because it does not lead, and another one can be asked.</returns>
    /// <exception cref="ProblemException">It did nothing and nobody else can be asked, or it is not known what it did.</exception>
    public async Task<bool> TryAskAsync(HttpContext context, Uri leader, CancellationToken replaced = default)
    {
        HttpRequest request = context.Request;
        TimeSpan answerTime = AnswerTime + TimeSpan.FromMilliseconds(WaitMs(request));
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        patience.CancelAfter(answerTime);
        using ForwardedBody? body = IsRead(request) ? null : new ForwardedBody(request, patience, answerTime);
        try
        {
            using HttpRequestMessage message = Describe(request, leader, body);
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(patience.Token);
            using CancellationTokenRegistration shortening = replaced.Register(() => waiting.CancelAfter(ReplacedTime));
            using HttpResponseMessage answer = await _http.SendAsync(message, waiting.Token);
            if (answer.StatusCode == HttpStatusCode.TemporaryRedirect)
            {
                return body is { IsKept: false } ? throw new ProblemException(LeaderChanged) : false;
            }

            await PassOnAsync(answer, context.Response, patience, answerTime);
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

            throw body?.Failure ?? new ProblemException(body is { MayBeWhole: true } ? OutcomeUnknown(leader) : NotReached(leader));
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>Whether a request changes nothing, whoever gets it.</summary>
    public static bool IsRead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    /// <summary>Leadership moved, and what was read of the request's body is gone.</summary>
    public static Problem LeaderChanged =>
        Problem.NoLeader() with { Detail = "the leader changed, so the request was not applied; retry it" };

    private static Problem NotReached(Uri leader) => Problem.NoLeader() with
    {
        Detail =
            $"this node cannot reach the leader at {leader.Authority}, so the request was not applied; retry shortly, or use another node",
    };

    private static Problem OutcomeUnknown(Uri leader) => new(
        StatusCodes.Status504GatewayTimeout,
        ProblemCode.OutcomeUnknown,
        $"the request was forwarded to the leader at {leader.Authority}, which did not respond, so it may or may not have been applied. "
        + "You can safely retry messages that have ids, or a producer id and sequence number: they are deduplicated");

    private HttpRequestMessage Describe(HttpRequest request, Uri leader, ForwardedBody? body)
    {
        var message = new HttpRequestMessage(
            new HttpMethod(request.Method),
            new Uri(leader, request.Path.ToUriComponent() + request.QueryString.ToUriComponent()))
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

        message.Headers.Add(ForwardRule.ForwardedBy, _self);
        return message;
    }

    private static async Task PassOnAsync(
        HttpResponseMessage answer, HttpResponse response, CancellationTokenSource patience, TimeSpan answerTime)
    {
        // The first piece comes before the status goes: until then the leader can break off without a false answer.
        await using Stream from = await answer.Content.ReadAsStreamAsync(patience.Token);
        byte[] block = new byte[16 * 1024];
        int read = await from.ReadAsync(block, patience.Token);
        response.StatusCode = (int)answer.StatusCode;
        response.ContentLength = answer.Content.Headers.ContentLength;
        foreach ((string name, IEnumerable<string> values) in answer.Headers.Concat(answer.Content.Headers))
        {
            if (!NotPassed.Contains(name))
            {
                response.Headers[name] = values.ToArray();
            }
        }

        while (read > 0)
        {
            // That the client takes its time does not count.
            patience.CancelAfter(Timeout.InfiniteTimeSpan);
            await response.Body.WriteAsync(block.AsMemory(0, read), patience.Token);
            patience.CancelAfter(answerTime);
            read = await from.ReadAsync(block, patience.Token);
        }
    }

    /// <summary>How long a request lets a node wait with its answer; what else it may say is for the leader to refuse.</summary>
    private static long WaitMs(HttpRequest request) =>
        uint.TryParse(request.Query["waitMs"], out uint waitMs) ? Math.Min(waitMs, ApiLimits.WaitMsMax) : 0;
}

/// <summary>
/// A client's body on its way to the leader, piece by piece as it comes. There is one for every request that changes something, if
/// only an empty one: HttpClient sends a request without content again by itself when a kept connection breaks.
/// </summary>
/// <param name="request">The client's request.</param>
/// <param name="patience">Ends the request to the leader.</param>
/// <param name="leaderTime">How long the leader may take for what was sent; that the client takes its time does not count.</param>
internal sealed class ForwardedBody(HttpRequest request, CancellationTokenSource patience, TimeSpan leaderTime) : HttpContent
{
    /// <summary>A body up to this size can be sent to another leader, if the first one did nothing.</summary>
    private const int BytesKept = 64 * 1024;

    /// <summary>Whether the leader may have all of it; as long as it does not, it can have done nothing.</summary>
    public bool MayBeWhole { get; private set; }

    /// <summary>Whether all of it can be read from the request again.</summary>
    public bool IsKept { get; private set; } = true;

    /// <summary>What was wrong with the body, and not with the leader.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Whether a request has a body that could have been read.</summary>
    public static bool IsIn(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody ?? true;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        long sent = 0;
        ReadResult read;
        do
        {
            read = await ReadAsync(cancellationToken);
            ReadOnlySequence<byte> next = IsKept ? read.Buffer.Slice(sent) : read.Buffer;
            sent += next.Length;
            IsKept = sent <= BytesKept;
            MayBeWhole = read.IsCompleted || sent == request.ContentLength;
            try
            {
                RequireSize(sent);
                foreach (ReadOnlyMemory<byte> piece in next)
                {
                    await stream.WriteAsync(piece, cancellationToken);
                }
            }
            finally
            {
                request.BodyReader.AdvanceTo(IsKept ? read.Buffer.Start : read.Buffer.End, read.Buffer.End);
            }
        }
        while (!read.IsCompleted);
    }

    protected override bool TryComputeLength(out long length)
    {
        long? known = IsIn(request) ? request.ContentLength : 0;
        length = known ?? 0;
        return known is not null;
    }

    private async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken)
    {
        patience.CancelAfter(Timeout.InfiniteTimeSpan);
        try
        {
            return await request.BodyReader.ReadAsync(cancellationToken);
        }
        catch (IOException exception)
        {
            Failure = exception;
            throw;
        }
        finally
        {
            patience.CancelAfter(leaderTime);
        }
    }

    private void RequireSize(long bytes)
    {
        if (bytes > ApiLimits.BodyBytesMax)
        {
            Failure = new ProblemException(Problem.TooLarge($"the request body exceeds the limit of {ApiLimits.BodyBytesMax} bytes"));
            throw Failure;
        }
    }
}

using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Wiber.Gateway.Hosting;
using Wiber.Protocol.Text;
using Wiber.Protocol.Transport;

namespace Wiber.Gateway.Proxy;

/// <summary>
/// <c>/v1/...</c>: passes requests on to the cluster through the failover client, the leader where only it can answer, and lets
/// answers through as they come, streams too. What changes a single node is refused: it would hit whichever answers first.
/// </summary>
internal sealed class ApiProxy(GatewayContext gateway)
{
    private const string EventStream = "text/event-stream";

    private static readonly string[] PassedHeaders =
    [
        "Accept", "Content-Encoding", "Last-Event-ID", WiberHeaders.Producer, WiberHeaders.Sequence, WiberHeaders.WritePolicy, RouteHeaders.ReadIndex,
        RouteHeaders.ReadStable,
    ];

    private static readonly string[] AnsweredHeaders = ["Location", "Wiber-Next-Offset", "Wiber-End-Offset", RouteHeaders.ReadIndex];

    /// <summary>A node waits no longer than that, whatever it is asked.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);

    public async Task HandleAsync(HttpContext context)
    {
        if (context.WebSockets.IsWebSocketRequest)
        {
            await new StreamProxy(gateway).HandleAsync(context);
            return;
        }

        try
        {
            await RelayAsync(context);
        }
        catch (WiberApiException error)
            when (error.Code is WiberErrorCodes.NoLeader or "not_ready" && context.Request.Headers.Accept == EventStream)
        {
            // An EventSource reconnects after the end of a stream, but never after an error status.
            context.Response.ContentType = EventStream;
            await context.Response.WriteAsync($": {error.Code}\n\n", context.RequestAborted);
        }
    }

    private async Task RelayAsync(HttpContext context)
    {
        using HttpResponseMessage answer = await gateway.Client.RelayAsync(await ReadAsync(context), context.RequestAborted);
        if (answer.IsSuccessStatusCode && HeadsAnswer.CharsMaxOf(context.Request) is { } charsMax)
        {
            await HeadsAnswer.WriteAsync(context, answer, charsMax);
            return;
        }

        HttpResponse response = context.Response;
        response.StatusCode = (int)answer.StatusCode;
        response.ContentType = answer.Content.Headers.ContentType?.ToString();
        response.ContentLength = answer.Content.Headers.ContentLength;
        foreach (string name in AnsweredHeaders)
        {
            if (answer.Headers.TryGetValues(name, out IEnumerable<string>? values))
            {
                response.Headers[name] = values.ToArray();
            }
        }

        if (answer.Content.Headers.ContentType?.MediaType == EventStream)
        {
            // What the node told proxies was told to this one; those behind it must not hold events back either.
            response.Headers.CacheControl = "no-cache";
            response.Headers["X-Accel-Buffering"] = "no";
            await CopyEventsAsync(answer, response, context.RequestAborted);
            return;
        }

        await CopyAsync(answer, response, context.RequestAborted);
    }

    /// <summary>Ends the stream when its node goes silent, so that the reader resumes at another node.</summary>
    private async Task CopyEventsAsync(HttpResponseMessage answer, HttpResponse response, CancellationToken aborted)
    {
        // The node's base address may have a path prefix.
        string url = answer.RequestMessage!.RequestUri!.GetLeftPart(UriPartial.Path);
        var node = new Uri(url[..url.LastIndexOf("/v1/topics/", StringComparison.OrdinalIgnoreCase)]);
        await using var watch = new SilenceWatch(gateway.Client, node, aborted);
        try
        {
            await CopyAsync(answer, response, watch.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            // The reader discards an event that is incomplete.
        }
    }

    private static async Task<RelayRequest> ReadAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        string pathAndQuery = PassedPath.Of(request);
        ReadOnlyMemory<byte> body = await JsonAnswer.ReadBodyAsync(context, GatewayLimits.BodyBytesMax);
        return new RelayRequest
        {
            Method = new HttpMethod(request.Method),
            PathAndQuery = pathAndQuery,
            Body = body,
            ContentType = body.IsEmpty ? null : request.ContentType?.Split(';')[0].Trim(),
            Headers = PassedHeaders
                .Where(request.Headers.ContainsKey)
                .ToDictionary(name => name, name => request.Headers[name].ToString()),
            Wait = WaitOf(request.QueryString.Value),
        };
    }

    private static TimeSpan WaitOf(string? query)
    {
        foreach (QueryStringEnumerable.EncodedNameValuePair pair in new QueryStringEnumerable(query))
        {
            if (pair.DecodeName().Span.SequenceEqual("waitMs")
                && (long.TryParse(pair.DecodeValue().Span, NumberStyles.None, CultureInfo.InvariantCulture, out long ms)
                    || Quantity.TryParseTime(pair.DecodeValue().ToString(), out ms)))
            {
                return TimeSpan.FromMilliseconds(Math.Min(ms, WaitMax.TotalMilliseconds));
            }
        }

        return TimeSpan.Zero;
    }

    /// <summary>Each piece goes on as soon as it is there: a stream may wait long for its next one.</summary>
    private static async Task CopyAsync(HttpResponseMessage answer, HttpResponse response, CancellationToken cancellationToken)
    {
        await using Stream from = await answer.Content.ReadAsStreamAsync(cancellationToken);
        byte[] block = new byte[32 * 1024];
        int read;
        await response.Body.FlushAsync(cancellationToken);
        while ((read = await IdleRead.ReadAsync(from, block, IdleRead.Timeout, cancellationToken)) > 0)
        {
            await response.Body.WriteAsync(block.AsMemory(0, read), cancellationToken);
            await response.Body.FlushAsync(cancellationToken);
        }
    }
}

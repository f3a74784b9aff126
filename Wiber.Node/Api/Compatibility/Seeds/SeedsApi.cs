using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>
/// The HTTP API of ds_messaging, one of the systems that Wiber takes the place of, on the client port: same paths, fields and
/// status codes. What was broken there is served as it was promised; see docs/reference/compatibility-protocols.md.
/// </summary>
internal static class SeedsApi
{
    public static void Map(IEndpointRouteBuilder routes, IServiceProvider services, LeaderForwarder forwarder)
    {
        var latency = new StoreLatency();
        var send = services.Create<SendEndpoint>(latency);
        var read = services.Create<SeedsReadEndpoint>();
        var status = services.Create<SeedsStatusEndpoint>(latency);
        var peer = services.Create<SeedsPeerEndpoint>();
        var time = services.Create<SeedsTimeEndpoint>(new CorrectionCounts());
        var ordering = services.Create<SeedsOrderingEndpoint>();
        (string Method, string Path, RequestDelegate Handler)[] paths =
        [
            (HttpMethods.Post, "/send", forwarder.ToLeader(send.HandleSendAsync)),
            (HttpMethods.Get, "/messages", read.HandleMessagesAsync),
            (HttpMethods.Get, "/status", status.HandleStatusAsync),
            (HttpMethods.Get, "/heartbeat", status.HandleHeartbeatAsync),
            (HttpMethods.Post, "/sync", read.HandleSyncAsync),
            (HttpMethods.Post, "/replicate", forwarder.ToLeader(send.HandleReplicateAsync)),
            (HttpMethods.Post, "/request_vote", peer.HandleRequestVoteAsync),
            (HttpMethods.Post, "/append_entries", peer.HandleAppendEntriesAsync),
            (HttpMethods.Get, "/time", time.HandleTimeAsync),
            (HttpMethods.Get, "/clock", time.HandleClockAsync),
            (HttpMethods.Post, "/time/sync", time.HandleSyncAsync),
            (HttpMethods.Post, "/time/correct", time.HandleCorrectAsync),
            (HttpMethods.Get, "/time/stats", time.HandleStatsAsync),
            (HttpMethods.Post, "/time/reset", time.HandleResetAsync),
            (HttpMethods.Get, "/ordering/status", ordering.HandleStatusAsync),
            (HttpMethods.Post, "/ordering/force_delivery", ordering.HandleForceAsync),
        ];
        foreach ((string method, string path, RequestDelegate handler) in paths)
        {
            routes.MapMethods(path, [method], context => SeedsGate.HandleAsync(context, handler));
            routes.MapMethods(path, [HttpMethods.Options], SeedsGate.HandleOptionsAsync);
        }
    }
}

/// <summary>
/// Stands in front of every path of the seeds' API: says to browsers which pages may use it (CORS), refuses those of others, and
/// turns problems into the API's own words.
/// </summary>
internal static class SeedsGate
{
    /// <summary>Answers a browser's question before its request.</summary>
    public static Task HandleOptionsAsync(HttpContext context)
    {
        TryAllowOrigin(context);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    /// <summary>Lets a request through.</summary>
    public static async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (!TryAllowOrigin(context))
        {
            await SeedsAnswer.ForeignPageAsync(context);
            return;
        }

        try
        {
            await next(context);
        }
        catch (ProblemException exception) when (!context.Response.HasStarted)
        {
            await SeedsAnswer.WriteAsync(context, exception.Problem);
        }
        catch (BadHttpRequestException exception) when (!context.Response.HasStarted)
        {
            await SeedsAnswer.WriteAsync(context, exception);
        }
    }

    /// <summary>
    /// False if the request comes from a page that may not use the API. Not to answer such a page would not be enough: a browser
    /// sends a plain POST before it looks whether the page may read the answer.
    /// </summary>
    private static bool TryAllowOrigin(HttpContext context)
    {
        IHeaderDictionary headers = context.Response.Headers;
        headers.Vary = "Origin";
        if (context.Request.Headers.Origin.Count == 0)
        {
            return true;
        }

        string origin = context.Request.Headers.Origin.ToString();
        if (!LoopbackOrigin.IsLoopback(origin))
        {
            return false;
        }

        headers.AccessControlAllowOrigin = origin;
        headers.AccessControlAllowMethods = "GET,POST,OPTIONS";
        headers.AccessControlAllowHeaders = "Content-Type,Accept,Authorization";
        headers.AccessControlMaxAge = "86400";
        return true;
    }
}

/// <summary>The answers of the seeds' API that are not a plain yes.</summary>
internal static class SeedsAnswer
{
    private const string BadRequest = "bad_request";
    private const string Error = "error";

    /// <summary>Tells in the seeds' words why a request came to nothing, or may have.</summary>
    public static Task WriteAsync(HttpContext context, Problem problem)
    {
        if (problem is { Code: WiberErrorCodes.NotLeader, LeaderUrl: { } leader })
        {
            return RedirectAsync(context, leader, problem.Location);
        }

        return problem switch
        {
            { Code: WiberErrorCodes.OutcomeUnknown } => OutcomeUnknownAsync(context, messageId: null),
            { Code: WiberErrorCodes.NoLeader or WiberErrorCodes.Overloaded } =>
                WriteAsync(context, problem.Status, Error, "replication quorum not achieved"),
            { Status: StatusCodes.Status400BadRequest } => WriteAsync(context, problem.Status, BadRequest, problem.Detail),
            _ => WriteAsync(context, problem.Status, Error, problem.Detail),
        };
    }

    /// <summary>The server itself found the request to be wrong.</summary>
    public static Task WriteAsync(HttpContext context, BadHttpRequestException exception) =>
        WriteAsync(context, exception.StatusCode, BadRequest, exception.Message);

    /// <summary>A message may or may not be stored; whoever sends it again needs the id that the node made for it.</summary>
    public static Task OutcomeUnknownAsync(HttpContext context, string? messageId)
    {
        context.Response.StatusCode = StatusCodes.Status504GatewayTimeout;
        var error = new SeedsError(Error, "outcome unknown: send again with the same msg_id", messageId);
        return JsonAnswer.WriteAsync(context.Response, error, SeedsJsonContext.Default.SeedsError);
    }

    /// <summary>A page of another machine wants something.</summary>
    public static Task ForeignPageAsync(HttpContext context) => WriteAsync(
        context, StatusCodes.Status403Forbidden, "forbidden", "web pages may use this API only from http://localhost");

    private static Task RedirectAsync(HttpContext context, Uri leader, string? location)
    {
        context.Response.StatusCode = StatusCodes.Status307TemporaryRedirect;

        // A browser that follows to another port no longer says which page asks, and is refused there. Without a location it
        // hands the answer to the page, which goes to leader_url itself.
        if (location is not null && context.Request.Headers.Origin.Count == 0)
        {
            context.Response.Headers.Location = location;
        }

        var redirect = new SeedsRedirect("redirect", JsonText.BaseAddress(leader), "node_is_not_leader");
        return JsonAnswer.WriteAsync(context.Response, redirect, SeedsJsonContext.Default.SeedsRedirect);
    }

    private static Task WriteAsync(HttpContext context, int statusCode, string status, string reason)
    {
        context.Response.StatusCode = statusCode;
        return JsonAnswer.WriteAsync(context.Response, new SeedsError(status, reason), SeedsJsonContext.Default.SeedsError);
    }
}

/// <summary>Where the messages of the seeds' API live, and how its numbers follow from those of the broker.</summary>
internal static class SeedsTopic
{
    public const string Name = "messages";

    /// <summary>The only partition: the API has one order of all messages.</summary>
    public const int Partition = 0;

    public const double UsPerSecond = 1_000_000;

    /// <summary>A message's number; they begin at 1.</summary>
    public static long Seq(long offset) => offset + 1;

    /// <summary>Microseconds since 1970 as seconds.</summary>
    public static double Seconds(long timestampUs) => timestampUs / UsPerSecond;

    public static double? Seconds(long? us) => us / UsPerSecond;

    /// <summary>Seconds since 1970 as microseconds; nothing if that is not in the years 1 to 9999.</summary>
    public static long? Microseconds(double seconds)
    {
        double timestampUs = Math.Round(seconds * UsPerSecond);
        return timestampUs >= Microseconds(DateTime.MinValue) && timestampUs < Microseconds(DateTime.MaxValue)
            ? (long)timestampUs
            : null;
    }

    private static long Microseconds(DateTime time) => (time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
}

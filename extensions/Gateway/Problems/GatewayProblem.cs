using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Processes;

namespace Wiber.Gateway.Problems;

/// <summary>An error as a client sees it: problem details by RFC 9457, as the nodes write them.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">Kind of problem for programs.</param>
/// <param name="Detail">A sentence for a person: what is wrong and what to do.</param>
internal sealed record GatewayProblem(int Status, string Code, string Detail)
{
    /// <summary>What is said of a failure that nobody foresaw.</summary>
    public const string FailureDetail = "the gateway encountered an internal error; see its console output for details";

    private const int RetryAfterSeconds = 1;

    private static readonly WiberJsonContext Json = new(new JsonSerializerOptions(WiberJsonContext.Default.Options)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    public static GatewayProblem UnknownNode(string id, IEnumerable<string> known) => new(
        StatusCodes.Status404NotFound,
        WiberErrorCodes.UnknownNode,
        $"Unknown node {id}; the nodes are {string.Join(", ", known)}");

    public static GatewayProblem Invalid(string detail) =>
        new(StatusCodes.Status422UnprocessableEntity, "invalid_argument", detail);

    /// <summary>A failure of the cluster: its own refusal as it is, silence as what is between gateway and nodes.</summary>
    public static GatewayProblem Of(WiberApiException error) => new(
        error.Code switch
        {
            WiberErrorCodes.OutcomeUnknown => StatusCodes.Status504GatewayTimeout,
            WiberErrorCodes.Unreachable or WiberErrorCodes.NoLeader or WiberErrorCodes.NotLeader =>
                StatusCodes.Status503ServiceUnavailable,
            WiberErrorCodes.InvalidAnswer or WiberErrorCodes.OtherCluster => StatusCodes.Status502BadGateway,
            _ => error.Status ?? StatusCodes.Status400BadRequest,
        },
        error.Code,
        error.Detail);

    /// <summary>Answers a request with this problem.</summary>
    public async Task WriteAsync(HttpContext context)
    {
        HttpResponse response = context.Response;
        response.StatusCode = Status;
        response.ContentType = "application/problem+json";
        if (Status == StatusCodes.Status503ServiceUnavailable)
        {
            response.Headers.RetryAfter = RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);
        }

        var document = new ProblemDocument
        {
            Type = $"urn:wiber:problem:{Code}",
            Title = Code.Replace('_', ' '),
            Status = Status,
            Detail = Detail,
            Code = Code,
        };
        await response.Body.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(document, Json.ProblemDocument), context.RequestAborted);
    }
}

/// <summary>Ends a request with a problem.</summary>
internal sealed class ProblemException(GatewayProblem problem) : Exception(problem.Detail)
{
    public GatewayProblem Problem { get; } = problem;
}

/// <summary>Sees to it that every error leaves as problem details, whatever raised it.</summary>
internal sealed partial class ProblemMiddleware(RequestDelegate next, ILogger<ProblemMiddleware> logger)
{
    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
            if (FromRouting(context) is { } problem)
            {
                await problem.WriteAsync(context);
            }
        }
        catch (Exception error) when (error is ConnectionAbortedException
            || (context.RequestAborted.IsCancellationRequested && error is OperationCanceledException or IOException))
        {
            // Who asked is gone; there is nobody to tell.
        }
        catch (Exception error) when (Describe(error) is { } problem)
        {
            await AnswerAsync(context, problem);
        }
#pragma warning disable CA1031 // Nothing may leave without problem details.
        catch (Exception error)
#pragma warning restore CA1031
        {
            LogFailure(logger, error, context.Request.Method, context.Request.Path);
            await AnswerAsync(context, new GatewayProblem(
                StatusCodes.Status500InternalServerError, "internal_error", GatewayProblem.FailureDetail));
        }
    }

    private static GatewayProblem? Describe(Exception error) => error switch
    {
        ProblemException known => known.Problem,
        WiberApiException api => GatewayProblem.Of(api),
        BadHttpRequestException bad => new GatewayProblem(bad.StatusCode, "invalid_argument", bad.Message),
        NodeStartException start => new GatewayProblem(
            StatusCodes.Status500InternalServerError, "node_start_failed", start.Message),
        NodeControlException control => new GatewayProblem(StatusCodes.Status409Conflict, "node_control_failed", control.Message),
        FileNotFoundException missing => new GatewayProblem(
            StatusCodes.Status500InternalServerError, "node_start_failed", missing.Message),
        TimeoutException slow => new GatewayProblem(StatusCodes.Status504GatewayTimeout, "timed_out", slow.Message),
        _ => null,
    };

    /// <summary>Routing itself answers with a bare status when it finds no path, or none for the method.</summary>
    private static GatewayProblem? FromRouting(HttpContext context) =>
        context.Response.HasStarted || context.Response.ContentType is not null
            ? null
            : context.Response.StatusCode switch
            {
                StatusCodes.Status404NotFound => new GatewayProblem(
                    StatusCodes.Status404NotFound, "unknown_path", $"unknown path {context.Request.Path}"),
                StatusCodes.Status405MethodNotAllowed => new GatewayProblem(
                    StatusCodes.Status405MethodNotAllowed,
                    "method_not_allowed",
                    $"{context.Request.Path} does not support {context.Request.Method}; allowed methods: {context.Response.Headers.Allow}"),
                _ => null,
            };

    private static async Task AnswerAsync(HttpContext context, GatewayProblem problem)
    {
        if (context.Response.HasStarted)
        {
            // Too late for a status: an aborted answer is the only honest one.
            context.Abort();
            return;
        }

        await problem.WriteAsync(context);
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Method} {Path} failed")]
    private static partial void LogFailure(ILogger logger, Exception error, string method, PathString path);
}

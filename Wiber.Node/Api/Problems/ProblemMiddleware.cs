using System.Globalization;
using System.Text.Json;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Api.Problems;

/// <summary>Sees to it that every error leaves as problem details, whatever raised it.</summary>
internal sealed class ProblemMiddleware(RequestDelegate next, FatalErrors fatal, ILogger<ProblemMiddleware> logger)
{
    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
            if (FromRouting(context) is { } problem)
            {
                await ProblemWriter.WriteAsync(context, problem);
            }
        }
        catch (ProblemException exception)
        {
            await AnswerAsync(context, exception.Problem);
        }
        catch (ArchiveCorruptException)
        {
            await AnswerAsync(context, Problem.ArchiveUnavailable());
        }
        catch (BadHttpRequestException exception)
        {
            await AnswerAsync(context, FromServer(exception));
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException && ClientDisconnect.HasOccurred(context))
        {
            ClientDisconnect.CloseConnection(context);
            logger.LogDebug("the client disconnected during {Method} {Path}", context.Request.Method, context.Request.Path);
        }
#pragma warning disable CA1031 // Nothing may leave without problem details, and what shows damage stops the node.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            logger.LogError(exception, "{Method} {Path} failed", context.Request.Method, context.Request.Path);
            fatal.StopIfCorrupt(exception);
            await AnswerAsync(context, InternalError);
        }
    }

    /// <summary>Routing itself answers with a bare status when it finds no path, or none for the method.</summary>
    private static Problem? FromRouting(HttpContext context)
    {
        HttpResponse response = context.Response;
        if (response.HasStarted || response.ContentType is not null)
        {
            return null;
        }

        return response.StatusCode switch
        {
            StatusCodes.Status404NotFound =>
                new Problem(response.StatusCode, WiberErrorCodes.UnknownPath, $"unknown path {context.Request.Path}"),
            StatusCodes.Status405MethodNotAllowed => new Problem(
                response.StatusCode,
                WiberErrorCodes.MethodNotAllowed,
                $"{context.Request.Path} does not support {context.Request.Method}; allowed methods: {response.Headers.Allow}"),
            _ => null,
        };
    }

    /// <summary>What a client is told when something is wrong with the node.</summary>
    public static Problem InternalError => new(
        StatusCodes.Status500InternalServerError,
        WiberErrorCodes.InternalError,
        "the node encountered an internal error; see its log for details");

    private static Problem FromServer(BadHttpRequestException exception) => exception.StatusCode switch
    {
        StatusCodes.Status413PayloadTooLarge => Problem.TooLarge($"the request body exceeds the limit of {LingeringClose.BytesMax} bytes"),
        StatusCodes.Status408RequestTimeout => new Problem(
            exception.StatusCode, WiberErrorCodes.TooSlow, "the request timed out because its body arrived too slowly"),
        _ => new Problem(StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidArgument, exception.Message),
    };

    private static async Task AnswerAsync(HttpContext context, Problem problem)
    {
        if (context.Response.HasStarted)
        {
            // Too late for a status: an aborted answer is the only honest one.
            context.Abort();
            return;
        }

        context.Response.Clear();
        await ProblemWriter.WriteAsync(context, problem);
    }
}

/// <summary>Answers with problem details.</summary>
internal static class ProblemWriter
{
    public const string ContentType = "application/problem+json";

    public static Task WriteAsync(HttpContext context, Problem problem)
    {
        HttpResponse response = context.Response;
        response.StatusCode = problem.Status;
        if (problem.RetryAfterSeconds is { } seconds)
        {
            response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
        }

        if (problem.Status == StatusCodes.Status401Unauthorized)
        {
            response.Headers.WWWAuthenticate = "Bearer";

            // A program that leaks connections continues after its token is revoked, and no quota counts them then.
            response.Headers.Connection = "close";
        }

        if (problem.Location is not null)
        {
            response.Headers.Location = problem.Location;
        }

        return HttpMethods.IsHead(context.Request.Method)
            ? Task.CompletedTask
            : JsonAnswer.WriteAsync(response, json => Write(json, problem), ContentType);
    }

    /// <summary>Writes the document.</summary>
    public static void Write(Utf8JsonWriter json, Problem problem)
    {
        json.WriteStartObject();
        json.WriteString("type"u8, $"urn:wiber:problem:{problem.Code}");
        json.WriteString("title"u8, problem.Code.Replace('_', ' '));
        json.WriteNumber("status"u8, problem.Status);
        json.WriteString("detail"u8, problem.Detail);
        json.WriteString("code"u8, problem.Code);
        if (problem.LeaderUrl is not null)
        {
            json.WriteString("leaderUrl"u8, JsonText.BaseAddress(problem.LeaderUrl));
        }

        if (problem.WriteResults is { } write)
        {
            json.WriteStartArray("results"u8);
            write(json);
            json.WriteEndArray();
        }

        json.WriteEndObject();
    }
}

using Microsoft.AspNetCore.Http;
using Wiber.Admin.Importing;
using Wiber.Client.Messages;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Protocol.Text;

namespace Wiber.Gateway.Importing;

/// <summary><c>POST /cluster/import/{topic}?format=</c>: publishes an uploaded file with the code of <c>wiber send</c>.</summary>
internal sealed class ImportEndpoint(GatewayContext gateway)
{
    /// <summary>Lines are streamed, so an import holds little more than its longest line, which is below this size.</summary>
    private const int HeldBytesMax = 24 << 20;

    private const string BinaryType = "application/octet-stream";

    public async Task HandleAsync(HttpContext context)
    {
        try
        {
            await ImportAsync(context);
        }
        catch (IOException error)
        {
            throw JsonAnswer.AbandonBody(context, error);
        }
    }

    private static ProblemException Invalid(string detail) => new(GatewayProblem.Invalid(detail));

    private async Task ImportAsync(HttpContext context)
    {
        string topic = (string)context.Request.RouteValues["topic"]!;
        string? format = context.Request.Query["format"];
        var import = new MessageImport(topic)
        {
            Template = new OutgoingMessage { Payload = default, ContentType = format == "json" ? "application/json" : null },
            BinaryRemedy = "publish the file as a single message",
            Linger = Timeout.InfiniteTimeSpan,
        };
        try
        {
            ImportResult result = format switch
            {
                "ndjson" or "lines" => await PublishLinesAsync(context, import, isJson: format == "ndjson"),
                "json" or "file" => await PublishFileAsync(context, import, topic),
                _ => throw Invalid($"format must be ndjson, lines, json or file, not \"{format}\""),
            };
            await JsonAnswer.WriteAsync(context, result, GatewayJsonContext.Default.ImportResult);
        }
        catch (ProblemException)
        {
            // A browser reads the response only after its upload, and Kestrel discards the rest of a body for only five seconds.
            await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
            throw;
        }
    }

    private async Task<ImportResult> PublishLinesAsync(HttpContext context, MessageImport import, bool isJson)
    {
        context.Features.Get<HeldBody>()?.Take((int)Math.Min(context.Request.ContentLength ?? HeldBytesMax, HeldBytesMax));
        var result = new ImportResult();
        try
        {
            await import.PublishLinesAsync(
                gateway.Client,
                context.Request.Body,
                isJson,
                answers =>
                {
                    result = answers.Aggregate(result, (sum, answer) => sum.Add(answer));
                    return Task.CompletedTask;
                },
                context.RequestAborted);
            return result;
        }
        catch (MessageImportException error)
        {
            // Never a status that invites a retry, which would store the earlier lines twice.
            throw new ProblemException(
                new GatewayProblem(StatusCodes.Status422UnprocessableEntity, "import_stopped", error.Message));
        }
    }

    private async Task<ImportResult> PublishFileAsync(HttpContext context, MessageImport import, string topic)
    {
        if (context.Request.ContentLength is > MessageBatchLimits.PayloadBytesMax and long length)
        {
            throw new ProblemException(new GatewayProblem(
                StatusCodes.Status413PayloadTooLarge,
                "too_large",
                $"the file is {length} bytes, which exceeds the maximum message size of "
                + $"{MessageBatchLimits.PayloadBytesMax} bytes"));
        }

        OutgoingMessage message;
        try
        {
            message = import.CreateMessage(await JsonAnswer.ReadBodyAsync(context, MessageBatchLimits.PayloadBytesMax));
        }
        catch (TextEncodingException error)
        {
            throw Invalid(error.Message);
        }

        if (import.FindProblem(message) is { } problem)
        {
            throw Invalid($"the message is {problem}");
        }

        IReadOnlyList<PublishAnswer> answers =
            await gateway.Client.PublishAsync(topic, [message], cancellationToken: context.RequestAborted);
        return new ImportResult { IsBinary = message.ContentType == BinaryType }.Add(answers[0]);
    }
}

/// <summary>The response to an import.</summary>
internal sealed record ImportResult
{
    public long Stored { get; init; }

    /// <summary>Messages that were skipped, because the topic already has their id.</summary>
    public long Duplicates { get; init; }

    /// <summary>Stored messages that wait for their delivery time.</summary>
    public long Delayed { get; init; }

    /// <summary>True if the file was stored as one message and is not UTF-8 text.</summary>
    public bool IsBinary { get; init; }

    /// <summary>The last stored message that is not delayed; null if there is none.</summary>
    public PublishAnswer? Last { get; init; }

    public ImportResult Add(PublishAnswer answer) =>
        answer.Duplicate ? this with { Duplicates = Duplicates + 1 }
        : answer.DeliverAt is null ? this with { Stored = Stored + 1, Last = answer }
        : this with { Stored = Stored + 1, Delayed = Delayed + 1 };
}

using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs.Delayed;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// <c>POST /v1/topics/{topic}/messages</c>: stores one message, an array of them, NDJSON, or an <see cref="EncodedPublish"/>.
/// Answers when they are as safe as <c>acks</c> asks: <c>quorum</c>, <c>leader</c> or <c>none</c>, by default what the topic has.
/// </summary>
/// <remarks>
/// Without <c>partition</c> messages go by their key, and those without one from request to request to the next partition. Headers
/// <c>Wiber-Producer</c> and <c>Wiber-Sequence</c> (unsigned 64-bit numbers) name a request, so that a retry of it is stored
/// once. A message with <c>delayMs</c> or <c>deliverAt</c> waits for its time (<see cref="PlannedDelivery"/>): its answer says
/// until when, and where. Errors: 307 not_leader, 400 invalid_topic, invalid_message, invalid_argument, 404 unknown_topic,
/// unknown_partition, 409 id_conflict, condition_failed, sequence_too_old, sequence_reused, too_many_topics, too_many_delayed, 413
/// too_large, 415 unsupported_content_type, 503 no_leader, overloaded, 504 outcome_unknown.
/// </remarks>
internal sealed class PublishEndpoint(
    Leadership leadership, NodeLimits limits, TopicResolver topics, Publisher publisher, DelayedMessages delayed)
{
    public Task HandleAsync(HttpContext context)
    {
        string topic = Query.Topic(context);
        Query.AllowOnly(context.Request, "acks", "partition", "expectedOffset", "keepFirst");
        return PublishAsync(context, topic, queue: null);
    }

    /// <summary>Publishes to the topic of a queue. It waits for a quorum, because a job's handle is its offset.</summary>
    public Task StartJobsAsync(HttpContext context, string queue, string topic, JobParent? parent) => PublishAsync(context, topic, queue, parent);

    private async Task PublishAsync(HttpContext context, string name, string? queue, JobParent? parent = null)
    {
        HttpRequest request = context.Request;
        ProposalAcks? acks = AcksText.Read(request);
        int? partition = Query.Partition(request);
        long? expectedOffset = Query.Number(request, "expectedOffset", OutgoingMessage.NoValue, long.MaxValue);
        bool keepsFirst = PublishProblems.KeepsFirst(request);
        (ulong, ulong)? identity = ReadIdentity(request);
        await leadership.RequireAsync(request);
        using RequestBody body = await RequestBody.ReadAsync(request, limits.RequestBytes, context.RequestAborted);
        bool isEncoded = parent is null && RequestContentType.Is(request.ContentType, BatchFrame.MediaType);
        bool isLines = !isEncoded && RequestContentType.IsLines(request.ContentType);
        Caller caller = Caller.Of(request) with { Hint = request.Headers[PublishHint.Header] };
        TopicMetadata topic = expectedOffset is null
            ? await topics.FindAsync(name, caller, validate: planned => Decode(planned))
            : await topics.FindCompactedAsync(name, context.RequestAborted);
        (RoutedBatch batch, ResponseShape shape) = Decode(topic);
        if (parent is null)
        {
            body.ReturnBuffer();
        }

        if (batch.Count == 0 && expectedOffset is null)
        {
            await PublishResponse.WriteEmptyAsync(context.Response, shape);
            return;
        }

        WritePolicy policy = expectedOffset is null ? WritePolicy.Default : WritePolicy.WholeBatch;
        if (queue is not null)
        {
            policy = WritePolicy.Jobs;
            await delayed.AdoptOriginalsAsync(caller, topic, batch, context.RequestAborted);
        }

        var write = new WriteOperation(publisher.Context, policy, topic, batch) { RequestedAcks = acks, ExpectedOffset = expectedOffset, Queue = queue };
        WriteResult result = await publisher.WriteAsync(caller, write, continuesInline: batch.Count == 1);
        if (parent is not null && result.Outcomes.Any(outcome => outcome.Status == ApplyStatus.IdOutsideRun))
        {
            // Only the state machine sees the children that a parent with the same id is starting at this moment.
            RoutedBatch renamed = batch.CreateEmpty(parent with { AvoidsOtherParents = true });
            ReadMessages(body.Span, isEncoded, isLines, renamed, queue);
            var retry = new WriteOperation(publisher.Context, policy, topic, renamed) { Queue = queue, Earlier = result.Append };
            result = await publisher.WriteAsync(Caller.Of(request), retry);
        }

        // The results of a summary take their topic from the request.
        await RespondAsync(context, write.Routed!, result, shape, keepsFirst, maySummarize: isEncoded && (queue ?? name) == name);

        (RoutedBatch, ResponseShape) Decode(TopicMetadata destination)
        {
            PublishProblems.RequirePartition(destination, partition);
            RoutedBatch routed = publisher.Context.Router.Begin(destination, partition, identity, holdsJobs: queue is not null, parent);
            return (routed, ReadMessages(body.Span, isEncoded, isLines, routed, queue));
        }
    }

    private Task RespondAsync(HttpContext context, RoutedBatch batch, WriteResult result, ResponseShape shape, bool keepsFirst, bool maySummarize)
    {
        if (result.Append.Status == ProposalStatus.Accepted)
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            return maySummarize
                ? JsonAnswer.WriteAsync(context.Response, json => EncodedPublish.WriteSummary(json, batch, outcomes: null))
                : PublishResponse.WriteAcceptedAsync(context.Response, batch, shape);
        }

        PublishProblems.RequireStored(leadership, result, context.Request);
        return maySummarize && EncodedPublish.CanSummarize(result.Outcomes)
            ? JsonAnswer.WriteAsync(context.Response, json => EncodedPublish.WriteSummary(json, batch, result.Outcomes))
            : PublishResponse.WriteAsync(context.Response, result, batch.Places, shape, keepsFirst);
    }

    private static (ulong ProducerId, ulong Sequence)? ReadIdentity(HttpRequest request)
    {
        ulong? producer = Query.Header(request, WiberHeaders.Producer);
        ulong? sequence = Query.Header(request, WiberHeaders.Sequence);
        if (producer is null != sequence is null)
        {
            throw new ProblemException(
                Problem.InvalidArgument($"headers {WiberHeaders.Producer} and {WiberHeaders.Sequence} must be specified together"));
        }

        return producer switch
        {
            null => null,
            0 => throw new ProblemException(Problem.InvalidArgument(
                $"header {WiberHeaders.Producer} must not be 0; specify a positive producer id")),
            { } id => (id, sequence!.Value),
        };
    }

    private static ResponseShape ReadMessages(ReadOnlySpan<byte> body, bool isEncoded, bool isLines, RoutedBatch batch, string? queue)
    {
        if (isEncoded)
        {
            EncodedPublish.Read(body, batch, queue);
            return ResponseShape.Array;
        }

        if (isLines)
        {
            MessageJsonReader.ReadLines(body, batch);
            return ResponseShape.Lines;
        }

        return MessageJsonReader.ReadDocument(body, batch) ? ResponseShape.Array : ResponseShape.Single;
    }
}

/// <summary>What a published body may call itself.</summary>
internal static class RequestContentType
{
    /// <summary>A JSON value a line.</summary>
    public const string Lines = "application/x-ndjson";

    /// <summary>
    /// Whether the body is a message a line. JSON is also taken without being named, as curl and many scripts send it.
    /// </summary>
    /// <exception cref="ProblemException">It is neither.</exception>
    public static bool IsLines(string? contentType)
    {
        string mediaType = MediaType(contentType);
        return mediaType switch
        {
            Lines or "application/ndjson" or "application/jsonl" => true,
            "" or JsonAnswer.ContentType or "application/x-www-form-urlencoded" or "text/plain" => false,
            _ => throw Unsupported(mediaType, $"{JsonAnswer.ContentType} or {Lines}"),
        };
    }

    public static bool Is(string? contentType, string mediaType) => MediaType(contentType) == mediaType;

    /// <exception cref="ProblemException">The body calls itself something else.</exception>
    public static void Require(string? contentType, string wanted)
    {
        string mediaType = MediaType(contentType);
        if (mediaType != wanted)
        {
            throw Unsupported(mediaType, wanted);
        }
    }

    private static string MediaType(string? contentType) => (contentType ?? "").Split(';')[0].Trim().ToLowerInvariant();

    private static ProblemException Unsupported(string mediaType, string wanted) => new(new Problem(
        StatusCodes.Status415UnsupportedMediaType,
        WiberErrorCodes.UnsupportedContentType,
        $"unsupported content type \"{mediaType}\"; send {wanted}"));
}

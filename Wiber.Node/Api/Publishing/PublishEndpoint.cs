using System.Buffers;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Jobs.Legacy;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Problem = Wiber.Node.Api.Problems.Problem;
using QueueDescription = Wiber.Client.Api.Groups.QueueDescription;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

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
    MessageBroker broker, Leadership leadership, NodeLimits limits, Publisher publisher, DelayedMessages delayed)
{
    public Task HandleAsync(HttpContext context)
    {
        string topic = Query.Topic(context);
        Query.AllowOnly(context.Request, "acks", "partition", "expectedOffset", "keepFirst");
        return PublishAsync(context, topic, queue: null);
    }

    /// <summary>Publishes to the topic of a queue. It waits for a quorum, because a job's handle is its offset.</summary>
    public Task StartJobsAsync(HttpContext context, QueueDescription queue, JobParent? parent) =>
        PublishAsync(context, queue.Topic, queue.Queue, parent);

    private async Task PublishAsync(HttpContext context, string name, string? queue, JobParent? parent = null)
    {
        bool holdsJobs = queue is not null;
        HttpRequest request = context.Request;
        ProposalAcks? asked = holdsJobs ? ProposalAcks.Quorum : ReadAcks(request);
        int? partition = Query.Partition(request);
        long? expectedOffset = Query.Number(request, "expectedOffset", OutgoingMessage.NoValue, long.MaxValue);
        bool keepsFirst = PublishProblems.KeepsFirst(request);
        (ulong, ulong)? identity = ReadIdentity(request);
        await leadership.RequireAsync(request);
        using RequestBody body = await RequestBody.ReadAsync(request, limits.RequestBytes, context.RequestAborted);
        bool isEncoded = parent is null && RequestContentType.Is(request.ContentType, BatchFrame.MediaType);
        bool isLines = !isEncoded && RequestContentType.IsLines(request.ContentType);
        TopicDescription topic = expectedOffset is null
            ? await publisher.FindTopicAsync(name, Caller.Of(request))
            : await publisher.FindConditionalTopicAsync(name, context.RequestAborted);
        RoutedBatch batch = publisher.Begin(topic, partition, identity, holdsJobs, parent);
        AnswerShape shape = ReadMessages(body.Span, isEncoded, isLines, batch);
        if (!batch.DelaysInPlace && parent is null && expectedOffset is null && publisher.DivertWaitingConflicts(batch) is { } diverting)
        {
            batch = diverting;
            ReadMessages(body.Span, isEncoded, isLines, batch);
        }

        if (parent is null)
        {
            body.ReturnBuffer();
        }

        if (batch.Count == 0 && expectedOffset is null)
        {
            await PublishAnswer.WriteEmptyAsync(context.Response, shape);
            return;
        }

        if (batch.DelaysInPlace)
        {
            await delayed.AdoptOriginalsAsync(context, topic, batch);
        }

        using IDisposable? deferral = batch.HasDelayed && !batch.DelaysInPlace ? delayed.DeferNew() : null;
        Caller caller = Caller.Of(request) with { Hint = request.Headers[PublishHint.Header] };
        PublishResult result = expectedOffset is { } expected
            ? await publisher.StoreConditionalAsync(caller, topic, batch, expected)
            : await publisher.StoreAsync(
                caller, topic, batch, asked ?? AcksText.ForProposal(topic.Config.Acks), continuesInline: batch.Count == 1);
        if (parent is not null && result.Outcomes.Any(outcome => outcome.Status == ApplyStatus.IdOutsideRun))
        {
            // Only the state machine sees the children that a parent with the same id is starting at this moment.
            RoutedBatch renamed = batch.CreateEmpty(parent with { AvoidsOtherParents = true });
            ReadMessages(body.Span, isEncoded, isLines, renamed);
            result = await publisher.StoreRejectedAsync(Caller.Of(request), topic, renamed, result);
        }

        if (result.Status == ProposalStatus.Accepted)
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            await (isEncoded
                ? JsonAnswer.WriteAsync(context.Response, json => EncodedPublish.WriteSummary(json, batch, outcomes: null))
                : PublishAnswer.WriteAcceptedAsync(context.Response, batch, shape));
            return;
        }

        IReadOnlyList<ApplyOutcome> outcomes = PublishProblems.RequireApplied(leadership, result, request);
        PublishProblems.RequireStored(outcomes);
        if (queue is not null
            && outcomes.Select(outcome => StartedJobs.FindLoss(broker, queue, outcome, areChildren: parent is not null))
                .OfType<Problem>().FirstOrDefault() is { } loss)
        {
            throw new ProblemException(loss);
        }

        await (isEncoded && EncodedPublish.CanSummarize(outcomes)
            ? JsonAnswer.WriteAsync(context.Response, json => EncodedPublish.WriteSummary(json, batch, outcomes))
            : PublishAnswer.WriteAsync(
                context.Response, broker, outcomes, batch.Places, shape, keepsFirst, (batch.Topic, DeleteConflictsAsync), queue));

        // A client that reads its response slowly must not delay deliveries.
        async Task<(int, long)?[]> DeleteConflictsAsync(ApplyOutcome stored, string[] ids, int part, Originals originals)
        {
            using (deferral)
            {
                return await delayed.DeleteConflictsAsync(context, batch.Topic, stored, ids, part, originals);
            }
        }
    }

    private static ProposalAcks? ReadAcks(HttpRequest request) =>
        request.Query.ContainsKey("acks") && AcksText.TryParse(Query.Choice(request, "acks", AcksText.All), out TopicAcks acks)
            ? AcksText.ForProposal(acks)
            : null;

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

    private static AnswerShape ReadMessages(ReadOnlySpan<byte> body, bool isEncoded, bool isLines, RoutedBatch batch)
    {
        if (isEncoded)
        {
            EncodedPublish.Read(body, batch);
            return AnswerShape.Array;
        }

        if (isLines)
        {
            MessageJsonReader.ReadLines(body, batch);
            return AnswerShape.Lines;
        }

        return MessageJsonReader.ReadDocument(body, batch) ? AnswerShape.Array : AnswerShape.Single;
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

/// <summary>
/// Tells a publisher where its messages are: <c>{"topic","partition","offset","id","duplicate","timestamp"}</c> for each, in the
/// order of the request.
/// </summary>
internal static class PublishAnswer
{
    /// <summary>The answer for messages that are stored.</summary>
    /// <param name="response">Where to write it.</param>
    /// <param name="broker">Knows the times of those that were there before.</param>
    /// <param name="outcomes">What became of each part of the request.</param>
    /// <param name="places">In which part each message is.</param>
    /// <param name="shape">That of the request.</param>
    /// <param name="keepsFirst">Whether an id that belongs to another payload is not an error.</param>
    /// <param name="delays">The topic that receives the delayed messages, if there can be any, and the step that deletes their conflicts.</param>
    /// <param name="queue">The queue whose jobs the messages are, or null.</param>
    /// <param name="overlaps">For a schedule's run on request, an earlier run that is unfinished.</param>
    /// <exception cref="ProblemException">An id belongs to another payload.</exception>
    public static async Task WriteAsync(
        HttpResponse response,
        MessageBroker broker,
        IReadOnlyList<ApplyOutcome> outcomes,
        IReadOnlyList<MessagePart> places,
        AnswerShape shape,
        bool keepsFirst,
        (string Topic, Func<ApplyOutcome, string[], int, Originals, Task<(int, long)?[]>> DeleteConflicts)? delays = null,
        string? queue = null,
        string? overlaps = null)
    {
        string? destination = delays?.Topic;
        var originals = Originals.Of(broker, outcomes);
        string[][] ids = [.. outcomes.Select(outcome => ReadIds(outcome, (broker, originals)))];
        (int Partition, long Offset)?[] taken = [];
        for (int part = 0; part < outcomes.Count; part++)
        {
            // All delayed messages of a request are in one part.
            if (destination is not null && outcomes[part].Topic == PlannedDelivery.WaitingTopic)
            {
                taken = await delays!.Value.DeleteConflicts(outcomes[part], ids[part], part, originals);
            }
        }

        var conflicts = new IdConflicts();
        HashSet<MessagePart> notQueued = queue is null ? [] : [.. places.Where(
            place => StartedJobs.IsNotQueued(broker, queue, outcomes[place.Part], place.Position))];
        foreach (MessagePart place in places.Where(place => notQueued.Contains(place) || (!keepsFirst && Differs(place))))
        {
            conflicts.Add(FindId(place), notQueued.Contains(place));
        }

        PublishProblems.RequireNoConflict(conflicts, json =>
        {
            foreach (MessagePart place in places)
            {
                json.WriteStartObject();
                Write(json, place);
                json.WriteEndObject();
            }
        });
        await WriteAllAsync(response, shape, places, Write);

        // A parent that runs again repeats its children, with or without an id, and its run reports those that were cancelled.
        bool IsRepeatedChild(MessagePart place) =>
            outcomes[place.Part][place.Position].Duplicate && RunLink.IsIn(outcomes[place.Part].OpenBatch());

        string? FindOriginalId(MessagePart place) => originals.FindId(outcomes[place.Part], outcomes[place.Part][place.Position]);

        string FindId(MessagePart place) => (IsRepeatedChild(place) ? FindOriginalId(place) : null) ?? ids[place.Part][place.Position];

        bool Differs(MessagePart place) => originals.PayloadDiffers(place.Part, place.Position)
            || (IsRepeatedChild(place) && outcomes[place.Part][place.Position].HasOtherBytes && FindOriginalId(place) is null);

        void Write(Utf8JsonWriter json, MessagePart place)
        {
            ApplyOutcome outcome = outcomes[place.Part];
            MessageOutcome message = outcome[place.Position];
            bool differs = Differs(place);
            WriteFields(json, outcome, message with { Duplicate = message.Duplicate || differs }, FindId(place), originals.FindTime(outcome, message));
            bool isWaiting = place.DeliverAt is not null && outcome.Topic == PlannedDelivery.WaitingTopic;
            if (!isWaiting
                ? !IsRepeatedChild(place) && broker.RepeatsCancelledJob(outcome, message)
                : taken.ElementAtOrDefault(place.Position) is var (partition, offset) && broker.IsCancelledJob(destination!, partition, offset))
            {
                json.WriteBoolean("cancelled"u8, true);
            }

            if (differs)
            {
                json.WriteBoolean("payloadDiffers"u8, true);
            }

            if (originals.IsSuperseded(place.Part, place.Position))
            {
                json.WriteBoolean("superseded"u8, true);
            }

            if (notQueued.Contains(place))
            {
                json.WriteBoolean("notQueued"u8, true);
            }

            if (overlaps is not null)
            {
                json.WriteString("overlaps"u8, overlaps);
            }

            // A duplicate does not change when its job is due.
            if (place.DeliverAt is not null
                && (message.Duplicate && !isWaiting ? originals.FindDueTime(outcome, message) : place.DeliverAt) is { } deliverAt)
            {
                json.WriteString("deliverAt"u8, TimestampConverter.ToText(deliverAt));
            }
        }
    }

    /// <summary>Writes the answer for one message that was stored just now.</summary>
    public static void WriteOne(Utf8JsonWriter json, ApplyOutcome outcome)
    {
        json.WriteStartObject();
        WriteFields(json, outcome, outcome[0], ReadIds(outcome, delays: null)[0], outcome.TimestampUs);
        json.WriteEndObject();
    }

    /// <summary>The answer for messages that were taken with weaker acks: where they will be is not known yet.</summary>
    public static Task WriteAcceptedAsync(HttpResponse response, RoutedBatch batch, AnswerShape shape) =>
        WriteAllAsync(response, shape, batch.Places, (json, place) =>
        {
            json.WriteString("topic"u8, batch.Topic);
            json.WriteNumber("partition"u8, batch.Partitions[place.Part]);
            json.WriteNull("offset"u8);
            json.WriteNull("id"u8);
            json.WriteBoolean("duplicate"u8, false);
            json.WriteNull("timestamp"u8);
        });

    /// <summary>The answer to a request of nothing.</summary>
    public static async Task WriteEmptyAsync(HttpResponse response, AnswerShape shape)
    {
        response.ContentType = ContentTypeOf(shape);
        await response.WriteAsync(shape == AnswerShape.Lines ? "" : "[]", response.HttpContext.RequestAborted);
    }

    private static string ContentTypeOf(AnswerShape shape) =>
        shape == AnswerShape.Lines ? RequestContentType.Lines : JsonAnswer.ContentType;

    private static Task WriteAllAsync(
        HttpResponse response,
        AnswerShape shape,
        IReadOnlyList<MessagePart> places,
        Action<Utf8JsonWriter, MessagePart> write) => JsonAnswer.WriteAsync(
            response,
            (json, body) =>
            {
                if (shape == AnswerShape.Array)
                {
                    json.WriteStartArray();
                }

                foreach (MessagePart place in places)
                {
                    json.WriteStartObject();
                    write(json, place);
                    json.WriteEndObject();
                    if (shape == AnswerShape.Lines)
                    {
                        json.Flush();
                        json.Reset();
                        body.Write("\n"u8);
                    }
                }

                if (shape == AnswerShape.Array)
                {
                    json.WriteEndArray();
                }
            },
            ContentTypeOf(shape));

    /// <summary><paramref name="delays"/> is needed only if the messages may be delayed.</summary>
    private static string[] ReadIds(ApplyOutcome outcome, (MessageBroker Broker, Originals Originals)? delays)
    {
        string[] ids = new string[outcome.Count];
        MessageBatchReader batch = outcome.OpenBatch();
        while (batch.MoveNext())
        {
            ids[batch.Position] = FindPlannedId(delays, outcome, batch.Current, batch.Position)
                ?? MessageId.ToString(batch.Current, outcome.IdIndex, batch.Position);
        }

        return ids;
    }

    /// <summary>The id with which a delayed message will be delivered. Its sender's id is in a header.</summary>
    private static string? FindPlannedId(
        (MessageBroker Broker, Originals Originals)? delays, ApplyOutcome outcome, in MessageView message, int position) =>
        outcome.Topic == PlannedDelivery.WaitingTopic
            ? PlannedDelivery.Find(message.Headers.ToArray(), out _)?.Id
                ?? delays?.Broker.GenerateDelayedId(
                    message, outcome.IdIndex, position, delays.Value.Originals.FindTime(outcome, outcome[position]))
            : null;

    private static void WriteFields(
        Utf8JsonWriter json, ApplyOutcome outcome, MessageOutcome message, string id, long? timestampUs)
    {
        json.WriteString("topic"u8, outcome.Topic);
        json.WriteNumber("partition"u8, message.Partition);
        json.WriteNumber("offset"u8, message.Offset);
        json.WriteString("id"u8, id);
        json.WriteBoolean("duplicate"u8, message.Duplicate);
        JsonText.WriteTime(json, "timestamp"u8, timestampUs);
    }
}

/// <summary>An answer has the shape of its request.</summary>
internal enum AnswerShape
{
    Single,
    Array,
    Lines,
}

using System.Buffers;
using System.Text;
using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// <c>GET /v1/topics/{topic}/messages</c>: messages from an offset, a cursor, a time, or the last N, of one partition or of
/// all in the order of the log, all of them or those that match a filter; with <c>waitMs</c> a long poll. With
/// <c>order=timestamp</c> by their corrected times, see <see cref="OrderedFetch"/>.
/// </summary>
/// <remarks>
/// Returns <c>{"messages": [...], "nextOffset", "endOffset", "cursor", "history", "complete", "before"}</c>; resume with
/// <c>cursor</c>. A client that accepts <see cref="StoredMessageFrame.MediaType"/> receives the messages in their stored format,
/// unless one is late. Errors: 307 not_leader (with consistency=leader), 400 invalid_topic, invalid_argument, 404
/// unknown_topic, unknown_partition, 410 unknown_position, 503 no_leader, overloaded, not_ready.
/// </remarks>
internal sealed class FetchEndpoint(
    MessageBroker broker, NodeLimits limits, ReplicaStallWatch stall, ReadGate gate, OrderedReads ordered, DeliveryInterceptor faults,
    CancellationToken stopping)
{
    private readonly OrderedFetch _orderedFetch = new(broker, limits, stall, ordered, stopping);

    public async Task HandleAsync(HttpContext context)
    {
        FetchQuery query = FetchQuery.Read(context);
        limits.RequireAnswerRoom(Caller.Of(context.Request));
        await gate.PassReadAsync(context, query.Consistency, (query.Topic, query.Partition));
        if (query is { Start.Kind: StartKind.Latest, Consistency: ReadGate.Local })
        {
            // A follower starts here. Without a majority it starts too early, because waiting for one would skip messages.
            await gate.TryConfirmAsync(context.RequestAborted);
        }

        // Read before the check, so that a position is never returned with a history that it was not checked against.
        ulong? history = broker.HistoryId;
        await StartQuery.RequireAsync(
            context, broker, gate, (query.Topic, query.Partition), query.Start, query.Order?.Cursor);
        FilterQuery.RequireApplicable(broker, query.Topic, query.Filter);
        if (query.Order is { } order)
        {
            await _orderedFetch.HandleAsync(context, query, order, history);
            return;
        }

        using var memory = new RentedMemory();
        TopicReadResult result = await ReadAsync(query, memory, context);
        if (faults.IsArmed && (string?)context.Request.Headers[WiberHeaders.Group] is { } group)
        {
            int count = await faults.PassAsync(
                query.Topic,
                Uri.UnescapeDataString(group),
                [.. result.Messages.Select(message => (message.Partition, message.Offset))],
                maySplit: query is { Last: null, Start.Kind: not StartKind.Latest },
                context.RequestAborted);
            result = count < result.Messages.Count ? await ReadAsync(query with { Limit = count }, memory, context) : result;
        }

        switch (result.Status)
        {
            case ReadStatus.UnknownTopic:
                throw new ProblemException(Problem.UnknownTopic(query.Topic));
            case ReadStatus.UnknownPartition:
                throw new ProblemException(Problem.UnknownPartition(query.Topic, query.Partition!.Value));
        }

        using MemoryUse held = limits.HoldAnswer(Caller.Of(context.Request), result.Messages);
        await WriteAsync(context, query, result, history);
    }

    private static Task WriteAsync(HttpContext context, FetchQuery query, TopicReadResult result, ulong? history) =>
        EncodedListAnswer.IsWanted(context.Request)
        ? EncodedListAnswer.WriteAsync(context.Response, result.Messages, json => WriteEnd(json, result, history))
        : MessageListAnswer.WriteAsync(
            context.Response,
            result.Messages,
            (json, message) => MessageJsonWriter.Write(json, query.Topic, message),
            json => WriteEnd(json, result, history));

    private static void WriteEnd(Utf8JsonWriter json, TopicReadResult result, ulong? history)
    {
        if (result.Next.OnlyPartition is { } one)
        {
            json.WriteNumber("nextOffset"u8, result.Next[one]);
            json.WriteNumber("endOffset"u8, result.Bounds.EndOffset);
        }

        json.WriteString("cursor"u8, result.Next.ToString());
        HistoryQuery.Write(json, history);
        json.WriteBoolean("complete"u8, result.IsComplete);
        if (result.Before is { } before)
        {
            json.WriteString("before"u8, before.ToString());
        }
    }

    private async Task<TopicReadResult> ReadAsync(FetchQuery query, RentedMemory memory, HttpContext context)
    {
        var read = new TopicRead
        {
            Topic = query.Topic,
            Partition = query.Partition,
            Filter = query.Filter,
            SkipsCopy = SentBackRule.Choose(context.Request, broker),
            MessagesMax = query.Last ?? query.Limit,
            BytesMax = query.BytesMax,
            Memory = memory,
        };
        if (query.Last is not null)
        {
            return query.Last > 0
                ? broker.ReadLast(read, query.Before)
                : broker.ReadLast(read with { MessagesMax = 1, BytesMax = 1 }, query.Before) with
                {
                    Messages = [],
                    Before = null,
                    IsComplete = true,
                };
        }

        TopicCursor start = query.Start.Find(broker, query.Topic, query.Partition);
        var source = new MessageSource(broker, limits, read, start.Copy());
        TopicReadResult result = source.Read();
        CancellationToken stalled = StalledReads.BeginLongPoll(stall, query.WaitMs);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping, stalled);
        waiting.CancelAfter(query.WaitMs);
        while (IsWaitedFor(result) && query.WaitMs > 0 && await source.WaitAsync(waiting.Token, context.RequestAborted))
        {
            result = source.Read();
        }

        if (IsWaitedFor(result))
        {
            StalledReads.RejectIfStalled(stalled);

            // Messages that do not match have moved the end offset without ending the wait.
            result = query.WaitMs > 0 && !read.Filter.IsNone ? source.Read() : result;
        }

        return result with { Next = source.Next };
    }

    /// <summary>Nothing is there, all was looked at, and something may come.</summary>
    private static bool IsWaitedFor(TopicReadResult result) => result.Status == ReadStatus.Found
        ? result.Messages.Count == 0 && result.IsComplete
        : result.Status == ReadStatus.UnknownTopic;
}

/// <summary>The parameters of a read.</summary>
internal sealed record FetchQuery
{
    private static readonly string[] Names =
    [
        "offset", "cursor", "last", "before", "from", "since", "limit", "waitMs", "partition", "consistency", HistoryQuery.Name,
        .. FilterQuery.Names, .. OrderQuery.Names,
    ];

    public required string Topic { get; init; }

    /// <summary>The only partition wanted.</summary>
    public int? Partition { get; init; }

    public required StartOffset Start { get; init; }

    /// <summary>How to put the messages into order, if not in that of the log.</summary>
    public OrderQuery? Order { get; init; }

    /// <summary>So many from the end, instead of a start.</summary>
    public int? Last { get; init; }

    /// <summary>With <see cref="Last"/>: from this place instead of the end.</summary>
    public LogPlace Before { get; init; } = LogPlace.End;

    public required ReadFilter Filter { get; init; }

    public required int Limit { get; init; }

    /// <summary>The size of the messages at which the page ends. It has at least one message.</summary>
    public required int BytesMax { get; init; }

    public required int WaitMs { get; init; }

    public required string Consistency { get; init; }

    /// <exception cref="ProblemException">A parameter is unknown, unusable, or contradicts another.</exception>
    public static FetchQuery Read(HttpContext context)
    {
        HttpRequest request = context.Request;
        string topic = Query.Topic(context);
        Query.AllowOnly(request, Names);
        var last = (int?)Query.Number(request, "last", 0, ApiLimits.MessagesMax);
        if (last is not null
            && request.Query.Keys.FirstOrDefault(
                name => name is "offset" or "cursor" or "from" or "limit" or "waitMs") is { } other)
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"the query parameters \"last\" and \"{other}\" cannot be used together; specify one of them"));
        }

        var order = OrderQuery.Read(request, Query.Text(request, "cursor"));
        if (last is not null && order is not null)
        {
            throw new ProblemException(Problem.InvalidArgument("the parameters last and order=timestamp cannot be used together; "
                + "specify one of them"));
        }

        StartOffset start = StartQuery.Read(request, order?.Cursor);
        return new FetchQuery
        {
            Topic = topic,
            Partition = Query.Partition(request),
            Start = start,
            Order = order,
            Last = last,
            Before = ReadBefore(request, last is not null),
            Filter = FilterQuery.Read(request, last is not null && start.Kind == StartKind.Time ? start.Value : null),
            Limit = (int)(Query.Number(request, "limit", 1, ApiLimits.MessagesMax) ?? ApiLimits.MessagesDefault),
            BytesMax = EncodedListAnswer.ReadBytesMax(request),
            WaitMs = (int)(Query.Milliseconds(request, "waitMs", ApiLimits.WaitMsMax) ?? 0),
            Consistency = Query.Choice(request, "consistency", ReadGate.Linearizable, ReadGate.Leader, ReadGate.Local),
        };
    }

    private static LogPlace ReadBefore(HttpRequest request, bool isLast)
    {
        if (Query.Text(request, "before") is not { } text)
        {
            return LogPlace.End;
        }

        if (!isLast)
        {
            throw new ProblemException(Problem.InvalidArgument(
                "the query parameter \"before\" requires \"last\"; add last=N, or omit \"before\""));
        }

        return LogPlace.TryParse(Encoding.UTF8.GetBytes(text), out LogPlace place)
            ? place
            : throw new ProblemException(
                Problem.InvalidArgument($"the parameter \"before\" must be a position from an earlier response, such as 1234.5, not \"{text}\""));
    }
}

/// <summary>
/// Answers with <c>{"messages": [...], ...}</c>. A slow reader keeps a piece of its answer in memory, not all of it, and one
/// that takes nothing for 10 s is cut off.
/// </summary>
internal static class MessageListAnswer
{
    /// <param name="response">Where to write it.</param>
    /// <param name="messages">The messages.</param>
    /// <param name="writeMessage">Writes one of them.</param>
    /// <param name="writeEnd">Writes the fields behind them.</param>
    public static async Task WriteAsync<T>(
        HttpResponse response,
        IReadOnlyList<T> messages,
        Action<Utf8JsonWriter, T> writeMessage,
        Action<Utf8JsonWriter> writeEnd)
    {
        CancellationToken aborted = response.HttpContext.RequestAborted;
        response.ContentType = JsonAnswer.ContentType;
        var pending = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(pending, JsonText.Options);
        json.WriteStartObject();
        json.WriteStartArray("messages"u8);
        foreach (T message in messages)
        {
            writeMessage(json, message);
            if (json.BytesPending + pending.WrittenCount >= ApiLimits.AnswerPieceBytes)
            {
                await FlushAsync();
            }
        }

        json.WriteEndArray();
        writeEnd(json);
        json.WriteEndObject();
        await FlushAsync();

        async Task FlushAsync()
        {
            json.Flush();
            await PacedBody.WriteAsync(response, pending.WrittenMemory, aborted);
            pending.ResetWrittenCount();
        }
    }
}

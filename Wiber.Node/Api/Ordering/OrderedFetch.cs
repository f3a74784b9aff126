using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Ordering;

/// <summary>
/// <c>GET /v1/topics/{topic}/messages?order=timestamp</c>: messages by their corrected times, as far as they can go out by now.
/// </summary>
/// <remarks>
/// Answers <c>{"messages": [...], "cursor", "complete", "held"}</c>; go on with <c>cursor</c>. <c>held</c> says how many messages
/// wait for their window; <c>complete</c> that everything in the topic was looked at.
/// </remarks>
internal sealed class OrderedFetch(
    MessageBroker broker, NodeLimits limits, ReplicaStallWatch stall, OrderedReads reads, CancellationToken stopping)
{
    /// <summary>Reads of the log for one answer; the first that finds nothing ends it.</summary>
    private const int ReadsMax = 64;

    public async Task HandleAsync(HttpContext context, FetchQuery query, OrderQuery order, ulong? history)
    {
        if (broker.FindTopic(query.Topic) is null && query.WaitMs == 0)
        {
            throw new ProblemException(Problem.UnknownTopic(query.Topic));
        }

        var read = new TopicRead
        {
            Topic = query.Topic,
            Partition = query.Partition,
            Filter = query.Filter,
            SkipsCopy = SentBackRule.Choose(context.Request, broker),
            MessagesMax = ApiLimits.StreamMessagesMax,
            BytesMax = ApiLimits.StreamBytesMax,
        };
        OrderedStart start = order.Cursor is { } cursor
            ? OrderedStart.At(cursor)
            : OrderedStart.At(query.Start.Find(broker, query.Topic, query.Partition));
        using var feed = new OrderedFeed(broker, limits, reads, read, order.Limits, start);
        CancellationToken stalled = StalledReads.BeginLongPoll(stall, query.WaitMs);
        List<OrderedMessage> messages = await ReadAsync(feed, query, stalled, context.RequestAborted);
        if (messages.Count == 0 && feed.IsCaughtUp)
        {
            StalledReads.RejectIfStalled(stalled);
        }

        if (broker.FindTopic(query.Topic) is null)
        {
            throw new ProblemException(Problem.UnknownTopic(query.Topic));
        }

        // What is held belongs to the feed; an answer that is taken slowly must not keep it.
        string next = feed.Cursor.ToString();
        int held = feed.Status.Held;
        bool isComplete = feed.IsCaughtUp;
        feed.Dispose();
        using MemoryUse answer = limits.HoldAnswer(Caller.Of(context.Request), messages.Select(each => each.Message));

        // The binary format cannot mark a message as late.
        if (EncodedListAnswer.IsWanted(context.Request) && !messages.Exists(each => each.IsLate))
        {
            await EncodedListAnswer.WriteAsync(
                context.Response, messages.ConvertAll(each => each.Message), json => WriteEnd(json, next, history, isComplete, held));
            return;
        }

        await MessageListAnswer.WriteAsync(
            context.Response,
            messages,
            (json, message) => MessageJsonWriter.Write(json, query.Topic, message.Message, message.IsLate),
            json => WriteEnd(json, next, history, isComplete, held));
    }

    private static void WriteEnd(Utf8JsonWriter json, string cursor, ulong? history, bool isComplete, int held)
    {
        json.WriteString("cursor"u8, cursor);
        HistoryQuery.Write(json, history);
        json.WriteBoolean("complete"u8, isComplete);
        json.WriteNumber("held"u8, held);
    }

    private async Task<List<OrderedMessage>> ReadAsync(
        OrderedFeed feed, FetchQuery query, CancellationToken stalled, CancellationToken aborted)
    {
        var messages = new List<OrderedMessage>();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping, stalled);
        long deadline = Environment.TickCount64 + query.WaitMs;
        int readsLeft = ReadsMax;
        while (!TryFill(feed, messages, query) && readsLeft > 0)
        {
            int leftMs = (int)Math.Max(0, deadline - Environment.TickCount64);
            bool isToWait = feed.IsCaughtUp && messages.Count == 0 && leftMs > 0;
            bool isToGoOn = feed.IsRestoring || (!feed.IsCaughtUp && !feed.IsPageEmpty);
            if ((!isToWait && (!isToGoOn || feed.IsCaughtUp)) || !await WaitAsync(feed, leftMs, ended.Token, aborted))
            {
                break;
            }

            // Until it is where its cursor says, an answer would not get on.
            readsLeft -= isToGoOn && !feed.IsRestoring ? 1 : 0;
        }

        return messages;
    }

    /// <summary>Takes what can go out; true if the answer is full.</summary>
    private static bool TryFill(OrderedFeed feed, List<OrderedMessage> messages, FetchQuery query)
    {
        long bytes = messages.Sum(each => (long)each.Message.Bytes);
        while (messages.Count < query.Limit && bytes < query.BytesMax)
        {
            if (feed.TryTake() is not { } message)
            {
                return false;
            }

            bytes += message.Message.Bytes;

            // What is late was not held, and still lies in a piece of the log.
            messages.Add(message.IsLate ? message with { Message = message.Message.Copy() } : message);
        }

        return true;
    }

    /// <summary>False if the node stops or stalls: then what there is is answered.</summary>
    private static async Task<bool> WaitAsync(
        OrderedFeed feed, int timeoutMs, CancellationToken ended, CancellationToken aborted)
    {
        try
        {
            await feed.WaitAsync(timeoutMs, ended);
            return true;
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return false;
        }
    }
}

/// <summary>The parameters of a read in the order of corrected times.</summary>
/// <param name="Limits">How long and how much it holds back.</param>
/// <param name="Cursor">Where another ordered read ended, if it goes on there.</param>
internal sealed record OrderQuery(ReorderLimits Limits, OrderedCursor? Cursor)
{
    /// <summary>Names of the parameters.</summary>
    public static readonly string[] Names = ["order", "windowMs", "bufferMax"];

    /// <summary>Reads them; nothing if messages are to come in the order of the log.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cursorText">The cursor or the event id that the request gives, if any.</param>
    /// <exception cref="ProblemException">A parameter is unusable, or contradicts another.</exception>
    public static OrderQuery? Read(HttpRequest request, string? cursorText)
    {
        bool isMeant = cursorText is not null && OrderedCursor.IsMeant(cursorText);
        if (Query.Choice(request, "order", "log", "timestamp") == "log")
        {
            if (Names.FirstOrDefault(name => name != "order" && request.Query.ContainsKey(name)) is { } name)
            {
                throw new ProblemException(Problem.InvalidArgument($"query parameter {name} requires order=timestamp"));
            }

            return isMeant
                ? throw new ProblemException(Problem.InvalidArgument(
                    $"cursor \"{cursorText}\" was issued for a read with order=timestamp; add order=timestamp to the request"))
                : null;
        }

        OrderedCursor? cursor = null;
        if (isMeant && !OrderedCursor.TryParse(cursorText!, out cursor))
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"cursor \"{cursorText}\" is malformed; pass it exactly as a response or an event returned it"));
        }

        int? windowMs = (int?)Query.Milliseconds(request, "windowMs", ReorderLimits.WindowMsMax);
        if (windowMs is { } given && cursor is not null && cursor.WindowMs != given)
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"the cursor was issued for windowMs={cursor.WindowMs}, not {given}; "
                + "use the same window, because the order depends on it"));
        }

        int countMax = (int)(Query.Number(request, "bufferMax", 1, ReorderLimits.CountMost) ?? ReorderLimits.CountDefault);
        return new OrderQuery(
            ReorderLimits.Of(windowMs ?? cursor?.WindowMs ?? ReorderLimits.WindowMsDefault, countMax), cursor);
    }
}

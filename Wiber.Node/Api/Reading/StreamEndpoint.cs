using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// <c>GET /v1/topics/{topic}/stream</c>: history from where the reader asks, then every new message as it comes, without a gap
/// between the two; of one partition or of all in the order of the log, all messages or those that match a filter. Server-sent
/// events, or a WebSocket if the client asks to upgrade; each event or frame is a message object.
/// </summary>
/// <remarks>
/// Begins at <c>offset</c>, <c>cursor</c>, <c>from</c> or <c>since</c>, by default <c>from=latest</c>; server-sent events
/// resume by
/// <c>Last-Event-ID</c>. With <c>order=timestamp</c> messages come by their corrected times, see <see cref="OrderedFeed"/>. A
/// reader that takes nothing for 10 s is cut off. Errors: 400 invalid_topic, invalid_argument, 410 unknown_position, 503 no_leader,
/// overloaded, not_ready. The stream ends when the node stalls, see <see cref="StalledReads"/>.
/// </remarks>
internal sealed class StreamEndpoint(
    MessageBroker broker, NodeLimits limits, ReplicaStallWatch stall, ReadGate gate, OrderedReads ordered, CancellationToken stopping)
{
    private const string LastEventId = "Last-Event-ID";

    private static readonly string[] Names =
        ["offset", "cursor", "from", "since", "partition", HistoryQuery.Name, .. FilterQuery.Names, .. OrderQuery.Names];

    public async Task HandleAsync(HttpContext context)
    {
        string topic = Query.Topic(context);
        Query.AllowOnly(context.Request, Names);
        int? partition = Query.Partition(context.Request);
        var read = new TopicRead
        {
            Topic = topic,
            Partition = partition,
            Filter = FilterQuery.Read(context.Request),
            SkipsCopy = SentBackRule.Choose(context.Request, broker),
            MessagesMax = ApiLimits.StreamMessagesMax,
            BytesMax = ApiLimits.StreamBytesMax,
        };
        var order = OrderQuery.Read(context.Request, FindCursorText(context.Request));
        StartOffset start = ReadStart(context.Request, partition, order?.Cursor);
        gate.RequireState();
        CancellationToken stalled = StalledReads.BeginStream(context.Request, stall);
        if (start.Kind == StartKind.Latest)
        {
            await gate.TryConfirmAsync(context.RequestAborted);
        }

        await StartQuery.RequireAsync(context, broker, gate, (topic, partition), start, order?.Cursor);
        using LimitUse stream = limits.OpenStream();
        using IMessageFeed source = CreateFeed(read, start, order, Caller.Of(context.Request).Grant?.Name);

        if (context.WebSockets.IsWebSocketRequest)
        {
            source.RequirePartition();
            using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
            await new WebSocketStream(context, socket, source).RunAsync(stopping, stalled);
        }
        else
        {
            await new ServerSentEvents(context.Response, source).RunAsync(context.RequestAborted, stopping, stalled);
        }
    }

    private IMessageFeed CreateFeed(TopicRead read, StartOffset start, OrderQuery? order, string? owner)
    {
        if (order is null)
        {
            return new MessageSource(broker, limits, read, start.Find(broker, read.Topic, read.Partition)) { Owner = owner };
        }

        OrderedStart from = order.Cursor is { } cursor
            ? OrderedStart.At(cursor)
            : OrderedStart.At(start.Find(broker, read.Topic, read.Partition));
        return new OrderedFeed(broker, limits, ordered, read, order.Limits, from);
    }

    /// <summary>
    /// The browser's own way to resume comes first: it repeats the original address, whose start is out of date by then.
    /// </summary>
    private static string? FindCursorText(HttpRequest request) =>
        request.Headers.TryGetValue(LastEventId, out Microsoft.Extensions.Primitives.StringValues id)
            ? id.ToString()
            : Query.Text(request, "cursor");

    private static StartOffset ReadStart(HttpRequest request, int? partition, OrderedCursor? ordered)
    {
        if (ordered is not null)
        {
            return new StartOffset(StartKind.Cursor, Cursor: ordered.Low);
        }

        if (request.Headers.TryGetValue(LastEventId, out Microsoft.Extensions.Primitives.StringValues id))
        {
            return TryParseEventId(id.ToString(), partition, out TopicCursor? cursor)
                ? new StartOffset(StartKind.Cursor, Cursor: cursor)
                : throw new ProblemException(Problem.InvalidArgument(
                    partition is null
                        ? $"Last-Event-ID must be the id of an event, such as 7~0:12 or 7~0-12.1-40, not \"{id}\""
                        : $"Last-Event-ID must be the id of an event from partition {partition}, "
                            + $"such as 7~{partition}:12, not \"{id}\""));
        }

        return StartQuery.IsIn(request) ? StartQuery.Read(request) : new StartOffset(StartKind.Latest);
    }

    private static bool TryParseEventId(string id, int? partition, [NotNullWhen(true)] out TopicCursor? cursor)
    {
        cursor = null;
        if (!TopicCursor.TryTakeTopicNumber(id, out int? topicNumber, out ReadOnlySpan<char> place))
        {
            return false;
        }

        int colon = place.IndexOf(':');
        if (colon > 0
            && int.TryParse(place[..colon], NumberStyles.None, CultureInfo.InvariantCulture, out int sent)
            && sent == (partition ?? sent)
            && long.TryParse(place[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out long last)
            && last < long.MaxValue)
        {
            cursor = new TopicCursor { TopicNumber = topicNumber, [sent] = last + 1 };
            return true;
        }

        return partition is null && TopicCursor.TryParse(id, out cursor);
    }
}

/// <summary>A stream of messages as server-sent events (WHATWG HTML, section 9.2).</summary>
internal sealed class ServerSentEvents(HttpResponse response, IMessageFeed source)
{
    public const string MediaType = "text/event-stream";

    /// <summary>A buffer that a large message made larger is not kept.</summary>
    private const int KeptBytesMax = 4 * ApiLimits.AnswerPieceBytes;

    private ArrayBufferWriter<byte> _events = new();

    public async Task RunAsync(CancellationToken aborted, CancellationToken stopping, CancellationToken stalled)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(ended.Token, stalled);
        IEnumerable<StoredMessage> messages = source.Take();
        response.ContentType = MediaType;
        response.Headers.CacheControl = "no-cache";

        // nginx holds answers back until a buffer is full, unless they say that they are none for that.
        response.Headers["X-Accel-Buffering"] = "no";
        if (HeadRequests.IsHead(response))
        {
            return;
        }

        try
        {
            await FlushAsync(ended.Token);
            while (true)
            {
                if (!await WriteEventsAsync(messages, ended.Token)
                    && !await source.WaitAsync(ApiLimits.StreamKeepAliveMs, waiting.Token))
                {
                    _events.Write(": nothing new\n\n"u8);
                    await FlushAsync(ended.Token);
                }

                messages = source.Take();
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested && !aborted.IsCancellationRequested)
        {
            // The node stops; the stream ends and the client resumes at another one.
        }
        catch (OperationCanceledException) when (stalled.IsCancellationRequested && !ended.IsCancellationRequested)
        {
            // A comment, because clients take every data line for a message.
            Encoding.UTF8.GetBytes($": {StalledReads.Problem.Code}: {StalledReads.Problem.Detail}\n\n", _events);
            await FlushAsync(aborted);
        }
    }

    /// <summary>Writes an event for each; false if there are none.</summary>
    private async Task<bool> WriteEventsAsync(IEnumerable<StoredMessage> messages, CancellationToken ended)
    {
        bool isAny = false;
        using var json = new Utf8JsonWriter(_events, JsonText.Options);
        foreach (StoredMessage message in messages)
        {
            isAny = true;
            Encoding.ASCII.GetBytes($"event: message\nid: {source.Resume(message)}\ndata: ", _events);
            json.Reset(_events);
            source.WriteJson(json, message);
            json.Flush();
            _events.Write("\n\n"u8);
            if (_events.WrittenCount >= ApiLimits.AnswerPieceBytes)
            {
                await FlushAsync(ended);
            }
        }

        if (_events.WrittenCount > 0)
        {
            await FlushAsync(ended);
        }

        return isAny;
    }

    private async Task FlushAsync(CancellationToken ended)
    {
        await PacedBody.WriteAsync(response, _events.WrittenMemory, ended);
        if (_events.Capacity > KeptBytesMax)
        {
            _events = new ArrayBufferWriter<byte>();
        }

        _events.ResetWrittenCount();
    }
}

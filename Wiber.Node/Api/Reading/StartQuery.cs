using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Reading;

/// <summary>The parameters that say where a read begins.</summary>
internal static class StartQuery
{
    private static readonly string[] Names = ["offset", "cursor", "from", "since"];

    /// <summary>Whether any of them is given.</summary>
    public static bool IsIn(HttpRequest request) => Names.Any(request.Query.ContainsKey);

    /// <summary>
    /// Reads <c>offset</c>, <c>cursor</c>, <c>from</c> or <c>since</c>, of which at most one may be given; by default the first
    /// message.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="ordered">The cursor, if it is that of an ordered read.</param>
    public static StartOffset Read(HttpRequest request, OrderedCursor? ordered = null)
    {
        if (Names.Count(request.Query.ContainsKey) > 1)
        {
            throw new ProblemException(Problem.InvalidArgument("specify only one of offset, cursor, from and since"));
        }

        if (Query.Number(request, "offset", 0, long.MaxValue) is { } offset)
        {
            return new StartOffset(StartKind.Offset, offset);
        }

        if (ordered is not null)
        {
            return new StartOffset(StartKind.Cursor, Cursor: ordered.Low);
        }

        if (Query.Text(request, "cursor") is { } text)
        {
            return TopicCursor.TryParse(text, out TopicCursor? cursor)
                ? new StartOffset(StartKind.Cursor, Cursor: cursor)
                : throw new ProblemException(Problem.InvalidArgument(
                    $"cursor must be a value from an earlier response, such as 7~0-12.1-40, not \"{text}\""));
        }

        if (Query.Time(request, "since") is { } timestampUs)
        {
            return new StartOffset(StartKind.Time, timestampUs);
        }

        return new StartOffset(
            Query.Choice(request, "from", "earliest", "latest") == "latest" ? StartKind.Latest : StartKind.Earliest);
    }

    /// <summary>
    /// Refuses a start that does not fit to the topic's partitions, and a cursor that this cluster never gave. One of an earlier
    /// topic of the name fits: the topic is read from its first message then.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="broker">Where the messages are.</param>
    /// <param name="gate">Tells whether the node is behind.</param>
    /// <param name="read">What is to be read.</param>
    /// <param name="start">Where to begin.</param>
    /// <param name="ordered">The cursor, if it is that of an ordered read.</param>
    /// <exception cref="ProblemException">
    /// It names a partition that is not there, or none where it must; or it is of another cluster, or of a node that is ahead.
    /// </exception>
    public static async Task RequireAsync(
        HttpContext context,
        MessageBroker broker,
        ReadGate gate,
        (string Topic, int? Partition) read,
        StartOffset start,
        OrderedCursor? ordered)
    {
        if (broker.FindBounds(read.Topic, read.Partition ?? 0) is null)
        {
            await gate.ConfirmAbsenceAsync(context.RequestAborted);
        }

        TopicCursor? position = start.Kind == StartKind.Offset
            ? TopicCursor.At(read.Partition ?? 0, start.Value)
            : ordered?.Reached ?? start.Cursor;
        await HistoryQuery.RequireAsync(context, broker, gate, read.Topic, position);

        // Without the topic's number it is a place that a reader chose, which may be yet to come. With it, the reader comes from a node
        // that is ahead of this one, or from another cluster, which only a majority can tell.
        if (position is { TopicNumber: not null } cursor
            && !broker.HasReached(read.Topic, cursor)
            && await gate.TryConfirmAsync(context.RequestAborted)
            && !broker.HasReached(read.Topic, cursor))
        {
            throw new ProblemException(Problem.UnknownPosition(read.Topic));
        }

        Require(broker, read.Topic, read.Partition, start);
    }

    private static void Require(MessageBroker broker, string topic, int? partition, StartOffset start)
    {
        TopicMetadata? known = broker.FindTopic(topic);
        int count = known?.Partitions.Count ?? 0;
        if (start.Kind == StartKind.Offset && partition is null && count > 1)
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"an offset applies to one partition, but topic \"{topic}\" has {count} partitions; "
                + "add the \"partition\" parameter, or use \"cursor\" instead of \"offset\""));
        }

        if (start.Cursor is { TopicNumber: { } number } cursor && number != known?.Number)
        {
            // The cursor is of an earlier topic, or this node does not have the later one yet.
            if (!broker.HasReached(topic, cursor))
            {
                throw new ProblemException(Problem.NotReady(
                    $"this node has not yet replicated the topic \"{topic}\" that the cursor refers to; "
                    + "retry shortly, or read from another node"));
            }

            return;
        }

        if (start.Kind == StartKind.Cursor && count > 0 && start.Cursor!.LastPartition >= count)
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"the cursor refers to partition {start.Cursor.LastPartition}, but topic \"{topic}\" has only {count} partitions, "
                + "numbered from 0"));
        }

        if (start.Kind == StartKind.Cursor && partition is { } one && !start.Cursor!.Covers(one))
        {
            throw new ProblemException(
                Problem.InvalidArgument($"cursor {start.Cursor} contains no offset for partition {one}; "
                    + "omit partition, or use a cursor from a read of that partition"));
        }
    }
}

/// <summary>What <see cref="StartOffset"/> counts by.</summary>
internal enum StartKind
{
    /// <summary>An offset of one partition.</summary>
    Offset,

    /// <summary>An offset for each partition.</summary>
    Cursor,

    Earliest,
    Latest,

    /// <summary>Microseconds since 1970.</summary>
    Time,
}

/// <summary>Where a reader wants to begin: an offset, a cursor, the first message, behind the last one, or a time.</summary>
internal readonly record struct StartOffset(StartKind Kind, long Value = 0, TopicCursor? Cursor = null)
{
    /// <summary>The offsets that this is now.</summary>
    public TopicCursor Find(MessageBroker broker, string topic, int? partition) => Kind switch
    {
        StartKind.Offset => TopicCursor.At(partition ?? 0, Value),
        StartKind.Cursor => Cursor!,
        StartKind.Earliest => TopicCursor.Start,
        StartKind.Latest => broker.FindEnd(topic, partition),
        _ => broker.FindByTime(topic, partition, Value),
    };
}

/// <summary>The parameters that say which messages are wanted; all that are given must hold.</summary>
internal static class FilterQuery
{
    /// <summary>Names of the parameters.</summary>
    public static readonly string[] Names = ["sender", "recipient", "key", "keyBase64", "id", "header", "text", "until", "current"];

    private const int HeadersMax = 16;
    private const int TextBytesMax = 1024;

    /// <exception cref="ProblemException">A parameter is unusable, or the caller may not read with this filter.</exception>
    public static ReadFilter Read(HttpRequest request, long? fromUs = null) =>
        Read(request, Caller.Of(request), Query.Topic(request.HttpContext), fromUs);

    /// <summary>Parses a query string that is part of a request body.</summary>
    /// <exception cref="ProblemException">A parameter is unusable, or the caller may not read with this filter.</exception>
    public static ReadFilter Parse(string query, Caller caller, string topic)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        request.QueryString = new QueryString($"?{query}");
        Query.AllowOnly(request, Names);
        return Read(request, caller, topic, fromUs: null);
    }

    private static ReadFilter Read(HttpRequest request, Caller caller, string topic, long? fromUs)
    {
        byte[]? text = Query.Utf8(request, "text", TextBytesMax);
        HeaderCondition[] headers = ReadHeaders(request);
        return new ReadFilter
        {
            IsVisible = Authorization.Narrow(caller, topic, headers),
            Sender = Query.Utf8(request, "sender", MessageBatchLimits.SenderBytesMax),
            Recipient = Query.Utf8(request, "recipient", MessageBatchLimits.RecipientBytesMax),
            Key = ReadKey(request),
            Current = ReadCurrent(request),
            Id = Query.Utf8(request, "id", MessageBatchLimits.IdBytesMax),
            Headers = headers,
            Text = text is null ? null : new TextPattern(text),
            FromUs = fromUs ?? long.MinValue,
            UntilUs = Query.Time(request, "until") ?? long.MaxValue,
        };
    }

    /// <exception cref="ProblemException">The filter selects current values, and the topic has no complete key index.</exception>
    public static void RequireApplicable(MessageBroker broker, string topic, ReadFilter filter)
    {
        if (filter.Current && broker.FindTopic(topic) is { Config.Compaction: null })
        {
            throw new ProblemException(Problem.InvalidArgument(
                $"topic \"{topic}\" is not compacted, so it has no current values; read the last message of a key instead"));
        }

        if (filter.Current)
        {
            CompactionSettings.RequireIndexed(broker, topic);
        }
    }

    private static bool ReadCurrent(HttpRequest request)
    {
        // An ordered read resumes by reading its buffered messages again, so its filter must not depend on time.
        bool isCurrent = Query.Choice(request, "current", "false", "true") == "true";
        return isCurrent && Query.Text(request, "order") == "timestamp"
            ? throw new ProblemException(Problem.InvalidArgument("current values cannot be read in timestamp order; use log order"))
            : isCurrent;
    }

    private static byte[]? ReadKey(HttpRequest request)
    {
        byte[]? text = Query.Utf8(request, "key", MessageBatchLimits.WideKeyBytesMax);
        byte[]? bytes = Query.Base64(request, "keyBase64");
        return text is null || bytes is null
            ? text ?? bytes
            : throw new ProblemException(Problem.InvalidArgument("key and keyBase64 cannot be used together; specify one of them"));
    }

    private static HeaderCondition[] ReadHeaders(HttpRequest request)
    {
        string?[] headers = request.Query["header"].ToArray();
        return headers.Length <= HeadersMax
            ? Array.ConvertAll(headers, ReadHeader)
            : throw new ProblemException(
                Problem.InvalidArgument($"the header filter is specified {headers.Length} times; the limit is {HeadersMax}"));
    }

    private static HeaderCondition ReadHeader(string? header)
    {
        int colon = header?.IndexOf(':', StringComparison.Ordinal) ?? -1;
        return colon > 0
            ? new HeaderCondition(
                Query.Utf8(header![..colon], "the name in the header filter", MessageBatchLimits.WideHeaderNameBytesMax),
                Query.Utf8(header[(colon + 1)..], "the value in the header filter", MessageBatchLimits.WideHeaderValueBytesMax))
            : throw new ProblemException(
                Problem.InvalidArgument($"the header filter must have the form name:value, such as header=trace:7, not \"{header}\""));
    }
}

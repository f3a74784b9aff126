using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Messages;

namespace Wiber.Protocol.Messages;

/// <summary>Creates the spans of the client and of Hosting, and carries their context in message headers.</summary>
internal static class MessageSpans
{
    public static readonly ActivitySource Source = new("Wiber.Client");

    /// <summary>OpenTelemetry's default limit.</summary>
    private const int LinksMax = 128;

    /// <summary>Runs a publish in a span. If the source creates none, the messages carry the caller's context.</summary>
    public static async Task<T> SendAsync<T>(
        ActivitySource source,
        string topic,
        IReadOnlyList<OutgoingMessage> messages,
        Func<IReadOnlyList<OutgoingMessage>, Task<T>> send)
    {
        using Activity? activity = source.HasListeners()
            ? source.StartActivity(
                $"send {topic}", ActivityKind.Producer, default(ActivityContext), TagsOf("send", topic), LinksOf(messages))
            : null;
        activity?.SetTag("messaging.batch.message_count", messages.Count > 1 ? messages.Count : null);
        try
        {
            T result = await send(AddContext(messages)).ConfigureAwait(false);
            PublishAnswer? stored = result is IReadOnlyList<PublishAnswer> and [var only] ? only : result as PublishAnswer;
            if (activity is not null && stored is not null)
            {
                SetPosition(activity, stored.Partition, stored.Offset, stored.Id);
            }

            return result;
        }
        catch (Exception error)
        {
            SetError(activity, error);
            throw;
        }
    }

    /// <summary>Starts a child of the span that published a message. Returns null if there is no listener and no context.</summary>
    public static Activity? StartConsume(ActivitySource source, string operation, Message message, string? group)
    {
        DistributedContextPropagator propagator = DistributedContextPropagator.Current;
        propagator.ExtractTraceIdAndState(message, FindHeader, out string? parent, out string? state);
        KeyValuePair<string, string?>[] baggage = [.. propagator.ExtractBaggage(message, FindHeader) ?? []];
        bool hasContext = parent is not null || baggage.Length > 0;
        if (!hasContext && !source.HasListeners())
        {
            return null;
        }

        string name = $"{operation} {message.Topic}";
        TagList tags = TagsOf(operation, message.Topic, group);
        ActivityContext.TryParse(parent, state, isRemote: true, out ActivityContext context);
        ActivityKind kind = operation == "receive" ? ActivityKind.Client : ActivityKind.Consumer;
        Activity? activity = source.StartActivity(name, kind, context, tags);
        if (activity is null && hasContext)
        {
            // As in ASP.NET Core, the context reaches the handler and its logs even if nothing collects spans.
            activity = new Activity(name) { TraceStateString = state };
            activity = (parent is null ? activity : activity.SetParentId(parent)).Start();
            foreach ((string key, object? value) in tags)
            {
                activity.SetTag(key, value);
            }
        }

        foreach ((string key, string? value) in baggage)
        {
            activity?.AddBaggage(key, value);
        }

        SetPosition(activity, message.Partition, message.Offset, message.Id);
        return activity;
    }

    /// <summary>Returns the messages with the context of the current activity in their headers.</summary>
    public static IReadOnlyList<OutgoingMessage> AddContext(IReadOnlyList<OutgoingMessage> messages)
    {
        if (Activity.Current is not { } activity)
        {
            return messages;
        }

        var context = new List<MessageHeader>();
        DistributedContextPropagator.Current.Inject(
            activity, context, static (carrier, name, value) => ((List<MessageHeader>)carrier!).Add(new MessageHeader(name, value)));
        List<OutgoingMessage> traced = messages is SplittableMessages ? new SplittableMessages(messages.Count) : new List<OutgoingMessage>(messages.Count);
        traced.AddRange(messages.Select(message => AddContext(message, context)));
        return traced;
    }

    public static void SetError(Activity? activity, Exception error) =>
        activity?.SetTag("error.type", TypeOf(error)).SetStatus(ActivityStatusCode.Error, error.Message);

    /// <summary>Returns the attributes that spans and metrics share.</summary>
    public static TagList TagsOf(string operation, string topic, string? group = null, Exception? error = null)
    {
        var tags = new TagList
        {
            { "messaging.system", "wiber" },
            { "messaging.operation.name", operation },
            { "messaging.operation.type", operation },
            { "messaging.destination.name", topic },
        };
        if (group is not null)
        {
            tags.Add("messaging.consumer.group.name", group);
        }

        if (error is not null)
        {
            tags.Add("error.type", TypeOf(error));
        }

        return tags;
    }

    private static OutgoingMessage AddContext(OutgoingMessage message, List<MessageHeader> context)
    {
        // A copy and a resend must equal their original, an invalid message is rejected later, and the caller's headers win.
        bool staysUnchanged = context.Count == 0
            || message is not { IsCopy: false, FirstTry: null }
            || message.FindContradiction() is not null
            || (message.HeaderList?.Count ?? message.Headers?.Count) + context.Count > MessageBatchLimits.HeadersMax
            || ContextOf(message) != default;
        return staysUnchanged ? message : message.WithHeaders([.. context.Where(header => HeaderOf(message, header.Name) is null)]);
    }

    private static List<ActivityLink> LinksOf(IReadOnlyList<OutgoingMessage> messages) =>
    [
        .. messages.Select(ContextOf).Where(each => each != default).Distinct().Take(LinksMax).Select(each => new ActivityLink(each)),
    ];

    private static ActivityContext ContextOf(OutgoingMessage message)
    {
        DistributedContextPropagator.Current.ExtractTraceIdAndState(message, FindHeader, out string? parent, out string? state);
        return ActivityContext.TryParse(parent, state, out ActivityContext context) ? context : default;
    }

    private static void SetPosition(Activity? activity, int partition, long? offset, string? id) => activity?
        .SetTag("messaging.destination.partition.id", partition.ToString(CultureInfo.InvariantCulture))
        .SetTag("messaging.wiber.message.offset", offset)
        .SetTag("messaging.message.id", id);

    private static string? TypeOf(Exception error) => (error as WiberApiException)?.Code ?? error.GetType().FullName;

    private static void FindHeader(object? carrier, string name, out string? value, out IEnumerable<string>? values) =>
        (value, values) = (HeaderOf(carrier, name), null);

    private static string? HeaderOf(object? message, string name) => message switch
    {
        Message received => received.FindHeader(name),
        OutgoingMessage { HeaderList: { } list } => MessageHeader.ToTexts(list).GetValueOrDefault(name),
        OutgoingMessage outgoing => outgoing.Headers?.GetValueOrDefault(name),
        _ => null,
    };
}

using System.Diagnostics;
using System.Globalization;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>
/// Provides distributed tracing from publisher to handler. Message headers carry the W3C trace context, and spans follow the
/// OpenTelemetry semantic conventions for messaging.
/// </summary>
public static class MessageTrace
{
    /// <summary>
    /// The name of the activity source. Call <c>AddSource(MessageTrace.SourceName)</c> to collect its spans with OpenTelemetry.
    /// </summary>
    public const string SourceName = "Wiber.Client.Hosting";

    private static readonly ActivitySource Source = new(SourceName);

    internal static Activity? StartSend(string topic) =>
        Describe(Source.StartActivity($"send {topic}", ActivityKind.Producer), "send", topic);

    /// <summary>The span of a message that is handled: a child of the one that published it.</summary>
    internal static Activity? StartProcess(Message message, string group)
    {
        DistributedContextPropagator.Current.ExtractTraceIdAndState(message.Headers, Find, out string? parent, out string? state);
        ActivityContext.TryParse(parent, state, isRemote: true, out ActivityContext context);
        KeyValuePair<string, string?>[] baggage = [.. DistributedContextPropagator.Current.ExtractBaggage(message.Headers, Find) ?? []];
        string name = $"process {message.Topic}";
        Activity? activity = Source.StartActivity(name, ActivityKind.Consumer, context);
        if (activity is null && (parent is not null || baggage.Length > 0))
        {
            // As in ASP.NET Core, the context reaches the handler and its logs even if nothing collects spans.
            activity = new Activity(name) { TraceStateString = state };
            activity = (parent is null ? activity : activity.SetParentId(parent)).Start();
        }

        foreach ((string key, string? value) in baggage)
        {
            activity?.AddBaggage(key, value);
        }

        Describe(activity, "process", message.Topic);
        activity?.SetTag("messaging.consumer.group.name", group);
        NotePlace(activity, message.Partition, message.Offset, message.Id);
        return activity;
    }

    /// <summary>What a message carries of a trace; null if there is none.</summary>
    internal static IReadOnlyDictionary<string, string>? HeadersOf(Activity? activity)
    {
        if (activity is null)
        {
            return null;
        }

        var headers = new Dictionary<string, string>();
        DistributedContextPropagator.Current.Inject(
            activity, headers, static (carrier, name, value) => ((Dictionary<string, string>)carrier!)[name] = value);
        return headers.Count > 0 ? headers : null;
    }

    internal static void NotePlace(Activity? activity, int? partition, long? offset, string? id)
    {
        activity?.SetTag("messaging.destination.partition.id", partition?.ToString(CultureInfo.InvariantCulture));
        activity?.SetTag("messaging.wiber.message.offset", offset);
        activity?.SetTag("messaging.message.id", id);
    }

    internal static void NoteError(Activity? activity, Exception error)
    {
        activity?.SetTag("error.type", (error as WiberApiException)?.Code ?? error.GetType().FullName);
        activity?.SetStatus(ActivityStatusCode.Error, error.Message);
    }

    private static Activity? Describe(Activity? activity, string operation, string topic)
    {
        activity?.SetTag("messaging.system", "wiber");
        activity?.SetTag("messaging.operation.name", operation);
        activity?.SetTag("messaging.operation.type", operation);
        activity?.SetTag("messaging.destination.name", topic);
        return activity;
    }

    private static void Find(object? carrier, string name, out string? value, out IEnumerable<string>? values)
    {
        value = null;
        values = null;
        (carrier as IReadOnlyDictionary<string, string>)?.TryGetValue(name, out value);
    }
}

using System.Diagnostics;
using System.Diagnostics.Metrics;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Telemetry;

/// <summary>
/// Records the client's operations as metrics and spans, named by OpenTelemetry's conventions for messaging. Callers check the
/// properties first, so that without a listener they neither allocate nor read a clock.
/// </summary>
internal static class ClientTelemetry
{
    private static readonly Meter Meter = new(MessageSpans.Source.Name);
    private static readonly Counter<long> Sent = Meter.CreateCounter<long>("messaging.client.sent.messages", "{message}");
    private static readonly Counter<long> Consumed = Meter.CreateCounter<long>("messaging.client.consumed.messages", "{message}");
    private static readonly Histogram<double> SendDuration = Meter.CreateHistogram<double>("messaging.client.operation.duration", "s");
    private static readonly Histogram<double> ProcessDuration = Meter.CreateHistogram<double>("messaging.process.duration", "s");

    public static bool IsTracing => MessageSpans.Source.HasListeners();

    public static bool RecordsSend => IsTracing || Sent.Enabled || SendDuration.Enabled;

    public static bool RecordsReceive => IsTracing || Consumed.Enabled;

    public static bool RecordsProcess => RecordsReceive || ProcessDuration.Enabled;

    /// <summary>A typed topic of Hosting starts the span before it calls the client.</summary>
    private static bool IsInSendSpan =>
        Activity.Current is { Kind: ActivityKind.Producer, Source.Name: "Wiber.Client" or "Wiber.Client.Hosting" };

    public static async Task<T> SendAsync<T>(
        string topic, IReadOnlyList<OutgoingMessage> messages, Func<IReadOnlyList<OutgoingMessage>, Task<T>> send)
    {
        ArgumentNullException.ThrowIfNull(messages);
        long start = Stopwatch.GetTimestamp();
        int count = messages.Count;
        Exception? failure = null;
        try
        {
            return await (IsTracing && !IsInSendSpan ? MessageSpans.SendAsync(MessageSpans.Source, topic, messages, send) : send(messages))
                .ConfigureAwait(false);
        }
        catch (Exception error)
        {
            failure = error;
            throw;
        }
        finally
        {
            TagList tags = MessageSpans.TagsOf("send", topic, error: failure);
            Sent.Add(count, tags);
            SendDuration.Record(Stopwatch.GetElapsedTime(start).TotalSeconds, tags);
        }
    }

    /// <summary>Names the node of an attempt in the span of its publish, if there is one. The last attempt decides.</summary>
    public static void NoteServer(Uri node)
    {
        if (IsInSendSpan)
        {
            Activity.Current!.SetTag("server.address", node.IdnHost).SetTag("server.port", node.Port);
        }
    }

    /// <summary>Records a message that is returned to the caller instead of passed to a handler.</summary>
    public static Message Receive(Message message, string? group = null)
    {
        if (RecordsReceive)
        {
            RecordReceive(message, group);
        }

        return message;
    }

    public static async Task<FetchAnswer> ReceiveAsync(Task<FetchAnswer> fetching)
    {
        FetchAnswer page = await fetching.ConfigureAwait(false);
        foreach (Message message in page.Messages)
        {
            RecordReceive(message, group: null);
        }

        return page;
    }

    /// <summary>Returns a handler that records each attempt while there is a listener.</summary>
    public static Func<Message, CancellationToken, Task> Instrument(
        Func<Message, CancellationToken, Task> handle, string group, bool hasOwnSpan) =>
        (message, token) => RecordsProcess ? ProcessAsync(handle, message, group, hasOwnSpan, token) : handle(message, token);

    private static void RecordReceive(Message message, string? group)
    {
        using Activity? activity = IsTracing ? MessageSpans.StartConsume(MessageSpans.Source, "receive", message, group) : null;
        Consumed.Add(1, MessageSpans.TagsOf("receive", message.Topic, group));
    }

    private static async Task ProcessAsync(
        Func<Message, CancellationToken, Task> handle, Message message, string group, bool hasOwnSpan, CancellationToken token)
    {
        using Activity? activity =
            IsTracing && !hasOwnSpan ? MessageSpans.StartConsume(MessageSpans.Source, "process", message, group) : null;
        Consumed.Add(1, MessageSpans.TagsOf("process", message.Topic, group));
        long start = Stopwatch.GetTimestamp();
        Exception? failure = null;
        try
        {
            await handle(message, token).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            failure = error;
            MessageSpans.SetError(activity, error);
            throw;
        }
        finally
        {
            ProcessDuration.Record(
                Stopwatch.GetElapsedTime(start).TotalSeconds, MessageSpans.TagsOf("process", message.Topic, group, failure));
        }
    }
}

using System.Globalization;
using Wiber.Client.Messages;

namespace Wiber.Client.Api;

/// <summary>
/// Where the answer to a request goes, and until when somebody waits for it. A request says it in its headers
/// (<see cref="ReplyHeaders"/>), so any program can send requests and answers.
/// </summary>
public sealed record ReplyAddress
{
    /// <summary>The topic that <see cref="WiberClient.RequestAsync"/> names. What is in it is kept for ten minutes.</summary>
    public const string RepliesTopic = "wiber.replies";

    /// <summary>The topic for the answer.</summary>
    public required string Topic { get; init; }

    /// <summary>The partition for the answer; null lets the node choose.</summary>
    public int? Partition { get; init; }

    /// <summary>What the answer carries, so that the requester knows it.</summary>
    public required string CorrelationId { get; init; }

    /// <summary>When nobody waits any more, by the cluster's clock; null if the request does not say.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>What a message says of its answer; null if it asks for none.</summary>
    public static ReplyAddress? Find(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        IReadOnlyDictionary<string, string> headers = MessageHeader.ToTexts(message.GetHeaders());
        if (!headers.TryGetValue(ReplyHeaders.ReplyTo, out string? topic)
            || !TopicName.TryValidate(topic, out _)
            || FindCorrelation(message) is not { } correlation)
        {
            return null;
        }

        return new ReplyAddress
        {
            Topic = topic,
            Partition = (int?)ReadNumber(headers, ReplyHeaders.Partition, int.MaxValue),
            CorrelationId = correlation.FindText() ?? Convert.ToBase64String(correlation.Bytes!.Value.Span),
            Deadline = ReadNumber(headers, ReplyHeaders.TimeoutMs, (long)RequestOptions.TimeoutMax.TotalMilliseconds) is { } ms
                ? message.Timestamp?.AddMilliseconds(ms)
                : null,
        };
    }

    /// <summary>The last correlation header that has a value, which can be binary.</summary>
    internal static MessageHeader? FindCorrelation(Message message) => message.GetHeaders()
        .Where(header => header is { Name: ReplyHeaders.CorrelationId, IsNull: false }).Cast<MessageHeader?>().LastOrDefault();

    private static long? ReadNumber(IReadOnlyDictionary<string, string> headers, string name, long max) =>
        long.TryParse(headers.GetValueOrDefault(name), NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number <= max
            ? number
            : null;
}

/// <summary>The names of the headers of requests and answers.</summary>
public static class ReplyHeaders
{
    /// <summary>Of a request: the topic for the answer.</summary>
    public const string ReplyTo = "reply-to";

    /// <summary>Of a request: the partition for the answer.</summary>
    public const string Partition = "reply-partition";

    /// <summary>Of a request: for how many milliseconds somebody waits for the answer, from the time at which it was stored.</summary>
    public const string TimeoutMs = "reply-timeout-ms";

    /// <summary>Of a request and its answer: what tells it from others.</summary>
    public const string CorrelationId = "correlation-id";
}

/// <summary>How a request is sent.</summary>
public sealed record RequestOptions
{
    /// <summary>The longest time to wait for an answer: an hour.</summary>
    public static readonly TimeSpan TimeoutMax = TimeSpan.FromHours(1);

    /// <summary>How long to wait for the answer. Default 10 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);
}

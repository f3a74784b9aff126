using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Api;

/// <summary>
/// Represents the destination and deadline for the reply to a request. They are stored in the request's headers
/// (such as <c>reply-to</c> and <c>correlation-id</c>), so any client can send requests and replies.
/// </summary>
public sealed record ReplyAddress
{
    /// <summary>
    /// The reply topic that <c>RequestAsync</c> uses. Its messages are retained for ten minutes.
    /// </summary>
    public const string RepliesTopic = "wiber.replies";

    /// <summary>Gets the reply topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the reply partition, or null to let the node choose.</summary>
    public int? Partition { get; init; }

    /// <summary>Gets the correlation ID that matches the reply to its request.</summary>
    public required string CorrelationId { get; init; }

    /// <summary>
    /// Gets the cluster time at which the requester stops waiting, or null if the request does not specify one.
    /// </summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>Reads the reply address of a message. Returns null if the message is not a request.</summary>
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

/// <summary>Defines the names of the request-reply headers.</summary>
internal static class ReplyHeaders
{
    /// <summary>On a request, the reply topic.</summary>
    public const string ReplyTo = "reply-to";

    /// <summary>On a request, the reply partition.</summary>
    public const string Partition = "reply-partition";

    /// <summary>On a request, how many milliseconds the requester waits, counted from when the request was stored.</summary>
    public const string TimeoutMs = "reply-timeout-ms";

    /// <summary>On a request and its reply, the ID that matches them.</summary>
    public const string CorrelationId = "correlation-id";
}

/// <summary>Specifies the options of a request-reply call.</summary>
public sealed record RequestOptions
{
    /// <summary>The maximum reply timeout, one hour.</summary>
    public static readonly TimeSpan TimeoutMax = TimeSpan.FromHours(1);

    /// <summary>Gets how long to wait for the reply. The default is 10 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);
}

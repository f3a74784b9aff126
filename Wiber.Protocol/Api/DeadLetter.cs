using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Client.Api;

/// <summary>
/// Represents a message that a consumer group dead-lettered after its last attempt, with the reason and origin. It is an
/// ordinary message with the original key, payload and headers; these properties are stored in additional <c>wiber-dead-</c>
/// headers.
/// </summary>
public sealed record DeadLetter
{
    /// <summary>
    /// The suffix appended to a topic name to form its dead-letter topic, unless the group specifies another topic.
    /// </summary>
    public const string TopicSuffix = ".dead";

    /// <summary>Gets the message as stored in the dead-letter topic.</summary>
    public required Message Message { get; init; }

    /// <summary>Gets the reason why the last attempt failed.</summary>
    public required string Reason { get; init; }

    /// <summary>Gets the number of attempts.</summary>
    public required int Attempts { get; init; }

    /// <summary>Gets the group that dead-lettered the message.</summary>
    public required string Group { get; init; }

    /// <summary>Gets the original topic.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the original partition.</summary>
    public required int Partition { get; init; }

    /// <summary>Gets the original offset.</summary>
    public required long Offset { get; init; }

    /// <summary>Gets the time at which the original message was stored.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>Gets the ID that the sender assigned, or null.</summary>
    public string? Id { get; init; }

    /// <summary>Reads the dead-letter headers of a message. Returns null if it is not a dead letter.</summary>
    public static DeadLetter? Find(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        IReadOnlyDictionary<string, string> headers = MessageHeader.ToTexts(OwnOf(message.GetHeaders()));
        return headers.TryGetValue(DeadLetterHeaders.Topic, out string? topic)
            && int.TryParse(headers.GetValueOrDefault(DeadLetterHeaders.Partition), NumberStyles.None, CultureInfo.InvariantCulture, out int partition)
            && long.TryParse(headers.GetValueOrDefault(DeadLetterHeaders.Offset), NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            && int.TryParse(headers.GetValueOrDefault(DeadLetterHeaders.Attempts), NumberStyles.None, CultureInfo.InvariantCulture, out int attempts)
            ? new DeadLetter
            {
                Message = message,
                Reason = headers.GetValueOrDefault(DeadLetterHeaders.Reason, ""),
                Attempts = attempts,
                Group = headers.GetValueOrDefault(DeadLetterHeaders.Group, ""),
                Topic = topic,
                Partition = partition,
                Offset = offset,
                Time = InstantText.TryParse(headers.GetValueOrDefault(DeadLetterHeaders.Time), out DateTimeOffset time) ? time : null,
                Id = headers.GetValueOrDefault(DeadLetterHeaders.Id),
            }
            : null;
    }

    /// <summary>
    /// Returns the original message for republishing. Its ID consists of the dead letter's ID and timestamp: the original ID would be
    /// deduplicated against the original message, while this one makes repeated republishing store it only once.
    /// </summary>
    public OutgoingMessage ToOriginal() => OutgoingMessage.Copy(Message) with
    {
        Id = CreateRepublishedId(Message.Id, Message.Timestamp),
        Headers = null,
        HeaderList = CreateRepublishedHeaders(Message.GetHeaders(), Topic, Group),
    };

    /// <summary>Whether a message is the copy for one group's retry, which other receivers skip.</summary>
    internal static bool IsSentBack(Message message) =>
        message.FindHeader(DeadLetterHeaders.SentBackTo) is not null
        && message.FindHeader(DeadLetterHeaders.SentBackTopic) == message.Topic;

    /// <summary>Gives a message that was sent back the ID that its producer assigned, which handlers deduplicate by.</summary>
    internal static Message RestoreId(Message message) =>
        message.FindHeader(DeadLetterHeaders.SentBackId) is { } id && message.FindHeader(DeadLetterHeaders.SentBackTopic) == message.Topic
            ? message with { Id = id }
            : message;

    /// <summary>Replaces the last set of dead-letter headers, and the mark of an earlier send-back. The copy is due at once.</summary>
    internal static MessageHeader[] CreateRepublishedHeaders(IReadOnlyList<MessageHeader> headers, string topic, string group)
    {
        MessageHeader[] own = [.. OwnOf(headers)];
        var marked = headers.Take(headers.Count - own.Length)
            .Where(header => header.Name is not (
                DeadLetterHeaders.SentBackTo or DeadLetterHeaders.SentBackTopic or DeadLetterHeaders.SentBackId
                or Groups.QueueJob.DueHeader))
            .ToList();
        if (MessageHeader.ToTexts(own).TryGetValue(DeadLetterHeaders.Id, out string? id))
        {
            marked.Add(new MessageHeader(DeadLetterHeaders.SentBackId, id));
        }

        marked.Add(new MessageHeader(DeadLetterHeaders.SentBackTopic, topic));
        marked.Add(new MessageHeader(DeadLetterHeaders.SentBackTo, group));
        return [.. marked];
    }

    /// <summary>
    /// The dead letter's ID is not enough. If the group fails on the same message after a reset, a dead-letter topic that has forgotten
    /// the first letter assigns the same ID again, and the original topic would drop the second one as a duplicate.
    /// </summary>
    internal static string? CreateRepublishedId(string? letterId, DateTimeOffset? stored)
    {
        string id = string.Create(CultureInfo.InvariantCulture, $"{letterId}:{stored?.UtcTicks:x}");
        return letterId is not null && Encoding.UTF8.GetByteCount(id) <= MessageBatchLimits.IdBytesMax ? id : letterId;
    }

    /// <summary>The headers of the last time that a message became a dead letter; nodes put them behind all others.</summary>
    private static IEnumerable<MessageHeader> OwnOf(IReadOnlyList<MessageHeader> headers)
    {
        int start = headers.Count - 1;
        while (start >= 0 && headers[start].Name != DeadLetterHeaders.Reason)
        {
            start--;
        }

        return start < 0 ? [] : headers.Skip(start > 0 && headers[start - 1].Name == DeadLetterHeaders.Id ? start - 1 : start);
    }
}

/// <summary>Defines the names of the dead-letter headers, which follow the sender's headers.</summary>
internal static class DeadLetterHeaders
{
    /// <summary>
    /// On a republished message, the group that dead-lettered it. Other groups skip the message, because they have already
    /// received it.
    /// </summary>
    public const string SentBackTo = "wiber-sent-back-to";

    /// <summary>
    /// The topic in which <see cref="SentBackTo"/> applies. A copy of the message in another topic is new to every group there.
    /// </summary>
    public const string SentBackTopic = "wiber-sent-back-topic";

    /// <summary>On a republished message, the ID that the sender assigned. Consumers of this library restore it.</summary>
    internal const string SentBackId = "wiber-sent-back-id";

    /// <summary>The ID that the sender assigned, if any.</summary>
    public const string Id = "wiber-dead-id";

    /// <summary>The reason why the last attempt failed.</summary>
    public const string Reason = "wiber-dead-reason";

    /// <summary>The original topic.</summary>
    public const string Topic = "wiber-dead-topic";

    /// <summary>The original partition.</summary>
    public const string Partition = "wiber-dead-partition";

    /// <summary>The original offset.</summary>
    public const string Offset = "wiber-dead-offset";

    /// <summary>The number of attempts.</summary>
    public const string Attempts = "wiber-dead-attempts";

    /// <summary>The group that dead-lettered the message.</summary>
    public const string Group = "wiber-dead-group";

    /// <summary>The time at which the original message was stored.</summary>
    public const string Time = "wiber-dead-time";
}

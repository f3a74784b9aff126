using System.Globalization;
using Wiber.Client.Messages;
using Wiber.Client.Text;

namespace Wiber.Client.Api;

/// <summary>
/// A message that a consumer group gave up after its last attempt: why, and where it came from. It is a message like any other, with
/// key, payload and headers as they were; what is here stands in further headers, whose names begin with <c>wiber-dead-</c>.
/// </summary>
public sealed record DeadLetter
{
    /// <summary>What the topic for dead letters has behind the name of the topic that they came from, unless a group names another.</summary>
    public const string TopicSuffix = ".dead";

    /// <summary>The message as it is stored now.</summary>
    public required Message Message { get; init; }

    /// <summary>Why the last attempt failed.</summary>
    public required string Reason { get; init; }

    /// <summary>How many attempts there were.</summary>
    public required int Attempts { get; init; }

    /// <summary>The group that gave it up.</summary>
    public required string Group { get; init; }

    /// <summary>The topic that it came from.</summary>
    public required string Topic { get; init; }

    /// <summary>The partition that it came from.</summary>
    public required int Partition { get; init; }

    /// <summary>Its offset there.</summary>
    public required long Offset { get; init; }

    /// <summary>When it was stored there.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The id that its sender gave it; null if it had none.</summary>
    public string? Id { get; init; }

    /// <summary>What a message says of itself as a dead letter; null if it is none.</summary>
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
                Time = Instant.TryParse(headers.GetValueOrDefault(DeadLetterHeaders.Time), out DateTimeOffset time) ? time : null,
                Id = headers.GetValueOrDefault(DeadLetterHeaders.Id),
            }
            : null;
    }

    /// <summary>
    /// The message as it was, to be sent back to its topic. Its id is that of the dead letter: under its own one it would be taken for
    /// the message that is there already, and under this one it is stored once, however often it is sent back.
    /// </summary>
    public OutgoingMessage ToOriginal()
    {
        // One that became a dead letter several times has several of these sets, the last one at the end.
        IReadOnlyList<MessageHeader> headers = Message.GetHeaders();
        IEnumerable<MessageHeader> before = headers.Take(headers.Count - OwnOf(headers).Count())
            .Where(header => header.Name is not (DeadLetterHeaders.SentBackTo or DeadLetterHeaders.SentBackTopic));
        return OutgoingMessage.Copy(Message) with
        {
            Headers = null,
            HeaderList =
            [
                .. before,
                new MessageHeader(DeadLetterHeaders.SentBackTopic, Topic),
                new MessageHeader(DeadLetterHeaders.SentBackTo, Group),
            ],
        };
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

/// <summary>The names of the headers that make a message a dead letter. They stand behind those of its sender.</summary>
public static class DeadLetterHeaders
{
    /// <summary>
    /// Of a message that was sent back: the group that had given it up. Consumers of other groups pass over it, because they had it
    /// before.
    /// </summary>
    public const string SentBackTo = "wiber-sent-back-to";

    /// <summary>
    /// The topic in which <see cref="SentBackTo"/> applies. A copy of the message in another topic is new to every group there.
    /// </summary>
    public const string SentBackTopic = "wiber-sent-back-topic";

    /// <summary>The id that its sender gave it, if it had one.</summary>
    public const string Id = "wiber-dead-id";

    /// <summary>Why the last attempt failed.</summary>
    public const string Reason = "wiber-dead-reason";

    /// <summary>The topic that it came from.</summary>
    public const string Topic = "wiber-dead-topic";

    /// <summary>The partition that it came from.</summary>
    public const string Partition = "wiber-dead-partition";

    /// <summary>Its offset there.</summary>
    public const string Offset = "wiber-dead-offset";

    /// <summary>How many attempts there were.</summary>
    public const string Attempts = "wiber-dead-attempts";

    /// <summary>The group that gave it up.</summary>
    public const string Group = "wiber-dead-group";

    /// <summary>When it was stored where it came from.</summary>
    public const string Time = "wiber-dead-time";
}

using System.Globalization;
using System.Text;
using Wiber.Client.Messages;

namespace Wiber.Node.Broker;

/// <summary>Reads what marks a message as a dead letter that was sent back to one group.</summary>
internal static class SentBackMark
{
    private static readonly byte[] ToHeader = Encoding.UTF8.GetBytes(DeadLetterHeaders.SentBackTo);
    private static readonly byte[] TopicHeader = Encoding.UTF8.GetBytes(DeadLetterHeaders.SentBackTopic);

    /// <summary>Rules out a mark in an encoded batch without decoding it.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> batch) => batch.IndexOf(ToHeader) >= 0;

    /// <summary>The group that a dead letter was sent back to in this topic, or null for any other message.</summary>
    public static string? FindAddressee(in MessageView message, string topic)
    {
        if (!message.Has(MessageFields.Headers))
        {
            return null;
        }

        string? group = null;
        bool isOtherTopic = false;
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            if (headers.Name.SequenceEqual(ToHeader) && !headers.IsNull)
            {
                group = Encoding.UTF8.GetString(headers.Value);
            }
            else if (headers.Name.SequenceEqual(TopicHeader) && !headers.IsNull)
            {
                isOtherTopic = !Ascii.Equals(headers.Value, topic);
            }
        }

        return isOtherTopic ? null : group;
    }

    /// <summary>
    /// Whether a marked message is the copy itself. Release 0.2.0 names no topic, so its mark also matches a message that has
    /// inherited it, such as the copy's own dead letter.
    /// </summary>
    public static bool IsCopy(in MessageView marked)
    {
        bool endsWithMark = false;
        MessageHeaderReader headers = marked.Headers;
        while (headers.MoveNext())
        {
            if (headers.Name.SequenceEqual(TopicHeader) && !headers.IsNull)
            {
                return true;
            }

            endsWithMark = headers.Name.SequenceEqual(ToHeader);
        }

        return endsWithMark && marked.Id.StartsWith("dead:"u8);
    }

    /// <summary>The id that the producer gave a message, or the original of a copy; null if it gave none.</summary>
    public static string? FindProducerId(in MessageView message, string topic) =>
        FindAddressee(message, topic) is not null
            && MessageHeader.ToTexts(message.Headers.ToArray()).TryGetValue(DeadLetterHeaders.SentBackId, out string? id)
            ? id
        : message.Has(MessageFields.Id) ? Encoding.UTF8.GetString(message.Id)
        : null;

    /// <summary>
    /// The offset of a copy's original in the same partition, or null. Clients of every release derive the copy's id from the
    /// letter's, which starts with <c>dead:GROUP:TOPIC:PARTITION:OFFSET</c>.
    /// </summary>
    public static long? FindOriginal(in MessageView copy, int topic, int partition)
    {
        static long? Parse(string text) =>
            long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

        return Encoding.UTF8.GetString(copy.Id).Split(':', '@') is ["dead", _, var itsTopic, var itsPartition, var offset, ..]
            && Parse(itsTopic) == topic && Parse(itsPartition) == partition
                ? Parse(offset)
                : null;
    }
}

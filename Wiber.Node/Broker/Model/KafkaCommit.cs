using System.Globalization;
using System.Text;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// What a Kafka client commits for a partition, and its encoding as the metadata of a stored offset. A commit with a leader epoch
/// or a zero byte is stored as <c>\u0001 k OFFSET , EPOCH \u0001 TEXT</c>. In that text, zero and <c>\u0001</c> are escaped, because
/// SQLite ends a string at a zero. Other commits are stored as a <see cref="NegativeOffset"/> or an <see cref="AttemptCount"/>.
/// </summary>
/// <param name="Offset">Any value.</param>
/// <param name="LeaderEpoch">The epoch of the last consumed record, or -1.</param>
/// <param name="Text">The client's metadata.</param>
internal readonly record struct KafkaCommit(long Offset, int LeaderEpoch, string Text)
{
    /// <summary>Kafka's default for <c>offset.metadata.max.bytes</c>.</summary>
    public const int TextBytesMax = 4096;

    /// <summary>The longest encoding: every byte escaped, after the offset and the epoch.</summary>
    public const int EncodedBytesMax = (2 * TextBytesMax) + 64;

    private const string Prefix = "\u0001k";
    private const char Mark = '\u0001';

    public static bool IsFull(string metadata) => metadata.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Decodes the metadata of a stored offset.</summary>
    public static KafkaCommit Read(long offset, string metadata)
    {
        int end = IsFull(metadata) ? metadata.IndexOf(Mark, 1) : -1;
        if (end > 0 && metadata[Prefix.Length..end].Split(',') is [var offsetText, var epochText]
            && long.TryParse(offsetText, CultureInfo.InvariantCulture, out long negative)
            && int.TryParse(epochText, CultureInfo.InvariantCulture, out int epoch))
        {
            string text = metadata[(end + 1)..]
                .Replace("\u00010", "\0", StringComparison.Ordinal).Replace("\u00011", "\u0001", StringComparison.Ordinal);
            return new KafkaCommit(negative < 0 ? negative : offset, epoch, text);
        }

        return NegativeOffset.Read(metadata) is { } framed
            ? new KafkaCommit(framed.Offset, -1, framed.Text)
            : new KafkaCommit(offset, -1, AttemptCount.Read(metadata).Text);
    }

    /// <summary>Returns the offset to store, or null if the metadata is too long.</summary>
    public PartitionOffset? Encode(TopicPartition partition)
    {
        string metadata = LeaderEpoch >= 0 || Text.Contains('\0', StringComparison.Ordinal)
            ? string.Create(CultureInfo.InvariantCulture, $"{Prefix}{Math.Min(Offset, 0)},{LeaderEpoch}{Mark}{Escape(Text)}")
            : Offset < 0 ? NegativeOffset.Write(Offset, Text)
            : AttemptCount.Write(0, Text);
        return Encoding.UTF8.GetByteCount(Text) <= TextBytesMax ? new PartitionOffset(partition, Math.Max(Offset, 0), metadata) : null;
    }

    private static string Escape(string text) =>
        text.Replace("\u0001", "\u00011", StringComparison.Ordinal).Replace("\0", "\u00010", StringComparison.Ordinal);
}

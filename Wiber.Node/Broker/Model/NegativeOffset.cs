using System.Globalization;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// A negative offset that a Kafka client committed. Kafka stores any value, and kafkajs commits -2 (earliest) and -1 (latest) to reset a
/// group. Released nodes reject a negative offset when they apply it, so the log has offset 0, with the real value before the client's
/// metadata: <c>\u0001 OFFSET \u0001 TEXT</c>. Every node applies that in the same way, and a released leader replays messages and skips
/// none. <see cref="AttemptCount"/> uses the same frame for counts, which are never negative, and escapes text that looks like it.
/// </summary>
internal static class NegativeOffset
{
    /// <summary>The value that stands for the first message.</summary>
    public const long Earliest = -2;

    private const char Mark = '\u0001';

    /// <summary>Returns the metadata to store with offset 0.</summary>
    public static string Write(long offset, string text) => string.Create(CultureInfo.InvariantCulture, $"{Mark}{offset}{Mark}{text}");

    /// <summary>Returns the committed value and the client's metadata, or null if the offset was not negative.</summary>
    public static (long Offset, string Text)? Read(string metadata)
    {
        int end = metadata is [Mark, '-', ..] ? metadata.IndexOf(Mark, 1) : -1;
        return end > 0
            && long.TryParse(metadata.AsSpan(1, end - 1), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long offset)
            ? (offset, metadata[(end + 1)..])
            : null;
    }
}

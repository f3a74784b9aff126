using System.Globalization;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// How often the message at a committed offset was tried. It stands in front of the text that a consumer keeps with the offset, so
/// that it is replicated with it, and nodes of any version can carry it: <c>\u0001 COUNT \u0001 TEXT</c>. A text of a consumer
/// that begins with that control character has a count of 0 in front of it.
/// </summary>
internal static class AttemptCount
{
    /// <summary>The most that is counted.</summary>
    public const int Max = 1_000;

    private const char Mark = '\u0001';

    /// <summary>A count of 0 in a form that <see cref="Write"/> never produces. Earlier releases read it as 0.</summary>
    private const string StuckPrefix = "\u000100\u0001";

    /// <summary>The count includes a running attempt, so this is at least four failures.</summary>
    private const int StuckMin = 5;

    /// <summary>Marks a message that keeps failing in a consumer without an attempt limit.</summary>
    public static string WriteStuck(string text) => StuckPrefix + text;

    public static bool IsStuck(string metadata) =>
        metadata.StartsWith(StuckPrefix, StringComparison.Ordinal) || Read(metadata).Attempts >= StuckMin;

    /// <summary>Takes what is kept with an offset apart.</summary>
    public static (int Attempts, string Text) Read(string metadata)
    {
        int end = metadata.StartsWith(Mark) ? metadata.IndexOf(Mark, 1) : -1;
        return end > 0
            && int.TryParse(metadata.AsSpan(1, end - 1), NumberStyles.None, CultureInfo.InvariantCulture, out int attempts)
            ? (attempts, metadata[(end + 1)..])
            : (0, metadata);
    }

    /// <summary>Puts the count in front of a text; without a count, that is the text alone, unless it could be taken for one.</summary>
    public static string Write(int attempts, string text) => attempts == 0 && !text.StartsWith(Mark)
        ? text
        : string.Create(CultureInfo.InvariantCulture, $"{Mark}{attempts}{Mark}{text}");
}

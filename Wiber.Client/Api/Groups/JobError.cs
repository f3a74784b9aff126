namespace Wiber.Client.Api.Groups;

/// <summary>The text of a job's last error: the reason, its location, and the end of the attempt's output.</summary>
internal static class JobError
{
    /// <summary>A node keeps half of this from each end of a longer error.</summary>
    public const int CharsMax = 2_000;

    /// <summary>Keeps a request with many failures within the node's body limit.</summary>
    private const int SentCharsMax = 4_000;

    /// <summary>Fits into the end that a node keeps, together with its heading.</summary>
    private const int TailCharsMin = 900;

    private const string TailHeading = "Last output:\n";

    /// <summary>Returns the <see cref="JobFailure.Reason"/>. It omits a single line of output that the reason already quotes.</summary>
    public static string Compose(string reason, string? location, string tail)
    {
        string head = string.IsNullOrEmpty(location) ? reason : reason + JobFailure.DetailSeparator + location;
        if (tail.Length == 0 || (!tail.Contains('\n') && reason.EndsWith($": {tail}", StringComparison.Ordinal)))
        {
            return TakeStart(head, SentCharsMax);
        }

        const string Heading = JobFailure.DetailSeparator + TailHeading;
        tail = Heading + TakeEnd(tail, Math.Max(TailCharsMin, CharsMax - head.Length - Heading.Length));
        return TakeStart(head, SentCharsMax - tail.Length) + tail;
    }

    /// <summary>Returns a <see cref="QueueJob.LastError"/> as one line: its first line, and the last line of the output.</summary>
    /// <param name="error">The error.</param>
    /// <param name="charsMax">A longer line loses its middle, because either end can have the cause.</param>
    public static string Summarize(string error, int charsMax = 200)
    {
        string[] lines = error.Trim().Split('\n', StringSplitOptions.TrimEntries);
        bool addsOutput = error.Contains($"\n{TailHeading}", StringComparison.Ordinal)
            && !lines[0].EndsWith($": {lines[^1]}", StringComparison.Ordinal);
        string summary = addsOutput ? $"{lines[0]} | {lines[^1]}" : lines[0];
        return summary.Length <= charsMax ? summary : $"{TakeStart(summary, charsMax / 2)}…{TakeEnd(summary, (charsMax - 1) / 2)}";
    }

    /// <summary>Truncates a text without splitting a surrogate pair.</summary>
    public static string TakeStart(string text, int count) =>
        text.Length <= count ? text : text[..(char.IsLowSurrogate(text[count]) && count > 0 ? count - 1 : count)];

    private static string TakeEnd(string text, int count) =>
        text.Length <= count ? text : text[^(count > 0 && char.IsLowSurrogate(text[^count]) ? count - 1 : count)..];
}

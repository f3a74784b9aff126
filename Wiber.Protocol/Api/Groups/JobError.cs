using System.Text.RegularExpressions;

namespace Wiber.Protocol.Api.Groups;

/// <summary>The text of a job's last error: the reason, its location, and the end of the attempt's output.</summary>
internal static partial class JobError
{
    /// <summary>A node keeps half of this from each end of a longer error.</summary>
    public const int CharsMax = 2_000;

    public const int SummaryCharsMax = 200;

    public const string TailHeading = "Last output:\n";

    /// <summary>Keeps a request with many failures within the node's body limit.</summary>
    private const int SentCharsMax = 4_000;

    /// <summary>Fits into the end that a node keeps, together with its heading.</summary>
    private const int TailCharsMin = 900;

    private const string Heading = JobFailure.DetailSeparator + TailHeading;

    /// <summary>Returns the reason for a program's failure, which quotes the end of its standard error.</summary>
    public static string OfProgram(int exitCode, string standardError) =>
        FormattableString.Invariant($"exit code {exitCode}{(standardError.Length > 0 ? ": " : "")}{standardError}");

    /// <summary>Returns the <see cref="JobFailure.Reason"/>. It omits the output that the reason already quotes.</summary>
    public static string Compose(string reason, string? location, string tail)
    {
        if (string.IsNullOrEmpty(location) && ProgramPrefix().Match(reason) is { Success: true } prefix)
        {
            string quoted = reason[prefix.Length..];
            string lines = $"{quoted}\n";
            tail = string.Join('\n', tail.Split('\n').Where(line => !lines.Contains($"{line.Trim()}\n", StringComparison.Ordinal)));

            // A node would remove the middle of the error, which is the end of standard error.
            reason = prefix.Value + TakeEnd(quoted, CharsMax - prefix.Length - Heading.Length - Math.Min(tail.Length, TailCharsMin));
        }

        string head = string.IsNullOrEmpty(location) ? reason : reason + JobFailure.DetailSeparator + location;
        if (tail.Length == 0 || (!tail.Contains('\n') && reason.EndsWith($": {tail}", StringComparison.Ordinal)))
        {
            return TakeStart(head, SentCharsMax);
        }

        tail = Heading + TakeEnd(tail, Math.Max(TailCharsMin, CharsMax - head.Length - Heading.Length));
        return TakeStart(head, SentCharsMax - tail.Length) + tail;
    }

    /// <summary>
    /// Returns an error without the output that it quotes. In a shortened error, output can begin anywhere after the omission.
    /// </summary>
    public static string OmitOutput(string error) => OutputStart().Match(error) is { Success: true } start ? error[..start.Index] : error;

    /// <summary>Appends output, if there is any, to a <see cref="QueueJob.LastError"/>.</summary>
    public static string Append(string error, string? output) => output is null ? error : $"{error}\n{TailHeading}{output}";

    /// <summary>Returns a <see cref="QueueJob.LastError"/> as one line: its first line, and the last line of each output.</summary>
    /// <param name="error">The error.</param>
    /// <param name="charsMax">A longer line loses its middle, because either end can have the cause.</param>
    public static string Summarize(string error, int charsMax = SummaryCharsMax)
    {
        string[] lines = error.Trim().Split('\n', StringSplitOptions.TrimEntries);
        bool addsOutput = error.Contains($"\n{TailHeading}", StringComparison.Ordinal)
            && !lines[0].EndsWith($": {lines[^1]}", StringComparison.Ordinal);
        string summary = addsOutput ? $"{lines[0]} | {lines[^1]}" : lines[0];
        if (FindLastQuotedLine(error) is { } cause)
        {
            string whole = $"{lines[0]} | {cause} | {lines[^1]}";
            summary = addsOutput && whole.Length <= charsMax ? whole : $"{lines[0]} | {cause}";
        }

        return summary.Length <= charsMax ? summary : $"{TakeStart(summary, charsMax / 2)}…{TakeEnd(summary, (charsMax - 1) / 2)}";
    }

    /// <summary>Truncates a text without splitting a surrogate pair.</summary>
    public static string TakeStart(string text, int count) =>
        text.Length <= count ? text : text[..(char.IsLowSurrogate(text[count]) && count > 0 ? count - 1 : count)];

    /// <summary>Returns the last of several lines of a program's standard error that is not a stack frame.</summary>
    private static string? FindLastQuotedLine(string error)
    {
        if (!ProgramPrefix().IsMatch(error))
        {
            return null;
        }

        string[] lines = error.Split($"\n{TailHeading}")[0].Split('\n', StringSplitOptions.TrimEntries)[1..];

        // PowerShell wraps its message beside a margin, below the underlined source.
        string[] wrapped = lines[(Array.FindLastIndex(lines, line => !line.StartsWith('|') || line.EndsWith('~')) + 1)..];
        return wrapped.Length > 0
            ? string.Join(' ', wrapped.Select(line => line.TrimStart('|', ' ')))
            : lines.LastOrDefault(line => line.Length > 0 && !line.StartsWith("at ", StringComparison.Ordinal));
    }

    [GeneratedRegex("^exit code -?[0-9]{1,10}: ")]
    private static partial Regex ProgramPrefix();

    [GeneratedRegex(@"\u001e?\nLast output:\n|(?<=^exit code -?[0-9]{1,10}): |(?<= \[\.\.\.\]) ", RegexOptions.Multiline)]
    private static partial Regex OutputStart();

    private static string TakeEnd(string text, int count) =>
        text.Length <= count ? text : text[^(count > 0 && char.IsLowSurrogate(text[^count]) ? count - 1 : count)..];
}

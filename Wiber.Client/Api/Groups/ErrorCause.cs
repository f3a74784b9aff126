using System.Globalization;
using System.Text.RegularExpressions;

namespace Wiber.Client.Api.Groups;

/// <summary>
/// Decides which errors have one cause: those with the same wording and location. It is computed when it is read, so the rule can
/// change without a new format.
/// </summary>
/// <param name="Pattern">The lines of the error that state its reason, as one line.</param>
/// <param name="Location">The file and line that raised it, or null.</param>
internal readonly partial record struct ErrorCause(ErrorPattern Pattern, string? Location)
{
    public const int IdChars = 12;

    private const int LinesMax = 3;

    /// <summary>A worker may have removed the start of a longer quote of standard error, in the middle of a line.</summary>
    private const int WholeQuoteCharsMax = 1_000;

    public string Id
    {
        get
        {
            ulong hash = Pattern.Hash(Location);
            return ((hash ^ (hash >> 48)) & 0xFFFF_FFFF_FFFF).ToString("x12", CultureInfo.InvariantCulture);
        }
    }

    /// <param name="error">An error as a node stores it, with the <see cref="JobFailure.DetailSeparator"/>.</param>
    public static ErrorCause Of(string error) => new(new ErrorPattern(ToLine(ReasonOf(error))), FindLocation(error));

    public static bool IsId(string text) => text.Length == IdChars && text.All(char.IsAsciiHexDigitLower);

    /// <summary>
    /// Whether the reason of a stored error, or the text of its cause, contains a text. The call stack and the output do not count,
    /// because jobs with different causes share them.
    /// </summary>
    public static bool Mentions(string error, string text) =>
        ReasonOf(error) is var reason
        && (ErrorPattern.Contains(reason, text) || (reason.Contains('\n') && ErrorPattern.Contains(ToLine(reason), text)));

    /// <summary>A program that fails without standard error has usually printed the reason as its last line.</summary>
    private static string ReasonOf(string error)
    {
        int end = error.IndexOf(JobFailure.DetailSeparator, StringComparison.Ordinal);
        string reason = (end < 0 ? error : error[..end]).Trim();
        return end >= 0 && BareExitCode().IsMatch(reason) && error.Contains(JobError.TailHeading, StringComparison.Ordinal)
            ? $"{reason}\n{error.TrimEnd().Split('\n')[^1].Trim()}"
            : reason.Length > 0 ? reason : "no error was recorded";
    }

    /// <summary>
    /// Omits indented lines, which are call stacks and source code. Of many lines, it keeps the first, the last and an error.
    /// </summary>
    private static string ToLine(string reason)
    {
        if (!reason.Contains('\n'))
        {
            return reason;
        }

        string[] lines = [.. reason.Split('\n').Select(line => line.TrimEnd())
            .Where(line =>
                line.Length > 0 && (!char.IsWhiteSpace(line[0]) || line.StartsWith(" ---> ", StringComparison.Ordinal)))
            .Select(line => line.Trim())];
        if (reason.Length > WholeQuoteCharsMax && lines.Length > LinesMax
            && JobError.ProgramPrefix().Match(reason) is { Success: true } prefix)
        {
            lines[0] = prefix.Value.TrimEnd(':', ' ');
        }

        // PowerShell indents its message too.
        return lines.Contains("Line |") && JobError.FindLastQuotedLine(reason) is { } message ? $"{lines[0]} | {message}"
            : string.Join(" | ", lines.Length <= LinesMax
                ? lines
                : [lines[0], .. lines[1..^1].Where(line => ErrorWord().IsMatch(line)).TakeLast(1), lines[^1]]);
    }

    /// <summary>The first frame, without the folder, which can differ between workers.</summary>
    private static string? FindLocation(string error)
    {
        int start = error.IndexOf($"{JobFailure.DetailSeparator}at ", StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        ReadOnlySpan<char> frame = error.AsSpan(start + JobFailure.DetailSeparator.Length + "at ".Length);
        frame = frame.IndexOfAny('\n', JobFailure.DetailSeparator[0]) is >= 0 and var end ? frame[..end] : frame;
        return frame[(frame.LastIndexOfAny('/', '\\') + 1)..].Trim().ToString();
    }

    [GeneratedRegex("^exit code -?[0-9]{1,10}$")]
    private static partial Regex BareExitCode();

    [GeneratedRegex("error|exception|fail|fatal|denied|cannot", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ErrorWord();
}

using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Decides which errors have one cause: those whose reason and location are equal, once the values of their jobs are masked. An
/// action on a merged cause would hit unrelated jobs, so anything that is not certainly a value separates.
/// </summary>
/// <param name="Reason">The masked reason.</param>
/// <param name="Location">The file and line that raised it, or null.</param>
internal readonly partial record struct ErrorCause(string Reason, string? Location)
{
    public const int IdChars = 12;

    private const string Mask = "…";

    public string Id => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Reason}\0{Location}")), 0, IdChars / 2);

    public string Text => ToLine(Reason);

    /// <param name="error">An error as a node stores it, with the <see cref="JobFailure.DetailSeparator"/>.</param>
    /// <param name="job">The job's message, or null if it was removed.</param>
    public static ErrorCause Of(string error, JobMessage? job)
    {
        string reason = ReasonOf(error);
        string exitCode = ExitCode().Match(reason).Value;
        string masked = TimeOrGuid().Replace(reason[exitCode.Length..], Mask);
        foreach (string value in job is null ? [] : ListValues(job, masked))
        {
            masked = MaskWord(masked, value);
        }

        // A value that is the whole message is the reason.
        return new ErrorCause(masked.Any(char.IsLetter) ? exitCode + masked : reason, FindLocation(error));
    }

    public static bool IsId(string text) => text.Length == IdChars && text.All(char.IsAsciiHexDigitLower);

    /// <summary>Whether the reason of a stored error contains a text, such as that of its cause.</summary>
    public static bool Mentions(string error, string text)
    {
        string reason = ReasonOf(error);
        return Contains(reason, text) || (reason.Contains('\n') && Contains(ToLine(reason), text));
    }

    /// <summary>Whether a text contains another, ignoring case. An ellipsis in the wanted text stands for any characters.</summary>
    public static bool Contains(ReadOnlySpan<char> text, string wanted)
    {
        foreach (string part in wanted.Split(Mask))
        {
            int index = text.IndexOf(part, StringComparison.OrdinalIgnoreCase);
            if (index < 0)
            {
                return false;
            }

            text = text[(index + part.Length)..];
        }

        return true;
    }

    /// <summary>If the reason is only an exit code, the program has explained it in its output.</summary>
    private static string ReasonOf(string error)
    {
        string reason = error.Split(JobFailure.DetailSeparator, 2)[0].Trim();
        if (reason.Length == 0)
        {
            return "no error was recorded";
        }

        return ExitCode().Match(reason).Length == reason.Length && error.Split(JobError.TailHeading, 2) is [_, var output]
            ? $"{reason}\n{output}"
            : reason;
    }

    /// <summary>
    /// The values that occur in a text, the longest first. A payload's plain word can also be a word of the reason, and any number
    /// below 1,000 can be a status code.
    /// </summary>
    private static IEnumerable<string> ListValues(JobMessage job, string text)
    {
        IEnumerable<string> payload = PayloadValue().Matches(job.LongPreview ?? job.Preview).Select(match => match.Value)
            .Where(value => value.Contains('@') || value.Any(char.IsAsciiDigit));
        string id = job.Id ?? "";
        string[] names = [id, id[(id.LastIndexOf('/') + 1)..], Encoding.UTF8.GetString(job.Key ?? [])];
        return names.Concat(payload)
            .Where(value => (value.Length > 3 || value.Any(char.IsLetter)) && text.Contains(value, StringComparison.Ordinal))
            .Distinct().OrderByDescending(value => value.Length);
    }

    private static string MaskWord(string text, string word)
    {
        for (int start = 0; (start = text.IndexOf(word, start, StringComparison.Ordinal)) >= 0; start++)
        {
            int end = start + word.Length;
            if ((start == 0 || !char.IsAsciiLetterOrDigit(text[start - 1])) && (end == text.Length || !char.IsAsciiLetterOrDigit(text[end])))
            {
                text = text[..start] + Mask + text[end..];
            }
        }

        return text;
    }

    /// <summary>Omits stack frames. An indented line continues the one before it, as in a JSON body.</summary>
    private static string ToLine(string reason) => string.Concat(
        reason.Split('\n').Where((line, i) => i == 0 || !line.TrimStart().StartsWith("at ", StringComparison.Ordinal))
            .Where(line => !string.IsNullOrWhiteSpace(line))
            .Select(line => (char.IsWhiteSpace(line[0]) ? " " : " | ") + line.Trim()))[" | ".Length..];

    /// <summary>The first frame, without the folder, which can differ between workers.</summary>
    private static string? FindLocation(string error)
    {
        if (error.Split($"{JobFailure.DetailSeparator}at ", 2) is not [_, var stack])
        {
            return null;
        }

        string frame = stack.Split(['\n', JobFailure.DetailSeparator[0]], 2)[0];
        return frame[(frame.LastIndexOfAny(['/', '\\']) + 1)..].Trim();
    }

    [GeneratedRegex("^exit code -?[0-9]+")]
    private static partial Regex ExitCode();

    [GeneratedRegex(@"\b([0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T ])?[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-][0-9]{2}:?[0-9]{2})?"
        + @"|\b[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){3}-?[0-9a-fA-F]{12}\b")]
    private static partial Regex TimeOrGuid();

    /// <summary>A word such as <c>c17</c> or <c>a@b.org</c>, unless it is the name of a JSON property, a setting or an XML element.</summary>
    [GeneratedRegex("""(?<![A-Za-z0-9]|[A-Za-z0-9][-_.@+])(?>[A-Za-z0-9]+([-_.@+][A-Za-z0-9]+)*)(?!"\s*:|[=>])""")]
    private static partial Regex PayloadValue();
}

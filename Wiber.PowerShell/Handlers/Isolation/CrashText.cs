using System.Text.RegularExpressions;
using Wiber.Client.Api.Groups;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>Finds the cause of a crash in a standard error stream. .NET writes it before a stack trace that displaces it.</summary>
internal sealed partial class CrashText
{
    private const int CharsMax = 400;

    private volatile string _text = "";

    /// <summary>The cause in one line, or null.</summary>
    public string? Cause => _text is var text && Heading().IsMatch(text)
        ? string.Join(' ', text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .TakeWhile(line => !line.StartsWith("at ", StringComparison.Ordinal) && !line.StartsWith("---", StringComparison.Ordinal)))
        : null;

    public void Add(ReadOnlySpan<char> chunk)
    {
        string text = string.Concat(_text, chunk);
        _text = Heading().Match(text) is { Success: true } last
            ? JobError.TakeStart(text[last.Index..], CharsMax)
            : text[Math.Max(0, text.Length - CharsMax)..];
    }

    [GeneratedRegex(@"(?:Process terminated|Unhandled exception|Stack overflow|Fatal error|Out of memory)\.", RegexOptions.RightToLeft)]
    private static partial Regex Heading();
}

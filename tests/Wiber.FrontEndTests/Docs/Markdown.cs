using System.Text.RegularExpressions;

namespace Wiber.FrontEndTests.Docs;

/// <summary>Formats help text as Markdown blocks.</summary>
internal static partial class Markdown
{
    /// <summary>Escapes the characters that would be markup, except inside code spans.</summary>
    public static string Escape(string text) =>
        CodeSpanOrMarkup().Replace(text, match => match.Length == 1 ? $"\\{match.Value}" : match.Value);

    public static string Code(string language, string code) => $"```{language}\n{code}\n```";

    /// <summary>A link to a heading of the same page.</summary>
    public static string Link(string heading) => $"[{heading}](#{heading.ToLowerInvariant().Replace(' ', '-')})";

    public static string Table(string[] header, IEnumerable<string[]> rows) =>
        string.Join('\n', rows.Prepend([.. header.Select(_ => "---")]).Prepend(header).Select(Row));

    private static string Row(string[] cells) =>
        $"| {string.Join(" | ", cells.Select(cell => cell.Replace("|", "\\|", StringComparison.Ordinal).ReplaceLineEndings(" ")))} |";

    [GeneratedRegex(@"`[^`]+`|[\\<*$\[]")]
    private static partial Regex CodeSpanOrMarkup();
}

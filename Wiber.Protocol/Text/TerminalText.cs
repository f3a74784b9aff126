using System.Globalization;
using System.Text;

namespace Wiber.Protocol.Text;

/// <summary>Sanitizes untrusted text for display in a terminal.</summary>
internal static class TerminalText
{
    /// <summary>
    /// Escapes the characters that could control a terminal or hide text: control characters, line separators and format
    /// characters, including bidirectional overrides.
    /// </summary>
    public static string Escape(string text)
    {
        if (!text.Any(NeedsEscape))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length + 16);
        foreach (char c in text)
        {
            escaped.Append(NeedsEscape(c) ? Written(c) : c.ToString());
        }

        return escaped.ToString();
    }

    /// <summary>
    /// Like <see cref="Escape"/>, but keeps line breaks and tabs. Characters that a JSON string can contain get JSON's escapes, so a
    /// document keeps its value.
    /// </summary>
    internal static string EscapeLines(string text)
    {
        if (!text.Any(NeedsEscape))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length + 16);
        for (int i = 0; i < text.Length; i++)
        {
            char c = text[i];
            bool isKept = !NeedsEscape(c) || text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..];
            _ = isKept ? escaped.Append(c) : escaped.Append(c < ' ' ? Written(c) : InJson(c));
        }

        return escaped.ToString();
    }

    /// <summary>The two joiners are format characters as well, but only shape letters and emoji.</summary>
    private static bool NeedsEscape(char c) => c is not ('\u200c' or '\u200d') && char.GetUnicodeCategory(c)
        is UnicodeCategory.Control or UnicodeCategory.Format
        or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    private static string Written(char c) => c switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '\t' => @"\t",
        < '\u0100' => string.Create(CultureInfo.InvariantCulture, $@"\x{(int)c:x2}"),
        _ => InJson(c),
    };

    private static string InJson(char c) => string.Create(CultureInfo.InvariantCulture, $@"\u{(int)c:x4}");
}

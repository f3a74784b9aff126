using System.Globalization;
using System.Text;
using Terminal.Gui.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Text measured in columns of a terminal, as Terminal.Gui measures it.</summary>
internal static class TextColumns
{
    public static int Width(string text) => Ascii.IsValid(text) ? text.Length : text.GetColumns();

    /// <summary>Ends a text that is too wide with an ellipsis.</summary>
    public static string Truncate(string text, int width) => Width(text) <= width ? text : text[..End(text, 0, width - 1)] + "…";

    /// <summary>The text cut into pieces that fit, at blanks where there are some near the end; at least one piece.</summary>
    /// <remarks>With an indent for the later pieces, only a word that is longer than a row is split.</remarks>
    public static IReadOnlyList<string> Wrap(string text, int width, int indent = 0)
    {
        var pieces = new List<string>();
        int start = 0;
        while (true)
        {
            string margin = new(' ', start == 0 ? 0 : indent);
            int end = End(text, start, width - margin.Length);
            if (end == text.Length)
            {
                pieces.Add(margin + text[start..]);
                return pieces;
            }

            int blank = text.LastIndexOf(' ', end, end - start);
            int cut = blank > start + (indent > 0 ? 0 : (end - start) / 2) ? blank : end;
            pieces.Add(margin + text[start..cut]);
            start = text[cut] == ' ' ? cut + 1 : cut;
        }
    }

    /// <summary>The text without so many columns at its start; a wide character that is cut in two leaves a blank.</summary>
    public static string Skip(string text, int columns)
    {
        int index = 0;
        int passed = 0;
        while (index < text.Length && passed < columns)
        {
            passed += Next(text, ref index);
        }

        return passed > columns ? " " + text[index..] : text[index..];
    }

    /// <summary>The index at which a piece that starts somewhere is full; at least one character further.</summary>
    private static int End(string text, int start, int width)
    {
        int end = start;
        int used = 0;
        while (end < text.Length)
        {
            int next = end;
            used += Next(text, ref next);
            if (used > width && end > start)
            {
                break;
            }

            end = next;
        }

        return end;
    }

    /// <summary>Goes behind a character with all that joins it; answers its columns.</summary>
    private static int Next(string text, ref int index)
    {
        if (text[index] < 0x80 && (index + 1 == text.Length || text[index + 1] < 0x80))
        {
            index++;
            return 1;
        }

        int length = StringInfo.GetNextTextElementLength(text, index);
        int columns = text.Substring(index, length).GetColumns();
        index += length;
        return columns;
    }
}

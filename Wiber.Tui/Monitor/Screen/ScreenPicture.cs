using System.Globalization;
using System.Security;
using System.Text;
using Terminal.Gui.Drawing;
using Attribute = Terminal.Gui.Drawing.Attribute;
using TerminalCell = Terminal.Gui.Drawing.Cell;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>A screen as a picture (SVG): text in a fixed pitch, so that it stays text.</summary>
internal static class ScreenPicture
{
    private const int CellWidth = 8;
    private const int CellHeight = 17;
    private const int Baseline = 13;
    private const int Margin = 12;
    private const string Paper = "#1b1f24";
    private const string Ink = "#d6dae0";
    private const string FaintInk = "#7d8590";

    /// <param name="cells">The cells by row and column.</param>
    public static string Of(TerminalCell[,] cells)
    {
        var picture = new StringBuilder();
        int width = (cells.GetLength(1) * CellWidth) + (2 * Margin);
        int height = (cells.GetLength(0) * CellHeight) + (2 * Margin);
        picture.Append("<svg xmlns=\"http://www.w3.org/2000/svg\" ")
            .Append(CultureInfo.InvariantCulture, $"viewBox=\"0 0 {width} {height}\" ")
            .Append("font-family=\"ui-monospace,Menlo,Consolas,'DejaVu Sans Mono',monospace\" font-size=\"13\" ")
            .Append("xml:space=\"preserve\">\n")
            .Append(CultureInfo.InvariantCulture, $"<rect width=\"{width}\" height=\"{height}\" rx=\"8\" fill=\"{Paper}\"/>\n");
        for (int row = 0; row < cells.GetLength(0); row++)
        {
            int column = 0;
            while (column < cells.GetLength(1))
            {
                column = AppendRun(picture, cells, row, column);
            }
        }

        return picture.Append("</svg>\n").ToString();
    }

    /// <summary>Cells of one style; blanks that show nothing are left out.</summary>
    private static int AppendRun(StringBuilder picture, TerminalCell[,] cells, int row, int from)
    {
        Attribute style = cells[row, from].Attribute ?? default;
        var text = new StringBuilder();
        int end = from;
        while (end < cells.GetLength(1) && (cells[row, end].Attribute ?? default) == style)
        {
            string character = cells[row, end].Grapheme;
            text.Append(character);

            // The second half of a wide character is a cell of its own.
            end += Math.Max(1, TextColumns.Width(character));
        }

        end = Math.Min(end, cells.GetLength(1));
        (string ink, string paper) = (InkOf(style), ColorOf(style.Background, Paper));
        (ink, paper) = style.Style.HasFlag(TextStyle.Reverse) ? (paper, ink) : (ink, paper);
        int x = Margin + (from * CellWidth);
        int y = Margin + (row * CellHeight);
        if (paper != Paper)
        {
            picture.Append(
                CultureInfo.InvariantCulture,
                $"<rect x=\"{x}\" y=\"{y}\" width=\"{(end - from) * CellWidth}\" height=\"{CellHeight}\" fill=\"{paper}\"/>\n");
        }

        // Browsers make one blank of several, whatever the file asks for; not of those that do not break.
        string shown = text.ToString().Trim(' ');
        if (shown.Length > 0)
        {
            x += text.ToString().IndexOf(shown[0], StringComparison.Ordinal) * CellWidth;
            int length = TextColumns.Width(shown) * CellWidth;
            string weight = style.Style.HasFlag(TextStyle.Bold) ? " font-weight=\"bold\"" : "";
            picture.Append(
                CultureInfo.InvariantCulture,
                $"<text x=\"{x}\" y=\"{y + Baseline}\" textLength=\"{length}\" fill=\"{ink}\"{weight}>")
                .Append(SecurityElement.Escape(shown.Replace(' ', '\u00a0')))
                .Append("</text>\n");
        }

        return end;
    }

    private static string InkOf(Attribute style) =>
        style.Style.HasFlag(TextStyle.Faint) ? FaintInk : ColorOf(style.Foreground, Ink);

    /// <summary>The sixteen colours as a dark terminal of today shows them; others as they are.</summary>
    private static string ColorOf(Color color, string none) => color switch
    {
        _ when color == Color.None => none,
        _ when color == new Color(ColorName16.Green) => "#5fd787",
        _ when color == new Color(ColorName16.Yellow) => "#e5c07b",
        _ when color == new Color(ColorName16.Red) => "#ff6b6b",
        _ when color == new Color(ColorName16.Cyan) => "#56c2d6",
        _ => $"#{color.R:x2}{color.G:x2}{color.B:x2}",
    };
}

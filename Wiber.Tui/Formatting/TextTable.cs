using System.Text;
using Wiber.Client.Text;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Formatting;

/// <summary>Rows of cells as aligned lines of plain text.</summary>
/// <param name="columns">The headings; one that begins with <c>&gt;</c> heads a column aligned to the right.</param>
internal sealed class TextTable(params string[] columns)
{
    private const string Gap = "  ";

    private readonly List<Cell[]> _rows = [];

    /// <summary>Escapes the cells before they are measured, which also keeps each row on one line.</summary>
    public void Add(params Cell[] row)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(row.Length, columns.Length);
        _rows.Add([.. row.Select(cell => cell with { Text = TerminalText.Escape(cell.Text) })]);
    }

    /// <summary>The lines, the heading first, without blanks at their ends.</summary>
    public IEnumerable<string> Lines(Palette palette)
    {
        Cell[] heading = columns.Select(column => new Cell(column.TrimStart('>').ToUpperInvariant(), Tone.Faint)).ToArray();
        int[] widths = columns.Select((_, i) => _rows.Append(heading).Max(row => row[i].Text.Length)).ToArray();
        return _rows.Prepend(heading).Select(row => Line(row, widths, palette));
    }

    private string Line(Cell[] row, int[] widths, Palette palette)
    {
        var line = new StringBuilder();
        for (int i = 0; i < row.Length; i++)
        {
            string padding = new(' ', widths[i] - row[i].Text.Length);
            string text = palette.Apply(row[i].Tone, row[i].Text);
            bool isLast = i == row.Length - 1;
            line.Append(columns[i].StartsWith('>') ? padding + text : isLast ? text : text + padding);
            line.Append(isLast ? "" : Gap);
        }

        return line.ToString();
    }
}

/// <summary>A cell of a table.</summary>
internal readonly record struct Cell(string Text, Tone Tone = Tone.Plain)
{
    /// <summary>A cell for a value that may not be known.</summary>
    public static Cell Of(object? value) => new(value?.ToString() ?? "-");

    /// <summary>A cell for a size that may be unknown.</summary>
    public static Cell OfBytes(long? bytes) => Of(bytes is { } known ? Quantity.RoughBytes(known) : null);
}

/// <summary>What a piece of text says about itself by its colour.</summary>
internal enum Tone
{
    Plain,
    Strong,
    Faint,
    Good,
    Warning,
    Bad,
    Accent,
}

/// <summary>Colours for a terminal; without them every text stays as it is.</summary>
internal readonly record struct Palette(bool IsEnabled)
{
    public string Apply(Tone tone, string text) => !IsEnabled || CodeOf(tone) is not { } code
        ? text
        : TerminalWriter.Control($"\e[{code}m") + text + TerminalWriter.Control("\e[0m");

    /// <summary>The parameters of the escape sequence for a tone; null for plain text.</summary>
    public static string? CodeOf(Tone tone) => tone switch
    {
        Tone.Strong => "1",
        Tone.Faint => "2",
        Tone.Good => "32",
        Tone.Warning => "33",
        Tone.Bad => "31",
        Tone.Accent => "36",
        _ => null,
    };
}

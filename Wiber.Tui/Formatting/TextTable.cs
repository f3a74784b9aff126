using System.Text;
using Wiber.Client.Text;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Formatting;

/// <summary>Rows of cells as aligned lines of plain text.</summary>
/// <param name="columns">The headings; one that begins with <c>&gt;</c> heads a column aligned to the right.</param>
internal sealed class TextTable(params string[] columns)
{
    private const string Gap = "  ";
    private const int TruncatedWidthMin = 20;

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

    /// <summary>
    /// Returns the lines for a terminal. The last column is wrapped below its row, and the column before it is truncated.
    /// </summary>
    /// <param name="palette">The colors.</param>
    /// <param name="width">The terminal's width.</param>
    /// <param name="optional">The columns to omit if they are empty, and in this order while the table is too wide.</param>
    public IEnumerable<string> Fit(Palette palette, int width, params string[] optional)
    {
        int truncated = columns.Length - 2;
        int[] widths = [.. columns.Select((name, i) => _rows.Select(row => row[i].Text.Length).Append(name.TrimStart('>').Length).Max())];
        List<int> shown = [.. Enumerable.Range(0, truncated).Where(i => !optional.Contains(columns[i]) || _rows.Any(row => row[i].HasValue))];
        int FreeWidth() => width - shown.Sum(i => widths[i] + Gap.Length);
        foreach (string name in optional.TakeWhile(_ => FreeWidth() < Math.Min(widths[truncated], TruncatedWidthMin)))
        {
            shown.Remove(Array.IndexOf(columns, name));
        }

        int free = Math.Max(TruncatedWidthMin, FreeWidth());
        var table = new TextTable([.. shown.Append(truncated).Select(i => columns[i])]);
        table._rows.AddRange(_rows.Select(row =>
            (Cell[])[.. shown.Select(i => row[i]), row[truncated] with { Text = TextColumns.Truncate(row[truncated].Text, free) }]));
        return table.Lines(palette).SelectMany((line, i) => i > 0 && _rows[i - 1][^1] is { HasValue: true } note
            ? TextColumns.Wrap(note.Text, width - Gap.Length).Select(text => Gap + palette.Apply(note.Tone, text)).Prepend(line)
            : [line]);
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
    public bool HasValue => Text != "-";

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

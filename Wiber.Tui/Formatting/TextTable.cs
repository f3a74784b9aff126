using System.Globalization;
using System.Text;
using Wiber.Protocol.Text;
using Wiber.Tui.Terminal;

namespace Wiber.Tui.Formatting;

/// <summary>
/// Rows of cells as aligned lines of plain text. In a terminal, a table drops its optional columns until it fits, and then shortens its
/// longest texts. It never cuts a column that is aligned to the right.
/// </summary>
/// <param name="columns">The headings; one that begins with <c>&gt;</c> heads a column aligned to the right.</param>
internal sealed class TextTable(params string[] columns)
{
    private const string Gap = "  ";

    /// <summary>A longer text is shortened before another column is dropped for it.</summary>
    private const int TextWidthMax = 32;

    private const int FillerWidthMin = 16;

    /// <summary>With less room, the last column is wrapped below its row instead of beside it.</summary>
    private const int WrappedWidthMin = 40;

    /// <summary>A shortened text keeps what distinguishes it from this many rows before and after it.</summary>
    private const int Neighbors = 50;

    private readonly List<Cell[]> _rows = [];

    /// <summary>The columns that a terminal omits if they are empty, and in this order while the table is too wide.</summary>
    public string[] Optional { get; init; } = [];

    /// <summary>The column that takes the remaining width in a terminal, and is truncated at its end.</summary>
    public string? Filler { get; init; }

    /// <summary>Whether the last column has sentences, which a terminal wraps.</summary>
    public bool WrapsLast { get; init; }

    /// <summary>Escapes the cells before they are measured, which also keeps each row on one line.</summary>
    public void Add(params Cell[] row)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(row.Length, columns.Length);
        _rows.Add([.. row.Select(cell => cell with { Text = TerminalText.Escape(cell.Text) })]);
    }

    /// <summary>The lines, the heading first, without blanks at their ends.</summary>
    public IEnumerable<string> Lines(Palette palette)
    {
        List<Column> shown = [.. columns.Select((name, i) => new Column(name, [.. _rows.Select(row => row[i])]))];
        if (palette.Width is not { } width)
        {
            return Align(shown, palette);
        }

        Column? wrapped = WrapsLast ? shown[^1] : null;
        shown.RemoveAll(column => column == wrapped || (Optional.Contains(column.Name) && !column.HasValue));
        shown = Fit(shown, width);
        return wrapped is { HasValue: true } ? AddWrapped(shown, wrapped, palette, width) : Align(shown, palette);
    }

    private static IEnumerable<string> Align(List<Column> shown, Palette palette)
    {
        for (int row = -1; row < shown[0].Cells.Length; row++)
        {
            var line = new StringBuilder();
            foreach (Column column in shown)
            {
                Cell cell = row < 0 ? new Cell(column.Heading, Tone.Faint) : column.Cells[row];
                string padding = new(' ', column.Width - TextColumns.Width(cell.Text));
                string text = palette.Apply(cell.Tone, cell.Text);
                bool isLast = column == shown[^1];
                line.Append(column.IsNumber ? padding + text : isLast ? text : text + padding).Append(isLast ? "" : Gap);
            }

            yield return line.ToString();
        }
    }

    private IEnumerable<string> AddWrapped(List<Column> shown, Column wrapped, Palette palette, int width)
    {
        int start = shown.Sum(column => column.Width + Gap.Length);
        bool isBeside = Filler is null && width - start >= Math.Min(wrapped.Width, WrappedWidthMin);
        string margin = new(' ', isBeside ? start : Gap.Length);
        string[][] pieces =
        [
            .. wrapped.Cells.Select(cell => cell.HasValue || isBeside
                ? TextColumns.Wrap(cell.Text, width - margin.Length, indent: 1).Select(text => text.TrimStart()).ToArray()
                : []),
        ];
        List<Column> all = isBeside
            ? [.. shown, new Column(wrapped.Name, [.. wrapped.Cells.Select((cell, row) => cell with { Text = pieces[row][0] })])]
            : shown;
        return Align(all, palette).SelectMany((line, i) => i == 0
            ? [line]
            : pieces[i - 1].Skip(isBeside ? 1 : 0).Select(text => margin + palette.Apply(wrapped.Cells[i - 1].Tone, text)).Prepend(line));
    }

    private List<Column> Fit(List<Column> all, int width)
    {
        List<ColumnFit> shown = ColumnFit.Fit(all.Select(Measure), width, Gap.Length);
        foreach (ColumnFit fit in shown.Where(each => all[each.Index].Name != Filler))
        {
            all[fit.Index] = all[fit.Index].Shorten(fit.Width);
            fit.Width = all[fit.Index].Width;
        }

        if (shown.Find(each => all[each.Index].Name == Filler) is { } filler)
        {
            all[filler.Index] = all[filler.Index].Truncate(filler.Width + Math.Max(0, ColumnFit.CountSpare(shown, width, Gap.Length)));
        }

        return shown.ConvertAll(fit => all[fit.Index]);
    }

    private ColumnFit Measure(Column column, int index)
    {
        bool isFiller = column.Name == Filler;
        int needed = isFiller ? column.Truncate(FillerWidthMin).Width : column.Shorten(TextWidthMax).Width;
        int rank = Optional.Contains(column.Name) ? Optional.Length - Array.IndexOf(Optional, column.Name) : 0;
        return new ColumnFit(index, column.Heading, column.IsNumber, rank, needed) { Width = isFiller ? needed : column.Width };
    }

    private sealed class Column(string name, Cell[] cells)
    {
        public string Name { get; } = name;

        public Cell[] Cells { get; } = cells;

        public string Heading => Name.TrimStart('>').ToUpperInvariant();

        public bool IsNumber => Name.StartsWith('>');

        public bool HasValue => Cells.Any(cell => cell.HasValue);

        public int Width { get; } = cells.Select(cell => TextColumns.Width(cell.Text)).Append(name.TrimStart('>').Length).Max();

        public Column Truncate(int width) => new(Name, [.. Cells.Select(cell => cell with { Text = TextColumns.Truncate(cell.Text, width) })]);

        public Column Shorten(int width) =>
            IsNumber || Width <= width ? this : new(Name, [.. Cells.Select((cell, row) => cell with { Text = Shorten(row, width) })]);

        private string Shorten(int row, int width)
        {
            IEnumerable<string> others = Cells.Take(Math.Max(0, row - Neighbors)..(row + Neighbors)).Select(cell => cell.Text);
            string text = Cells[row].Text;

            // A wide character takes two columns.
            for (int chars = width; TextColumns.Width(text) > width && chars >= ColumnFit.TextWidthMin; chars--)
            {
                text = JobNames.Shorten(Cells[row].Text, chars, others);
            }

            return TextColumns.Truncate(text, width);
        }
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

/// <summary>How a terminal shows text. Redirected output has neither colors nor a width, so every text stays as it is.</summary>
/// <param name="IsEnabled">Whether colors are used.</param>
/// <param name="Width">The terminal's width, or null.</param>
internal readonly record struct Palette(bool IsEnabled, int? Width = null)
{
    /// <summary>The time zone of a job's times in a terminal, or null for the local one.</summary>
    public TimeZoneInfo? Zone { get; init; }

    /// <summary>Formats the time of a table cell: short and local in a terminal, and otherwise complete and in UTC.</summary>
    public string Format(DateTimeOffset time) =>
        Width is null ? time.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z" : Format(time, "MM-dd HH:mm");

    /// <summary>Formats a time in <see cref="Zone"/>.</summary>
    public string Format(DateTimeOffset time, string format) =>
        TimeZoneInfo.ConvertTime(time, Zone ?? TimeZoneInfo.Local).ToString(format, CultureInfo.InvariantCulture);

    /// <summary>Wraps sentences without colors at blanks.</summary>
    public IEnumerable<string> Wrap(IEnumerable<string> lines) =>
        Width is { } width ? lines.SelectMany(line => TextColumns.Wrap(TerminalText.Escape(line), width, indent: 2)) : lines;

    /// <summary>Returns a field of a detailed view, with its value escaped, and wrapped beside its label.</summary>
    public IEnumerable<string> Label(string label, int labelWidth, string value)
    {
        string line = label.PadRight(labelWidth) + TerminalText.Escape(value);
        return Width is { } width && width > 2 * labelWidth
            ? TextColumns.Wrap(line[labelWidth..], width - labelWidth).Select((text, i) => (i == 0 ? label : "").PadRight(labelWidth) + text)
            : [line];
    }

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

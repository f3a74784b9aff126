using Wiber.Tui.Formatting;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>
/// Fits a table into a width. It shortens long names, then drops columns by their rank, and then truncates the widest texts. It never
/// truncates a number.
/// </summary>
internal sealed class GridLayout
{
    private const int Gap = 1;
    private const int UsualWidth = 80;
    private const int NameColumnsMin = 22;

    private readonly GridColumn[] _columns;
    private readonly string[][] _rows;
    private readonly int[] _widths;

    /// <param name="columns">All columns.</param>
    /// <param name="rows">The texts of the visible rows.</param>
    /// <param name="width">The width of the table.</param>
    public GridLayout(GridColumn[] columns, string[][] rows, int width)
    {
        (_columns, _rows) = (columns, rows);
        int[] whole = [.. columns.Select((column, i) => rows.Select(row => TextColumns.Width(row[i])).Append(column.Title.Length).Max())];
        _widths =
        [
            .. columns.Select((column, i) =>
                column.IsName ? Math.Min(whole[i], Math.Max(NameColumnsMin, width / 4))
                : i == columns.Length - 1 && column is { Rank: 0, IsRight: false }
                    ? Math.Max(column.Title.Length, column.Least * Math.Max(width, UsualWidth) / UsualWidth)
                : whole[i]),
        ];
        List<ColumnFit> shown = ColumnFit.Fit(
            columns.Select((column, i) => new ColumnFit(i, column.Title, column.IsRight, column.Rank, _widths[i]) { Width = _widths[i] }), width, Gap);

        // The last column gets the spare width first, because it has the error or the message.
        foreach (ColumnFit fit in Enumerable.Reverse(shown))
        {
            fit.Width = Math.Min(whole[fit.Index], fit.Width + Math.Max(0, ColumnFit.CountSpare(shown, width, Gap)));
            _widths[fit.Index] = fit.Width;
        }

        Shown = [.. shown.Select(fit => fit.Index)];
    }

    /// <summary>The indexes of the columns that are shown.</summary>
    public int[] Shown { get; }

    /// <summary>Returns a cell's text in the width of its column, with an ellipsis in the place of what is omitted.</summary>
    public string Fit(int column, string text) => _columns[column].IsRight ? text : TextColumns.Truncate(
        _columns[column].IsName ? JobNames.Shorten(text, _widths[column], _rows.Select(row => row[column])) : text, _widths[column]);
}

namespace Wiber.Tui.Formatting;

/// <summary>A column whose width is fitted to a terminal, for the tables of the CLI and the monitor.</summary>
/// <param name="Index">The position among all columns.</param>
/// <param name="Title">The heading, which is never shortened.</param>
/// <param name="IsNumber">Whether the column must keep its width.</param>
/// <param name="Rank">The column with the highest rank is dropped first. Rank 0 is never dropped.</param>
/// <param name="Needed">The width for which other columns are dropped.</param>
internal sealed record ColumnFit(int Index, string Title, bool IsNumber, int Rank, int Needed)
{
    public const int TextWidthMin = 8;

    public required int Width { get; set; }

    /// <summary>Drops columns until the others have the width that they need, and then narrows the widest texts.</summary>
    public static List<ColumnFit> Fit(IEnumerable<ColumnFit> columns, int width, int gap)
    {
        List<ColumnFit> shown = [.. columns];
        while (shown.Sum(column => column.Needed + gap) - gap > width && shown.MaxBy(column => column.Rank) is { Rank: > 0 } dropped)
        {
            shown.Remove(dropped);
        }

        IEnumerable<ColumnFit> texts = shown.Where(column => !column.IsNumber && column.Width > Math.Max(TextWidthMin, column.Title.Length));
        while (CountSpare(shown, width, gap) < 0 && texts.MaxBy(column => column.Width) is { } widest)
        {
            widest.Width--;
        }

        return shown;
    }

    public static int CountSpare(List<ColumnFit> shown, int width, int gap) => width + gap - shown.Sum(column => column.Width + gap);
}

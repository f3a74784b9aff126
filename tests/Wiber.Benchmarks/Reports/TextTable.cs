using System.Globalization;

namespace Wiber.Benchmarks.Reports;

/// <summary>Writes figures, and tables that can be read as Markdown and as they are.</summary>
internal static class TextTable
{
    public const string NotMeasured = "-";

    /// <summary>Three digits that mean something, and whole numbers from a hundred on.</summary>
    public static string Number(double? value) => value switch
    {
        null => NotMeasured,
        >= 100 or 0 => value.Value.ToString("N0", CultureInfo.InvariantCulture),
        >= 10 => value.Value.ToString("0.0", CultureInfo.InvariantCulture),
        _ => value.Value.ToString("0.00", CultureInfo.InvariantCulture),
    };

    public static string Count(long? count) => count?.ToString("N0", CultureInfo.InvariantCulture) ?? NotMeasured;

    /// <summary>Makes lines of rows, the first of them the heading. A column in which nothing was measured is left out.</summary>
    /// <param name="rows">The rows, each with a cell for every column.</param>
    /// <param name="textColumns">How many columns from the left have text; the others have figures.</param>
    public static IEnumerable<string> Align(IReadOnlyList<string[]> rows, int textColumns = 1)
    {
        (int Index, int Width)[] columns =
        [
            .. Enumerable.Range(0, rows[0].Length)
                .Where(column => rows.Skip(1).Any(row => row[column] != NotMeasured))
                .Select(column => (column, rows.Max(row => row[column].Length))),
        ];
        string Line(string[] row) => $"| {string.Join(" | ", columns.Select(column => column.Index < textColumns
            ? row[column.Index].PadRight(column.Width)
            : row[column.Index].PadLeft(column.Width)))} |";
        string rule = $"|{string.Join("|", columns.Select(column => column.Index < textColumns
            ? new string('-', column.Width + 2)
            : new string('-', column.Width + 1) + ":"))}|";
        return [Line(rows[0]), rule, .. rows.Skip(1).Select(Line)];
    }

    /// <summary>Formats the lowest and the highest value.</summary>
    public static string Spread(IEnumerable<double> values) =>
        values.Order().ToArray() is [var low, .., var high] ? $"{Number(low)} to {Number(high)}" : NotMeasured;
}

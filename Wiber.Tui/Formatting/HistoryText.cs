namespace Wiber.Tui.Formatting;

/// <summary>Formats the done and dead jobs per hour.</summary>
internal static class HistoryText
{
    public const string Levels = "▁▂▃▄▅▆▇█";

    private const int BarColumnsMax = 40;

    /// <summary>The columns before the bar, with counts of eight digits.</summary>
    private const int NumberColumns = 34;

    /// <summary>A terminal adds a bar to each hour, with # for done jobs and x for dead ones.</summary>
    public static IEnumerable<string> ToTable(IReadOnlyList<QueueHour> hours, Palette palette)
    {
        var table = new TextTable(palette.Width is null ? "hour (UTC)" : "hour", ">done", ">dead");
        foreach (QueueHour hour in hours)
        {
            table.Add(
                new Cell(palette.Format(hour.Start)),
                Cell.Of(hour.Done),
                Cell.Of(hour.Dead) with { Tone = hour.Dead > 0 ? Tone.Bad : Tone.Plain });
        }

        int columns = Math.Clamp((palette.Width ?? 0) - NumberColumns, 0, BarColumnsMax);
        long max = hours.Max(hour => (long?)hour.Done + hour.Dead) ?? 0;
        string Draw(char symbol, long count, Tone tone) => count == 0 ? "" : palette.Apply(tone, new string(symbol, Scale(count, max, columns)));

        return table.Lines(palette).Zip(hours.Prepend<QueueHour?>(null), (line, hour) => hour is null or { Done: 0, Dead: 0 } || columns == 0
            ? line
            : $"{line}  {Draw('#', hour.Done, Tone.Good)}{Draw('x', hour.Dead, Tone.Bad)}");
    }

    /// <summary>Returns a line each for the done and the dead jobs, with a column per hour; or none if no job has ended.</summary>
    public static Cell[] ToChart(IReadOnlyList<QueueHour> hours)
    {
        long max = hours.Max(hour => (long?)Math.Max(hour.Done, hour.Dead)) ?? 0;
        Cell Draw(string state, Func<QueueHour, long> select, Tone tone) => new(
            $"{state} per hour  {string.Concat(hours.Select(select).Select(count => count == 0 ? '.' : Levels[Scale(count, max, Levels.Length) - 1]))}"
            + $"  {hours.Sum(select)} in the last {hours.Count} h",
            hours.Sum(select) == 0 ? Tone.Faint : tone);

        return max == 0 ? [] : [Draw("done", hour => hour.Done, Tone.Plain), Draw("dead", hour => hour.Dead, Tone.Bad)];
    }

    /// <summary>Rounds up, so that a single dead job is visible.</summary>
    private static int Scale(long count, long max, int steps) => (int)Math.Ceiling((double)count / max * steps);
}

using System.Globalization;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Formats schedules. A terminal shows their times in their own time zone, and redirected output has them in UTC.</summary>
internal static class SchedulesText
{
    public static IEnumerable<string> ToTable(IReadOnlyList<Schedule> schedules, Palette palette)
    {
        string target = palette.Width is null ? "topic" : "target";
        string[] skipped = schedules.Any(each => each.SkipIfUnfinished) ? [">skipped"] : [];
        var table = new TextTable(["name", "cron", "time zone", target, "missed", "next run", "last run", .. skipped, "recent runs"])
        {
            Optional = ["missed", "last run", ">skipped", target, "cron"],
            WrapsLast = true,
        };
        foreach (Schedule schedule in schedules)
        {
            string? Format(DateTimeOffset? time) => time is not { } known ? null
                : palette.Width is not null && FindZone(schedule) is { } zone
                    ? InstantText.Format(
                        TimeZoneInfo.ConvertTime(known, zone), known.Second == 0 ? "yyyy-MM-dd HH:mm" : "yyyy-MM-dd HH:mm:ss", palette.Zone ?? TimeZoneInfo.Local)
                : known.ToString("u", CultureInfo.InvariantCulture);

            table.Add(
            [
                new Cell(schedule.Name),
                new Cell(palette.Width is null ? schedule.Cron : schedule.ShortCron),
                new Cell(schedule.TimeZone),
                new Cell(schedule.Topic),
                new Cell(schedule.Missed.ToString().ToLowerInvariant()),
                new Cell(Format(schedule.NextRun) ?? "paused"),
                Cell.Of(Format(schedule.LastRun)),
                .. skipped.Select(_ => Cell.Of(schedule.SkipIfUnfinished ? schedule.Skipped : null)),
                JobsText.DescribeRuns(schedule),
            ]);
        }

        return table.Lines(palette).Concat(palette.Wrap(
            schedules.Where(each => each.Error is not null).Select(each => $"schedule {each.Name} cannot run: {each.Error}")));
    }

    public static IEnumerable<string> ToHistory(Schedule schedule, Palette palette, DateTimeOffset now)
    {
        TimeZoneInfo? zone = palette.Width is null ? null : FindZone(schedule);

        // Scripts rely on the columns of redirected output.
        bool showsDied = palette.Width is not null && schedule.RecentRuns.Any(each => each.Run?.Died > each.Run?.Dead);
        string[] died = showsDied ? [">died"] : [];
        var table = new TextTable(
            [$"time ({(zone is null ? "UTC" : schedule.TimeZone)})", "state", ">duration", ">jobs", ">done", ">dead", .. died, "run"])
        {
            Optional = [">done", ">duration", ">jobs"],
        };
        foreach (ScheduleRun run in schedule.RecentRuns)
        {
            Cell[] row = ToRow(run, zone, now);
            row[0] = palette.Width is null ? new Cell(run.Time.ToString("u", CultureInfo.InvariantCulture)) : row[0];
            table.Add(showsDied ? row : [.. row[..^2], row[^1]]);
        }

        return table.Lines(palette);
    }

    /// <summary>Returns a row of a schedule's history, with its time in a time zone, or else in UTC.</summary>
    public static Cell[] ToRow(ScheduleRun run, TimeZoneInfo? zone, DateTimeOffset now)
    {
        Cell[] row = JobsText.ToRow(run, now);
        row[0] = row[0] with { Text = TimeZoneInfo.ConvertTime(run.Time, zone ?? TimeZoneInfo.Utc).ToString("MM-dd HH:mm", CultureInfo.InvariantCulture) };
        return row;
    }

    /// <summary>Returns null if this machine does not know the time zone.</summary>
    public static TimeZoneInfo? FindZone(Schedule schedule) =>
        TimeZoneInfo.TryFindSystemTimeZoneById(schedule.TimeZone, out TimeZoneInfo? zone) ? zone : null;
}

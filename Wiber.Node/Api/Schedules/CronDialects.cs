using System.Globalization;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Api.Schedules;

/// <summary>
/// Recognizes valid expressions that have another meaning in Unix cron, Quartz or AWS. The last two require a <c>?</c> as
/// the day or the weekday. It also recognizes steps that look like an interval, but are not.
/// </summary>
internal static class CronDialects
{
    private const string Weekdays = "weekday 1 is Monday here, but Sunday in Quartz and AWS; use names such as MON";

    /// <summary>The fields from the month back to the second. No step divides every month, so the count of days is 1.</summary>
    private static readonly (int Count, string[] Last, string Cycle, Func<int, string> Interval)[] Steps =
    [
        (12, ["12", "DEC"], "year", step => $"{step * 365L / 12}d"),
        (1, ["31"], "month", step => $"{step}d"),
        (24, ["23"], "day", step => $"{step}h"),
        (60, ["59"], "hour", step => $"{step}m"),
        (60, ["59"], "minute", step => $"{step}s"),
    ];

    /// <summary>Returns the warning for an expression whose fields are separated by single spaces, or null.</summary>
    public static string? FindWarning(string cron) => ScheduleDefinition.IsInterval(cron) ? null : FindUnevenStep(cron);

    /// <summary>Returns the error for such an expression if it has another meaning elsewhere, or null.</summary>
    public static string? FindAmbiguity(string cron) => ScheduleDefinition.IsInterval(cron) ? null : FindDialect(cron);

    /// <summary>A step starts again with each larger unit, so the last gap is shorter unless the step divides that unit.</summary>
    private static string? FindUnevenStep(string cron) => (
        from each in cron.Split(' ').Reverse().Skip(1).Zip(Steps)
        let step = FindOpenStep(each.First, each.Second.Last)
        where step > 1 && each.Second.Count % step != 0
        select $"{each.First} in \"{cron}\" starts again every {each.Second.Cycle}, so its runs are not evenly spaced; "
            + $"for an interval, use \"@every {each.Second.Interval(step)}\"").FirstOrDefault();

    /// <summary>The step of a field that runs to its last value, or 1. A list or a shorter range is not meant as an interval.</summary>
    private static int FindOpenStep(string field, string[] last) =>
        field.Split('/') is [var range, var text] && !range.Contains(',', StringComparison.Ordinal)
        && (range.Split('-') is not [_, var end] || last.Contains(end, StringComparer.OrdinalIgnoreCase))
        && int.TryParse(text, CultureInfo.InvariantCulture, out int step)
            ? step
            : 1;

    private static string? FindDialect(string cron) => cron.Split(' ') switch
    {
        ([_, _, "?", _, _, _] or [_, _, _, _, "?", _]) and var fields =>
            $"\"{cron}\" starts with the second here, but in AWS it starts with the minute and ends with the year; "
            + $"for that meaning, use \"{string.Join(' ', fields[..^1])}\"" + (HasNumber(fields[^2]) ? $". Also, {Weekdays}" : ""),
        [.., "?", _, var weekday] when HasNumber(weekday) => $"in \"{cron}\", {Weekdays}",
        [.., _, [not ('*' or '?'), ..] day, _, [not ('*' or '?'), ..] weekday] =>
            $"\"{cron}\" has both the day {day} and the weekday {weekday}, which can mean either or both; create a schedule for each, "
            + "or use a weekday such as MON#1 for the first Monday of the month",
        _ => null,
    };

    /// <summary>A number after <c>#</c> or <c>/</c> is not a weekday.</summary>
    private static bool HasNumber(string weekdays) => weekdays.Split(',', '-').Any(each => each is [>= '0' and <= '9', ..]);
}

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

    /// <summary>The fields from the day back to the second. No step divides every month, so its count is 1.</summary>
    private static readonly (char Unit, int Count, string Cycle)[] Steps =
        [('d', 1, "month"), ('h', 24, "day"), ('m', 60, "hour"), ('s', 60, "minute")];

    /// <summary>Returns the warning for an expression whose fields are separated by single spaces, or null.</summary>
    public static string? FindWarning(string cron) => ScheduleDefinition.IsInterval(cron) ? null : FindDialect(cron) ?? FindUnevenStep(cron);

    /// <summary>A step starts again with each larger unit, so the last gap is shorter unless the step divides that unit.</summary>
    private static string? FindUnevenStep(string cron) => (
        from each in cron.Split(' ').Reverse().Skip(2).Zip(Steps)
        let step = each.First.Split('/') is ["*" or "0", var text] && int.TryParse(text, CultureInfo.InvariantCulture, out int n) ? n : 1
        where step > 1 && each.Second.Count % step != 0
        select $"{each.First} in \"{cron}\" starts again every {each.Second.Cycle}, so its runs are not evenly spaced; "
            + $"for an interval, use \"@every {step}{each.Second.Unit}\"").FirstOrDefault();

    private static string? FindDialect(string cron) => cron.Split(' ') switch
    {
        ([_, _, "?", _, _, _] or [_, _, _, _, "?", _]) and var fields =>
            $"\"{cron}\" starts with the second here, but in AWS it starts with the minute and ends with the year; "
            + $"for that meaning, use \"{string.Join(' ', fields[..^1])}\"" + (HasNumber(fields[^2]) ? $". Also, {Weekdays}" : ""),
        [.., "?", _, var weekday] when HasNumber(weekday) => $"in \"{cron}\", {Weekdays}",
        [.., _, [not ('*' or '?'), ..] day, _, [not ('*' or '?'), ..] weekday] =>
            $"\"{cron}\" runs only if both the day {day} and the weekday {weekday} match, but in Unix cron either is enough; "
            + "for that meaning, create two schedules",
        _ => null,
    };

    /// <summary>A number after <c>#</c> or <c>/</c> is not a weekday.</summary>
    private static bool HasNumber(string weekdays) => weekdays.Split(',', '-').Any(each => each is [>= '0' and <= '9', ..]);
}

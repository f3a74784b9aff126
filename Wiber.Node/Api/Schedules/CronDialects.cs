namespace Wiber.Node.Api.Schedules;

/// <summary>
/// Recognizes valid expressions that have another meaning in Unix cron, Quartz or AWS. The last two require a <c>?</c> as
/// the day or the weekday.
/// </summary>
internal static class CronDialects
{
    private const string Weekdays = "weekday 1 is Monday here, but Sunday in Quartz and AWS; use names such as MON";

    /// <summary>Returns the warning for an expression whose fields are separated by single spaces, or null.</summary>
    public static string? FindWarning(string cron) => cron.Split(' ') switch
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

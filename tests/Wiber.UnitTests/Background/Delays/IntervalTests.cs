using System.Globalization;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Background.Delays;

public sealed class IntervalTests
{
    private const string Berlin = "Europe/Berlin";

    [Theory]
    [InlineData("@every 45m from 2027-03-28T01:00", "03-28 01:00+01, 03-28 01:45+01, 03-28 03:30+02, 03-28 04:15+02")]
    [InlineData("@every 45m from 2027-10-31T01:30", "10-31 01:30+02, 10-31 02:15+02, 10-31 02:00+01, 10-31 02:45+01")]
    [InlineData("@every 1d from 2027-03-27T02:30", "03-27 02:30+01, 03-28 03:00+02, 03-29 02:30+02, 03-30 02:30+02")]
    [InlineData("@every 1d from 2027-03-28T02:30", "03-28 03:00+02, 03-29 02:30+02, 03-30 02:30+02, 03-31 02:30+02")]
    [InlineData("@every 24h from 2027-10-30T02:30", "10-30 02:30+02, 10-31 02:30+02, 11-01 02:30+01, 11-02 02:30+01")]
    [InlineData("@every 2w from 2027-03-08 09:00", "03-08 09:00+01, 03-22 09:00+01, 04-05 09:00+02, 04-19 09:00+02")]
    [InlineData("@every 1w from 1999-01-04", "01-04 00:00+01, 01-11 00:00+01, 01-18 00:00+01, 01-25 00:00+01")]
    [InlineData("@every 1h30m from 2027-06-01T00:00Z", "06-01 02:00+02, 06-01 03:30+02, 06-01 05:00+02, 06-01 06:30+02")]
    public void Whole_days_keep_their_local_time_and_other_intervals_their_length(string expression, string expected)
    {
        var calendar = new CronCalendar(expression, Berlin);

        IEnumerable<DateTimeOffset> runs = calendar.ListFrom(calendar.FindNext(ToUs("2027-01-01T00:00Z"))).Take(4);

        Assert.Equal(expected, string.Join(", ", runs.Select(run => run.ToString("MM-dd HH:mmzz", CultureInfo.InvariantCulture))));
    }

    [Fact]
    public void The_latest_missed_run_is_found()
    {
        var calendar = new CronCalendar("@every 45m from 2027-01-01T00:00", "UTC");

        Assert.Equal(ToUs("2027-01-04T00:45Z"), calendar.FindLast(ToUs("2027-01-01T00:45Z"), ToUs("2027-01-04T01:29Z")));
    }

    [Theory]
    [InlineData("@every 45m", null, "2027-01-04T09:10:42Z", "@every 45m from 2027-01-04T10:55")]
    [InlineData("@every 90s", null, "2027-01-04T09:10:42Z", "@every 90s from 2027-01-04T10:12:12")]
    [InlineData("@every 1d", null, "2027-03-27T09:00:00Z", "@every 1d from 2027-03-28T10:00")]
    [InlineData("@every 1h", null, "2027-10-31T00:30:00Z", "@every 1h from 2027-10-31T02:30+01:00")]
    [InlineData("@every 60m", "@every 1h from 2026-01-01T00:07", "2027-01-04T09:00:00Z", "@every 1h from 2026-01-01T00:07")]
    [InlineData("@every 2h", "@every 1h from 2026-01-01T00:07", "2027-01-04T09:00:00Z", "@every 2h from 2027-01-04T12:00")]
    [InlineData("@every 1h from 2027-02-01", "@every 1h from 2026-01-01T00:07", "2027-01-04T09:00:00Z", "@every 1h from 2027-02-01")]
    public void Only_a_new_interval_gets_a_new_start(string declared, string? stored, string now, string expected) =>
        Assert.Equal(expected, CronCalendar.AddStart(Define(declared), stored is null ? null : Define(stored), ToUs(now)));

    [Theory]
    [InlineData("@every")]
    [InlineData("@every 45")]
    [InlineData("@every 0m")]
    [InlineData("@every 1M")]
    [InlineData("@every 500ms")]
    [InlineData("@every 1.5h")]
    [InlineData("@every 999999999w")]
    [InlineData("@every 1d from 04/01/2027")]
    [InlineData("@every 1d from 2027-02-30")]
    [InlineData("@every 1d from 9999-01-01")]
    [InlineData("every 45m")]
    public void An_unreadable_interval_is_rejected_with_an_example(string expression) => Assert.Contains(
        "\"@every 45m\"", Assert.Throws<FormatException>(() => new CronCalendar(expression, "UTC")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("*/45 * * * *", "@every 45m")]
    [InlineData("0 */5 * * *", "@every 5h")]
    [InlineData("0 0 */2 * *", "@every 2d")]
    [InlineData("*/7 * * * * *", "@every 7s")]
    [InlineData("0-59/45 * * * *", "@every 45m")]
    [InlineData("5/45 * * * *", "@every 45m")]
    [InlineData("0 0 1 */5 *", "@every 152d")]
    [InlineData("5/15 9-17/5 * */3 *", null)]
    [InlineData("*/15 */6 */1 * *", null)]
    [InlineData("@every 2w from 2027-01-04 09:00", null)]
    public void An_uneven_step_names_the_interval(string cron, string? interval) =>
        Assert.Equal(interval, CronDialects.FindWarning(cron)?.Split('"')[^2]);

    private static ScheduleDefinition Define(string cron) => new(cron, Berlin, default, "topic", [], "");

    private static long ToUs(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeSeconds() * 1_000_000;
}

using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The recent runs of a schedule, newest first.</summary>
internal sealed record RunsPage(Schedule Schedule) : FilterablePage(KeyScope.List)
{
    public IReadOnlyList<ScheduleRun> Rows => [.. Schedule.RecentRuns.Where(run => Matches(run.Id) || Matches(run.State))];

    /// <summary>Null if this machine does not know the time zone of the schedule.</summary>
    public TimeZoneInfo? Zone => SchedulesText.FindZone(Schedule);

    public override int Count => Rows.Count;

    protected override string Name => $"Schedule {Schedule.Name}: recent runs ({(Zone is null ? "UTC" : Schedule.TimeZone)})";

    protected override string NoRowsText =>
        Schedule.HiddenRunsWarning is null ? "No runs are recorded." : "The runs are hidden, because this token may not read the topic.";

    public RunsPage Show(IReadOnlyList<Schedule> schedules)
    {
        RunsPage next = schedules.FirstOrDefault(each => each.Name == Schedule.Name) is { } schedule
            ? this with { Schedule = schedule, Problem = null }
            : this with { Problem = "the schedule was deleted" };
        return next with { Selected = Reselect(Rows, next.Rows, run => run.Id) };
    }
}

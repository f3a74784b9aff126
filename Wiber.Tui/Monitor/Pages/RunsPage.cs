using Wiber.Client.Api;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The recent runs of a schedule, newest first.</summary>
internal sealed record RunsPage(string Schedule, IReadOnlyList<ScheduleRun> Runs) : FilterablePage(KeyScope.List)
{
    public IReadOnlyList<ScheduleRun> Rows => [.. Runs.Where(run => Matches(run.Id) || Matches(run.State))];

    public override int Count => Rows.Count;

    protected override string Name => $"Schedule {Schedule}: recent runs";

    protected override string NoRowsText => "No runs are recorded.";

    public RunsPage Show(IReadOnlyList<Schedule> schedules)
    {
        RunsPage next = this with { Runs = schedules.FirstOrDefault(each => each.Name == Schedule)?.RecentRuns ?? [], Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, run => run.Id) };
    }
}

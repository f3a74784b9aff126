using Wiber.Client.Api;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The schedules.</summary>
internal sealed record SchedulesPage(IReadOnlyList<Schedule> Schedules) : FilterablePage(KeyScope.List | KeyScope.Schedules)
{
    public IReadOnlyList<Schedule> Rows => Sort(
        Schedules.Where(schedule => Matches(schedule.Name) || Matches(schedule.Topic)),
        schedule => Order == "next run" ? -schedule.NextRun?.UtcTicks : schedule.LastRun?.UtcTicks);

    public Schedule? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name => "Schedules";

    protected override string NoRowsText => "There are no schedules. `wiber schedule create` creates one.";

    protected override string[] Orders => ["next run", "last run"];

    public SchedulesPage Show(IReadOnlyList<Schedule> schedules)
    {
        SchedulesPage next = this with { Schedules = schedules, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, schedule => schedule.Name) };
    }
}

using Wiber.Admin.Queues;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The schedules.</summary>
internal sealed record SchedulesPage(IReadOnlyList<Schedule> Schedules) : FilterablePage(KeyScope.List | KeyScope.Schedules)
{
    /// <summary>Null until it is loaded.</summary>
    public OwnTopics? Own { get; init; }

    public IReadOnlyList<Schedule> Rows => Sort(
        Schedules.Where(schedule => Matches(schedule.Name) || Matches(TargetOf(schedule)) || Matches(StateOf(schedule).Text)),
        schedule => Order == "next run" ? -schedule.NextRun?.UtcTicks : schedule.LastRun?.UtcTicks);

    public Schedule? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name => "Schedules";

    protected override string NoRowsText => "There are no schedules. Create one: wiber schedule create";

    protected override string[] Orders => ["next run", "last run"];

    public static Cell StateOf(Schedule schedule) =>
        schedule.Error is { } error ? new Cell(error.ReplaceLineEndings(" "), Tone.Bad)
        : schedule.Paused ? new Cell("paused", Tone.Warning)
        : JobsText.DescribeRuns(schedule) is { HasValue: true } runs ? runs
        : new Cell("active");

    public string TargetOf(Schedule schedule) => Own?.FindQueue(schedule.Topic) is { } queue ? $"queue {queue}" : $"topic {schedule.Topic}";

    public SchedulesPage Show(IReadOnlyList<Schedule> schedules, OwnTopics? own)
    {
        SchedulesPage next = this with { Schedules = schedules, Own = own, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, schedule => schedule.Name) };
    }
}

using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>The dead and retrying jobs by cause, of a queue, of a run, or with neither of all queues.</summary>
internal sealed record CausesPage(string? Queue, string? Run) : FilterablePage(KeyScope.List | KeyScope.Causes)
{
    public JobCauseList Loaded { get; init; } = new() { Causes = [] };

    public IReadOnlyList<JobCause> Rows =>
        Sort(Loaded.Causes.Where(cause => Matches(cause.Text) || Matches(cause.Queue)), cause => cause.AsOf);

    public JobCause? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name =>
        $"Failed jobs by cause: {(Run is not null ? $"run {Run}" : Queue is not null ? $"queue {Queue}" : "all queues")}";

    protected override string NoRowsText => "No job is dead or retrying.";

    protected override string[] Orders => ["latest"];

    /// <summary>Returns the filter that selects the jobs that were counted for a cause.</summary>
    public JobFilter Select(JobCause cause) => Loaded.Filter with { Cause = cause.Id, AsOf = cause.AsOf };

    public CausesPage Show(JobCauseList loaded)
    {
        CausesPage next = this with { Loaded = loaded, IsLoading = false, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, cause => (cause.Queue, cause.Id)) };
    }
}

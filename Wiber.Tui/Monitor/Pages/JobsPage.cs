using Wiber.Protocol.Text;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Verbs;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>
/// One page of the jobs of a queue or a run. The leader evaluates a queue's filter such as key=K; the monitor searches the pages
/// for other text.
/// </summary>
internal sealed record JobsPage(string? QueueName) : FilterablePage(KeyScope.List | KeyScope.Jobs)
{
    /// <summary>The run whose jobs are listed in all queues, if there is no <see cref="QueueName"/>.</summary>
    public string? Run { get; init; }

    /// <summary>The text by which jobs are found in all queues, if there is neither a queue nor a run.</summary>
    public string? Wanted { get; init; }

    /// <summary>The cause whose jobs are listed, or null.</summary>
    public JobCause? Cause { get; init; }

    /// <summary>The conditions of that cause.</summary>
    public JobFilter Selection { get; init; }

    /// <summary>Null until it is loaded, and for a run.</summary>
    public GroupDescription? Queue { get; init; }

    public IReadOnlyList<QueueHour> History { get; init; } = [];

    /// <summary>Null selects the unfinished jobs of a queue, or all jobs of a run.</summary>
    public JobStatus? State { get; init; }

    /// <summary>The cursor of this page, or null for the first.</summary>
    public string? After { get; init; }

    public JobPage Loaded { get; init; } = new() { Jobs = [] };

    /// <summary>The filter with which the jobs were requested. While the user types another, it narrows only the loaded jobs.</summary>
    public string Searched { get; init; } = "";

    /// <summary>The request in flight.</summary>
    public int? Pending { get; init; }

    public bool IsSearch =>
        (Run ?? Wanted ?? Cause?.Id) is null && ToFilter(DateTimeOffset.UnixEpoch) != new JobFilter { State = State?.ToName() };

    public IReadOnlyList<QueueJob> Rows => Sort(
        Loaded.Jobs.Where(job => IsSearch || Filter == Searched || Contains(job, Filter)),
        job => Order == "attempts" ? job.Attempts : -job.Time?.UtcTicks);

    public QueueJob? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    public override string EmptyText =>
        Filter != Searched ? "Enter searches all pages."
        : Loaded.Next is not null ? "No job matches so far. n continues the search."
        : Filter.Length == 0 && (Wanted ?? Cause?.Id) is not null ? "No job matches."
        : base.EmptyText;

    protected override string Name =>
        Wanted is not null ? $"Jobs that match \"{Wanted}\""
        : Cause is not null ? $"Queue {QueueName}: {JobError.Summarize(Cause.Text)}"
        : (Run is null ? $"Queue {QueueName}{(Queue is null ? "" : $" ({Queue.DisplayState})")}" : $"Run {Run}")
            + $": {State?.ToName() ?? (IsSearch || Run is not null ? "all" : Filter.Length > 0 ? "matching" : "unfinished")} jobs";

    protected override string NoRowsText => "There are no such jobs. Tab selects another state.";

    protected override string[] Orders => ["attempts", "age"];

    public static string NameOf(QueueJob job) => TerminalText.Escape(JobNames.Of(job));

    public static bool Contains(QueueJob job, string text) =>
        ((string?[])[JobNames.Of(job), job.State, job.Key, job.Id, job.WorkerLabel, job.LastError, job.Progress, job.Preview])
            .Any(field => field?.Contains(text, StringComparison.OrdinalIgnoreCase) == true);

    /// <summary>Returns the conditions that the leader evaluates. An age such as 12h counts back from <paramref name="now"/>.</summary>
    public JobFilter ToFilter(DateTimeOffset now) => Filter.Split('=', 2) switch
    {
        _ when Cause is not null => Selection,
        _ when Run is not null => new JobFilter { Run = Run },
        ["key", var key] => new JobFilter { Key = key },
        ["id", var id] => new JobFilter { Id = id },
        ["error", var text] => new JobFilter { Error = text },
        ["run", var run] => new JobFilter { Run = run },
        ["since", var time] => new JobFilter { Since = FilterOptions.ParseTime(time, now) },
        ["until", var time] => new JobFilter { Until = FilterOptions.ParseTime(time, now) },
        _ => default,
    } with { State = State?.ToName() };

    public JobsPage Show(GroupDescription? queue, JobPage loaded)
    {
        JobsPage next = this with { Queue = queue, Loaded = loaded, IsLoading = false, Pending = null, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, job => (job.Queue, job.ToRange())) };
    }
}

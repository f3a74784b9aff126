using System.Globalization;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Verbs;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>
/// One page of the jobs of a queue or a run. The leader evaluates a queue's filter such as key=K; other text filters the loaded
/// page.
/// </summary>
internal sealed record JobsPage(string? QueueName) : FilterablePage(KeyScope.List | KeyScope.Jobs)
{
    /// <summary>The run whose jobs are listed in all queues, if there is no <see cref="QueueName"/>.</summary>
    public string? Run { get; init; }

    /// <summary>Null until it is loaded, and for a run.</summary>
    public GroupDescription? Queue { get; init; }

    /// <summary>Null selects the unfinished jobs of a queue, or all jobs of a run.</summary>
    public JobStatus? State { get; init; }

    /// <summary>The cursor of this page, or null for the first.</summary>
    public string? After { get; init; }

    public JobPage Loaded { get; init; } = new() { Jobs = [] };

    /// <summary>The request in flight. A refresh waits for it, because a search can take longer than the refresh interval.</summary>
    public int? Pending { get; init; }

    public bool IsSearch => Run is null && ToFilter(DateTimeOffset.UnixEpoch) != new JobFilter { State = State?.ToName() };

    public IReadOnlyList<QueueJob> Rows => Sort(
        Loaded.Jobs.Where(job => IsSearch
            || ((string?[])[job.State, job.Key, job.Id, WorkerOf(job), job.LastError, job.Progress, job.Preview]).Any(Matches)),
        job => Order == "attempts" ? job.Attempts : -job.Time?.UtcTicks);

    public QueueJob? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name =>
        (Run is null ? $"Queue {QueueName}{(Queue is null ? "" : $" ({Queue.DisplayState})")}" : $"Run {Run}")
            + $": {State?.ToName() ?? (IsSearch || Run is not null ? "all" : "unfinished")} jobs";

    protected override string NoRowsText => "There are no such jobs. Tab selects another state.";

    protected override string[] Orders => ["attempts", "age"];

    public static string NameOf(QueueJob job) => TerminalText.Escape($"{job.Topic}[{job.Partition}]@{job.Offset}");

    public string? WorkerOf(QueueJob job) => Queue?.WorkerOf(job) ?? job.WorkerLabel;

    /// <summary>Returns the conditions that the leader evaluates. An age such as 12h counts back from <paramref name="now"/>.</summary>
    public JobFilter ToFilter(DateTimeOffset now) => Filter.Split('=', 2) switch
    {
        _ when Run is not null => new JobFilter { Run = Run },
        ["key", var key] => new JobFilter { Key = key },
        ["id", var id] => new JobFilter { Id = id },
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

/// <summary>A job with its complete last error, and its output.</summary>
internal sealed record JobDetailPage(QueueJob Job, string? Worker, int Top = 0) : TextPage(Top)
{
    public IReadOnlyList<string> Output { get; init; } = [];

    public override string Title => $"Job {JobsPage.NameOf(Job)}";

    public override IReadOnlyList<string> Lines(int width)
    {
        IEnumerable<(string Label, string? Value)> fields = JobsText.FieldsOf(Job, Worker, time => time.ToString("u", CultureInfo.InvariantCulture));
        string[] error = Job.LastError is { } text ? ["", "last error:", .. text.ReplaceLineEndings("\n").Split('\n')] : [];
        string[] output = Output.Count > 0 ? ["", "output:", .. Output] : [];
        return
        [
            .. fields.Where(each => each.Value is not null).Select(each => $"{each.Label,-11} {each.Value}").Concat(error).Concat(output)
                .SelectMany(line => TextColumns.Wrap(TerminalText.Escape(line), width)),
        ];
    }
}

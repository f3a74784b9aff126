using System.Globalization;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Screen;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>One page of a queue's jobs. The leader evaluates a filter key=K or id=I; other text filters the loaded page.</summary>
internal sealed record JobsPage(GroupDescription Queue) : FilterablePage(KeyScope.List | KeyScope.Jobs)
{
    /// <summary>Null selects the unfinished jobs.</summary>
    public string? State { get; init; }

    /// <summary>The cursor of this page, or null for the first.</summary>
    public string? After { get; init; }

    public JobPage Loaded { get; init; } = new() { Jobs = [] };

    /// <summary>The request in flight. A refresh waits for it, because a search can take longer than the refresh interval.</summary>
    public int? Pending { get; init; }

    public string? Key => Filter.StartsWith("key=", StringComparison.Ordinal) ? Filter[4..] : null;

    public string? Id => Filter.StartsWith("id=", StringComparison.Ordinal) ? Filter[3..] : null;

    public bool IsSearch => (Key ?? Id) is not null;

    public IReadOnlyList<QueueJob> Rows => Sort(
        Loaded.Jobs.Where(job => IsSearch || ((string?[])[job.State, job.Key, job.Id, WorkerOf(job), job.LastError, job.Preview]).Any(Matches)),
        job => Order == "attempts" ? job.Attempts : -job.Since?.UtcTicks);

    public QueueJob? Chosen => Rows.ElementAtOrDefault(Place);

    public override int Count => Rows.Count;

    protected override string Name => $"Queue {Queue.Group} ({Queue.DisplayState}): {State ?? (IsSearch ? "all" : "unfinished")} jobs";

    protected override string NoRowsText => "There are no such jobs. Tab selects another state.";

    protected override string[] Orders => ["attempts", "age"];

    public static string NameOf(QueueJob job) => TerminalText.Escape($"{job.Topic}[{job.Partition}]@{job.Offset}");

    public string? WorkerOf(QueueJob job) => job.Worker is { } member ? Queue.NameOf(member) : null;

    public JobsPage Show(GroupDescription queue, JobPage loaded)
    {
        JobsPage next = this with { Queue = queue, Loaded = loaded, IsLoading = false, Pending = null, Problem = null };
        return next with { Selected = Reselect(Rows, next.Rows, job => job.ToRange()) };
    }
}

/// <summary>A job with its complete last error, and its output.</summary>
internal sealed record JobDetailPage(QueueJob Job, string? Worker, int Top = 0) : TextPage(Top)
{
    public IReadOnlyList<string> Output { get; init; } = [];

    public override string Title => $"Job {JobsPage.NameOf(Job)}";

    public override IReadOnlyList<string> Lines(int width)
    {
        (string Label, string? Value)[] fields =
        [
            ("state", Job.State), ("id", Job.Id), ("key", Job.Key), ("attempts", ShortText.Of(Job.RecordedAttempts)), ("worker", Worker),
            ("since", Job.Since?.ToString("u", CultureInfo.InvariantCulture)),
            ("next retry", Job.NextRetry?.ToString("u", CultureInfo.InvariantCulture)), ("payload", Job.Preview),
        ];
        string[] error = Job.LastError is { } text ? ["", "last error:", .. text.ReplaceLineEndings("\n").Split('\n')] : [];
        string[] output = Output.Count > 0 ? ["", "output:", .. Output] : [];
        return
        [
            .. fields.Where(each => each.Value is not null).Select(each => $"{each.Label,-11} {each.Value}").Concat(error).Concat(output)
                .SelectMany(line => TextColumns.Wrap(TerminalText.Escape(line), width)),
        ];
    }
}

using System.Globalization;
using Wiber.Protocol.Text;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>A job with its complete last error, and its output.</summary>
internal sealed record JobDetailPage(QueueJob Job, TimeZoneInfo Zone, int Top = 0) : TextPage(Top)
{
    private const int LabelColumns = 12;
    private const int TitleCharsMax = 48;

    /// <summary>A page wraps its whole text for every key.</summary>
    private const int OutputCharsMax = 64 * 1024;

    private const string Omitted = "[earlier lines are not shown]";

    public IReadOnlyList<string> Output { get; init; } = [];

    /// <summary>The request whose lines the page takes, or null after the last of them.</summary>
    public Effect.FollowJob? Following { get; init; }

    /// <summary>The latest request that reads the job again, or null.</summary>
    public int? Request { get; init; }

    public override string Title => $"Job {JobNames.Shorten(JobsPage.NameOf(Job), TitleCharsMax)}";

    /// <summary>Whether the job was retried after its output was read to the end.</summary>
    public bool HasRunAgain(QueueJob now) =>
        Following is null && (now.HasEnded, now.LastAttempt?.StartedAt) != (Job.HasEnded, Job.LastAttempt?.StartedAt);

    /// <summary>Adds lines. The page scrolls to the first lines of a running job, and then while it shows its end.</summary>
    public JobDetailPage Add(JobLinePage page, bool isRecord, Room room)
    {
        string[] all = [.. isRecord ? [] : Output, .. page.Lines.Select(line => JobError.TakeStart(line.ToString(), OutputCharsMax - 1))];
        int free = OutputCharsMax;
        int kept = Enumerable.Reverse(all).TakeWhile(line => (free -= line.Length + 1) >= 0).Count();
        JobDetailPage next = this with
        {
            Job = page.Job,
            Output = kept == all.Length ? all : [Omitted, .. all[^kept..]],
            Following = page is { Next: null, Job.Topic: not PlannedDelivery.WaitingTopic } ? null : Following,
        };
        bool isFirst = Output.Count == 0 && all.Length > 0 && page.Job.Status == JobStatus.Running;
        return (JobDetailPage)next.Move(isFirst || IsScrolling(room) ? int.MaxValue : 0, room);
    }

    /// <summary>Shows a newer state of the job, whose error can move the end of the output.</summary>
    public JobDetailPage Refresh(QueueJob job, Room room) =>
        (JobDetailPage)(this with { Job = job, Problem = null }).Move(Output.Count > 0 && IsScrolling(room) ? int.MaxValue : 0, room);

    public override IReadOnlyList<string> Lines(int width)
    {
        IEnumerable<(string Label, string? Value)> fields = JobsText
            .FieldsOf(Job, Job.WorkerLabel, Format)
            .Prepend(("queue", Job.Queue));
        string[] error = Job.LastError is { } text ? ["", "last error:", .. text.ReplaceLineEndings("\n").Split('\n')] : [];
        string[] output = Output.Count > 0 ? ["", "output:", .. Output] : [];
        return
        [
            .. fields.Where(each => each.Value is not null).Select(each => each.Label.PadRight(LabelColumns) + each.Value).Concat(error).Concat(output)
                .SelectMany(line => TextColumns.Wrap(TerminalText.Escape(line), width)),
        ];
    }

    private bool IsScrolling(Room room) => Following?.Job.HasEnded == false && Move(1, room).Top <= Top;

    private string Format(DateTimeOffset time) => TimeZoneInfo.ConvertTime(time, Zone).ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);
}

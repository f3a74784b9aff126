using System.Globalization;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Monitor.Pages;

/// <summary>A job with its complete last error, and its output.</summary>
internal sealed record JobDetailPage(QueueJob Job, GroupDescription? Queue, TimeZoneInfo Zone, int Top = 0) : TextPage(Top)
{
    private const int LabelColumns = 12;
    private const int TitleCharsMax = 48;

    public IReadOnlyList<string> Output { get; init; } = [];

    /// <summary>The latest request that reads the job again, or null.</summary>
    public int? Request { get; init; }

    public override string Title => $"Job {JobNames.Shorten(JobsPage.NameOf(Job), TitleCharsMax)}";

    /// <summary>Whether two readings are of the same job and have the same output.</summary>
    public static bool HaveSameOutput(QueueJob first, QueueJob second)
    {
        return KeyOf(first) == KeyOf(second);

        static (string, JobRange, DateTimeOffset?, bool) KeyOf(QueueJob job) =>
            (job.Queue, job.ToRange(), job.LastAttempt?.StartedAt, job.Status == JobStatus.Done);
    }

    public override IReadOnlyList<string> Lines(int width)
    {
        IEnumerable<(string Label, string? Value)> fields = JobsText
            .FieldsOf(Job, Queue?.WorkerOf(Job) ?? Job.WorkerLabel, Format)
            .Prepend(("queue", Job.Queue));
        string[] error = Job.LastError is { } text ? ["", "last error:", .. text.ReplaceLineEndings("\n").Split('\n')] : [];
        string[] output = Output.Count > 0 ? ["", "output:", .. Output] : [];
        return
        [
            .. fields.Where(each => each.Value is not null).Select(each => each.Label.PadRight(LabelColumns) + each.Value).Concat(error).Concat(output)
                .SelectMany(line => TextColumns.Wrap(TerminalText.Escape(line), width)),
        ];
    }

    private string Format(DateTimeOffset time) => TimeZoneInfo.ConvertTime(time, Zone).ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);
}

using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Formats the jobs of queues.</summary>
internal static class JobsText
{
    private const int ErrorCharsMax = 120;

    public static IEnumerable<string> ToTable(IEnumerable<QueueJob> jobs, Palette palette)
    {
        var table = new TextTable("queue", "job", "state", ">attempts", "id", "key", "worker", "retry in", "last error");
        foreach (QueueJob job in jobs)
        {
            table.Add(
                Escape(job.Queue),
                Escape(JobControl.PositionOf(job)),
                new Cell(job.State, job.State is "dead" or "expired" ? Tone.Bad : job.State == "retrying" ? Tone.Warning : Tone.Plain),
                Escape(AttemptsOf(job)),
                Escape(job.Id),
                Escape(job.Key),
                Escape(job.Worker),
                Cell.Of(job.NextRetry - DateTimeOffset.UtcNow is { } left
                    ? Quantity.RoughTime(Math.Max(0, (long)left.TotalMilliseconds))
                    : null),
                Escape(Shorten(job.LastError?.ReplaceLineEndings(" "))));
        }

        return table.Lines(palette);
    }

    /// <summary>Returns every field of a job, with its whole last error.</summary>
    public static IEnumerable<string> ToDetails(QueueJob job, params string[] output)
    {
        (string Name, string? Value)[] fields =
        [
            ("job", JobControl.PositionOf(job)),
            ("state", job.State),
            ("since", job.Since is { } since ? TimestampConverter.ToText(since) : null),
            ("attempts", AttemptsOf(job)),
            ("id", job.Id),
            ("key", job.Key),
            ("worker", job.Worker),
            ("retry at", job.NextRetry is { } next ? TimestampConverter.ToText(next) : null),
            ("payload", job.Preview),
            .. (job.LastError?.Split('\n') ?? []).Select(line => ("error", (string?)line.TrimEnd('\r'))),
            .. output.Select(line => ("output", (string?)line)),
        ];
        return fields.Select(field => $"{field.Name,-10}{Escape(field.Value).Text}").Append("");
    }

    private static string? AttemptsOf(QueueJob job) => job.RecordedAttempts is { } attempts ? $"{attempts}" : null;

    private static Cell Escape(string? text) => new(TerminalText.Escape(text ?? "-"));

    /// <summary>Keeps both ends: a script's error begins with its cause, and a program's usually ends with it.</summary>
    private static string? Shorten(string? error) =>
        error?.Length > ErrorCharsMax ? $"{error[..(ErrorCharsMax / 2)]}…{error[^(ErrorCharsMax / 2)..]}" : error;
}

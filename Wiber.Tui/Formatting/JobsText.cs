using System.Globalization;
using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Formats the jobs of queues.</summary>
internal static class JobsText
{
    private const int PayloadWidthMax = 60;
    private const int LabelWidth = 10;

    /// <summary>Returns a table of jobs by name for a terminal, or else one line per job with its position and every column.</summary>
    public static IEnumerable<string> ToTable(IEnumerable<QueueJob> jobs, Palette palette, bool needsQueue, DateTimeOffset now)
    {
        bool isTerminal = palette.Width is not null;
        string time = isTerminal ? "time" : "time (UTC)";
        var table = new TextTable(
            "queue", "job", "state", ">attempts", "id", "key", "worker", "retry in", time, "payload", "last error or progress")
        {
            Optional = ["id", "key", .. needsQueue ? [] : (string[])["queue"], "worker", ">attempts", "retry in", "payload"],
            Filler = "payload",
            WrapsLast = true,
        };
        foreach (QueueJob job in jobs)
        {
            table.Add(
                Cell.Of(needsQueue || !isTerminal ? job.Queue : null),
                new Cell(isTerminal ? JobNames.Of(job) : JobControl.PositionOf(job)),
                new Cell(job.State, ToneOf(job.Status)),
                Cell.Of(job.RecordedAttempts),
                Cell.Of(isTerminal ? null : job.Id),
                Cell.Of(job.Key),
                Cell.Of(job.WorkerLabel),
                Cell.Of(job.NextRetry - now is { } left ? Quantity.RoughTime(Math.Max(0, (long)left.TotalMilliseconds)) : null),
                Cell.Of(job.Time is { } known ? palette.Format(known) : null),
                new Cell(TextColumns.Truncate(job.Preview?.ReplaceLineEndings(" ") ?? "-", palette.Width ?? PayloadWidthMax)),
                Cell.Of(job.DescribeLatest()) with { Tone = Tone.Faint });
        }

        return table.Lines(palette);
    }

    /// <summary>Returns every field of a job, with its whole last error. A terminal omits the fields that are empty.</summary>
    public static IEnumerable<string> ToDetails(QueueJob job, Palette palette, params string[] output)
    {
        bool isTerminal = palette.Width is not null;
        (string Name, string? Value)[] fields =
        [
            ("job", isTerminal ? JobNames.Of(job) : JobControl.PositionOf(job)),
            .. isTerminal ? [("queue", job.Queue)] : Array.Empty<(string, string?)>(),
            .. FieldsOf(job, job.WorkerLabel, isTerminal ? time => palette.Format(time, "yyyy-MM-dd HH:mm:ss zzz") : TimestampConverter.ToText)
                .Where(field => !isTerminal || (field.Value is not null && field.Name != "id"))
                .Select(field => !isTerminal && field.Name == "sent" ? ("since", field.Value) : field),
            .. (job.LastError?.Split('\n') ?? []).Select(line => ("error", (string?)line.TrimEnd('\r'))),
            .. output.Select(line => ("output", (string?)line)),
        ];
        return fields.SelectMany(field => palette.Label(field.Name, LabelWidth, field.Value ?? "-")).Append("");
    }

    /// <summary>Returns the single-line fields of a job's details, unescaped.</summary>
    public static IEnumerable<(string Name, string? Value)> FieldsOf(QueueJob job, string? worker, Func<DateTimeOffset, string> formatTime)
    {
        yield return ("state", job.State);

        // The cluster does not store when a job entered one of these states.
        bool isPublishTime = job.Status is JobStatus.Waiting or JobStatus.Retrying or JobStatus.Postponed or JobStatus.Done;
        yield return (isPublishTime ? "sent" : "since", job.Since is { } since ? formatTime(since) : null);
        yield return ("attempts", job.RecordedAttempts?.ToString(CultureInfo.InvariantCulture));
        yield return ("id", job.Id);
        yield return ("key", job.Key);
        yield return ("worker", worker);
        yield return ("retry at", job.NextRetry is { } next ? formatTime(next) : null);
        if (job.RateLimitedUntil is { } end)
        {
            yield return ("waits for", $"the rate limit; all waiting jobs start by {formatTime(end)}");
        }

        yield return ("payload", job.LongPreview ?? job.Preview);
        if ((job.WaitsFor ?? job.Parent) is { } parent)
        {
            yield return (job.WaitsFor is null ? "parent" : "waits for", parent);
        }

        if (job.Run is { } run)
        {
            yield return ("run", $"{run.State}: {run}");
        }

        if (job.Progress is { } progress)
        {
            yield return ("progress", progress);
        }

        if (job is { FailedAt: { } failed, Status: not JobStatus.Dead })
        {
            yield return ("failed at", formatTime(failed));
        }

        if (job.ChangedAt is { } changed)
        {
            yield return ("changed", formatTime(changed) + (job.ChangedBy is { } caller ? $" by {caller}" : ""));
        }

        if (job.LastAttempt is { } last)
        {
            yield return ("recorded", $"attempt {last.Number} on {last.Host}, PID {last.ProcessId}");
            yield return ("started", $"{formatTime(last.StartedAt)}, ran for {Quantity.RoughTime(last.DurationMs)}");
        }
    }

    /// <summary>Returns a run's outcome, as in "split/a is dead after 2m 5s: 3 dead, 1998 done".</summary>
    public static string Describe(RunSummary run) =>
        TerminalText.Escape($"{run.Id} is {run.State} after {DurationOf(run, DateTimeOffset.UtcNow)}: {run}");

    /// <summary>
    /// Returns a row of a schedule's history: the time, state, duration, all jobs, done jobs, dead jobs, jobs that have died, and ID.
    /// </summary>
    public static Cell[] ToRow(ScheduleRun run, DateTimeOffset now) =>
    [
        new Cell(run.Time.UtcDateTime.ToString("MM-dd HH:mm", CultureInfo.InvariantCulture), Tone.Faint),
        Cell.Of(run.State) with { Tone = ToneOf(JobStatusNames.Parse(run.State)) },
        Cell.Of(run.Run is null ? null : DurationOf(run.Run, now)),
        Cell.Of(run.Run?.Total),
        Cell.Of(run.Run?.Done),
        Cell.Of(run.Run?.Dead) with { Tone = run.Run?.Dead > 0 ? Tone.Bad : Tone.Plain },
        Cell.Of(run.Run?.Died),
        new Cell(run.Id),
    ];

    /// <summary>
    /// Returns the states of a schedule's recent runs, such as "last run dead (3 dead, 98 done); earlier: 1 dead, 8 done".
    /// </summary>
    public static Cell DescribeRuns(Schedule schedule)
    {
        if (schedule.RecentRuns.Select(run => run.State).OfType<string>().ToArray() is not [var last, .. var earlier])
        {
            return Cell.Of(null);
        }

        string counts = string.Join(", ", earlier.Order(StringComparer.Ordinal).CountBy(state => state).Select(each => $"{each.Value} {each.Key}"));
        string jobs = schedule.RecentRuns[0].Run is { Total: > 1 } latest ? $" ({latest})" : "";
        return new Cell(
            $"last run {last}{jobs}{(earlier.Length == 0 ? "" : $"; earlier: {counts}")}", ToneOf(JobStatusNames.Parse(last)));
    }

    public static Tone ToneOf(JobStatus? status) =>
        status is JobStatus.Dead or JobStatus.Expired ? Tone.Bad : status == JobStatus.Retrying ? Tone.Warning : Tone.Plain;

    private static string DurationOf(RunSummary run, DateTimeOffset now) =>
        Quantity.RoughTime((long)run.Measure(now).TotalMilliseconds);
}

using Wiber.Client.Consuming.Queues;
using Wiber.Client.Text;
using Wiber.Protocol.Text;

namespace Wiber.Tui.Formatting;

/// <summary>Formats queues.</summary>
internal static class QueuesText
{
    private const int LabelWidth = 26;

    public static IEnumerable<string> ToTable(IEnumerable<QueueSummary> queues, Palette palette)
    {
        var table = new TextTable("queue", "status", ">waiting", ">postponed", ">running", ">retrying", ">dead", ">done", ">workers")
        {
            Optional = [">postponed"],
        };
        foreach (QueueSummary queue in queues)
        {
            table.Add(
                new Cell(queue.Queue),
                new Cell(queue.Status, queue.Status switch { "failing" => Tone.Bad, "paused" or "unattended" => Tone.Warning, _ => Tone.Plain }),
                Cell.Of(queue.Waiting),
                Cell.Of(queue.Postponed > 0 || palette.Width is null ? queue.Postponed : null),
                Cell.Of(queue.Running),
                Cell.Of(queue.Retrying),
                Cell.Of(queue.Dead) with { Tone = queue.Dead > 0 ? Tone.Bad : Tone.Plain },
                Cell.Of(queue.Done),
                Cell.Of(queue.Workers));
        }

        return table.Lines(palette);
    }

    public static QueueDocument ToDocument(QueueSummary queue) =>
        new(queue.Queue, queue.Status, queue.Waiting, queue.Postponed, queue.Running, queue.Retrying, queue.Dead, queue.Done, queue.Workers);

    /// <summary>Returns a queue's policy, after its status, counts and workers if they were read.</summary>
    public static IEnumerable<string> ToDetails(QueueDescription queue, QueueSummary? summary, Palette palette) =>
        ListFields(queue, summary, isTerminal: palette.Width is not null).SelectMany(field => palette.Label(field.Name, LabelWidth, field.Value));

    private static IEnumerable<(string Name, string Value)> ListFields(QueueDescription queue, QueueSummary? summary, bool isTerminal)
    {
        static string Time(long? ms) => Quantity.Time(ms ?? 0);

        yield return ("queue", queue.Queue + (queue.Topic == queue.Queue ? "" : $", on topic {queue.Topic}"));
        string? paused = queue.Paused ? $"paused; resume it with wiber queue resume {ShellQuote.Sh(queue.Queue)}" : null;
        if (isTerminal && (paused ?? summary?.Status) is { } status)
        {
            yield return ("status", status);
        }

        if (summary is not null)
        {
            yield return ("jobs", $"{summary.Waiting} waiting, {(summary.Postponed > 0 ? $"{summary.Postponed} postponed, " : "")}"
                + $"{summary.Running} running, {summary.Retrying} retrying, {summary.Dead} dead, {summary.Done} done");
            yield return ("workers", summary.Workers == 0
                ? "none"
                : string.Join(", ", summary.Group.Members.Select(each => WorkerName.Of(each.Member, each.Client))));
        }

        QueuePolicy policy = queue.Policy;
        yield return (
            "attempts",
            $"{(policy.Attempts > 0 ? policy.Attempts : "unlimited")}, with backoffs from {Time(policy.PauseMs)} to {Time(policy.PauseMsMax)}");
        yield return ("time limit", policy.TimeLimitMs > 0 ? Time(policy.TimeLimitMs) : "none");
        yield return ("unfinished and dead jobs", "never expire");
        yield return ("done jobs", policy.RetentionMs > 0 ? $"kept for {Time(policy.RetentionMs)}, with their IDs and records" : "no age limit");
        yield return ("output", policy.KeepOutput == true ? "kept" : "not kept");
        if (policy.MaxRunning is { } limit)
        {
            yield return ("running jobs", $"at most {limit}");
        }

        if ((summary?.DescribeRateLimit(DateTimeOffset.UtcNow) ?? policy.RateLimit) is { } rate)
        {
            yield return ("rate limit", rate);
        }

        if (policy.StartWithinMs > 0)
        {
            yield return ("deadline to start", Time(policy.StartWithinMs));
        }

        if (!isTerminal && paused is not null)
        {
            yield return ("state", paused);
        }
    }
}

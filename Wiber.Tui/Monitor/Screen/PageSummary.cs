using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Text;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Screen;

/// <summary>The lines between a page's heading and its content.</summary>
internal static class PageSummary
{
    public static IReadOnlyList<Cell> Of(Page? page, DateTimeOffset now)
    {
        // An empty list shows its problem in the place of its rows.
        Cell[] staleness = page is { Problem: { } problem } and not ListPage { Count: 0 } ? [new Cell($"not current: {problem}", Tone.Bad)] : [];
        IEnumerable<string> lines = page switch
        {
            GroupPage group => [.. Counts(group.Group, now), DescribeOldest(group, now)],
            JobsPage { Wanted: not null, Loaded.Next: not null } => ["not every job has been searched yet; n continues"],
            CausesPage { Chosen: { } cause } =>
                [ActionText.Line($"latest: {cause.Job}{(cause.Location is null ? "" : $", at {cause.Location}")}")],
            JobsPage { Queue: { } queue } => Counts(queue, now),
            JobsPage { Loaded.Run: { } run } => [$"{run.State} after {ShortText.Of(run.Measure(now))}: {run}"],
            _ => [],
        };
        string? omitted = (page as FoldedPage)?.Omission ?? (page as CausesPage)?.Loaded.Warning ?? (page as JobsPage)?.Loaded.Warning;
        Cell[] omission = omitted is null ? [] : [new Cell(omitted, Tone.Faint)];
        Cell[] chart = page is JobsPage jobs ? HistoryText.ToChart(jobs.History) : [];
        return [.. staleness, .. lines.Select(line => new Cell(line)), .. chart, .. omission];
    }

    private static string DescribeOldest(GroupPage page, DateTimeOffset now)
    {
        bool isQueue = page.Group.Jobs is not null;
        return $"oldest unfinished {(isQueue ? "job" : "message")}: " + (page.Oldest is { } oldest
            ? $"{(isQueue ? JobNames.Of(oldest) : $"{oldest.Topic}[{oldest.Partition}]@{oldest.Offset}")}, "
                + (Age.Since(oldest.Timestamp, now) is { } age ? $"{ShortText.Of(age)} old" : Age.Unknown)
            : page.Group.Lag == 0 ? "none" : "-");
    }

    private static IEnumerable<string> Counts(GroupDescription group, DateTimeOffset now)
    {
        if (QueueSummary.Of(group) is { } queue)
        {
            string limit = queue.Jobs.MaxRunning is { } max ? $" (limit {max})" : "";
            yield return $"{queue.Waiting} waiting, {queue.Running} running{limit}, {queue.Retrying} retrying, {queue.Dead} dead, {queue.Done} done";
            (long Count, string State)[] others = [(queue.Postponed, "postponed"), (queue.Jobs.Cancelled, "cancelled"), (queue.Jobs.Expired, "expired")];
            yield return string.Join(
                ", ",
                others.Where(each => each.Count > 0).Select(each => $"{each.Count} {each.State}")
                    .Append($"{queue.Workers} {(queue.Workers == 1 ? "worker" : "workers")}"));
            if (queue.DescribeRateLimit(now) is { } rate)
            {
                yield return $"rate limit {rate}";
            }

            if (queue.Jobs.Policy?.StartWithinMs is { } deadlineMs)
            {
                yield return $"jobs must start within {Quantity.Time(deadlineMs)}";
            }
        }
        else if (group.Expired > 0)
        {
            yield return $"unfinished messages that retention removed: {group.Expired}";
        }

        if (group.Partitions.Sum(partition => partition.Blocked) is > 0 and var blocked)
        {
            yield return $"messages that an open transaction blocks: {blocked}";
        }
    }
}

using Wiber.Client;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.Sources;
using Wiber.Tui.Verbs;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The requests of the job list.</summary>
internal static class JobEffects
{
    private const int PageSize = 100;
    private const int SearchPageSize = 1_000;

    /// <summary>A node limits its work per request, so a search can return empty pages.</summary>
    private const int RequestsMax = 10;

    public static async Task<MonitorEvent> LoadAsync(WiberClient client, Effect.LoadJobs load, CancellationToken cancellationToken)
    {
        if (load.Wanted is { } text)
        {
            JobPage found = await client.SearchJobPagesAsync(text, load.After, PageSize, RequestsMax, cancellationToken);
            QueueJob[] matches = [.. found.Jobs.Where(job => JobsPage.Contains(job, load.Text))];
            return new MonitorEvent.JobsLoaded(load.Request, null, new JobPage { Jobs = matches, Next = found.Next, Warning = found.Warning });
        }

        GroupDescription? queue = load.Queue is null ? null : await client.GetGroupAsync(load.Queue, cancellationToken);
        (int limit, int wanted) = load.Text.Length == 0 ? (PageSize, 1) : (SearchPageSize, PageSize);
        var jobs = new List<QueueJob>();
        var page = new JobPage { Jobs = [], Next = load.After };
        int requests = 0;
        do
        {
            page = await (load.Queue is null
                ? client.GetRunAsync(load.Filter.Run!, load.Filter.State, page.Next, limit, cancellationToken)
                : client.PollJobsAsync(load.Queue, load.Filter, page.Next, limit, cancellationToken));
            jobs.AddRange(page.Jobs.Where(job => JobsPage.Contains(job, load.Text)));
        }
        while (jobs.Count < wanted && page.Next is not null && ++requests < RequestsMax);

        // A whole name finds its job at any position, even if the job has finished.
        if (jobs.Count == 0 && load is { Text.Length: > 0, Queue: not null, After: null })
        {
            jobs.AddRange((await client.PollJobsAsync(load.Queue, load.Filter with { Id = load.Text }, null, PageSize, cancellationToken)).Jobs);
        }

        return new MonitorEvent.JobsLoaded(load.Request, queue, new JobPage { Jobs = jobs, Next = page.Next, Run = page.Run })
        {
            History = load.Queue is null ? [] : await client.GetQueueHistoryAsync(load.Queue, since: null, cancellationToken),
        };
    }

    /// <summary>Posts the lines of an unfinished job until it ends, and then its record.</summary>
    public static async Task FollowAsync(
        WiberClient client, EventQueue events, Effect.FollowJob follow, CancellationToken replaced, CancellationToken ending)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(replaced, ending);
        (QueueJob job, IReadOnlyList<JobLine> last, int attempt, bool isRecord) = (follow.Job, [], 0, false);
        try
        {
            await FollowLinesAsync();

            // A lost worker leaves no record, and that of an earlier attempt must not replace its lines.
            if (await client.GetLastOutputAsync(job, either.Token) is { Payload.Length: > 0 } record && !(record.Attempt?.Number < attempt))
            {
                (last, isRecord) = ([.. JobOutputPrinter.Describe(record).Select(line => new JobLine { Kind = JobLine.Output, Text = line })], true);
            }
        }
        catch (WiberApiException error)
        {
            last = [.. last, new JobLine { Kind = JobLine.Gap, Text = $"cannot read the output: {error.Message}" }];
        }

        await events.PostAsync(new MonitorEvent.LinesArrived(follow, new JobLinePage { Job = job, Lines = last }, isRecord), either.Token);

        async Task FollowLinesAsync()
        {
            if (job.HasEnded)
            {
                return;
            }

            await foreach (JobLinePage page in client.FollowPagesAsync(job.Queue, job.ToRange(), either.Token))
            {
                (job, attempt) = (page.Job, page.Lines is [.., var line] ? line.Attempt : attempt);
                if (page.Next is null && job.HasEnded)
                {
                    last = page.Lines;
                }
                else
                {
                    await events.PostAsync(new MonitorEvent.LinesArrived(follow, page), either.Token);
                }
            }
        }
    }

    public static async Task<MonitorEvent> LoadCausesAsync(
        WiberClient client, Effect.LoadCauses load, CancellationToken cancellationToken) =>
        new MonitorEvent.CausesLoaded(
            load.Request, await client.GetJobCausesAsync(load.Queue, new JobFilter { Run = load.Run }, cancellationToken));

    /// <summary>Reports the progress after each page of jobs, and returns the result.</summary>
    /// <exception cref="WiberApiException">A request failed, or a job was not changed.</exception>
    public static async Task<string> SteerAsync(
        WiberClient client, Effect.SteerCause steer, Func<MonitorEvent, Task> tell, CancellationToken cancellationToken)
    {
        List<string> warnings = [];
        JobChange change = CreateChange(client, steer.Command, warnings);
        long total = steer.Cause.Count;
        string Describe() => $"{change.Effect} {change.Count} of {total} jobs";

        var pages = client.ListJobsAsync(steer.Cause.Queue, steer.Filter, long.MaxValue, cancellationToken);
        await foreach (JobChangeResult[] _ in change.RunAsync(pages, cancellationToken))
        {
            if (change.Count < total)
            {
                await tell(new MonitorEvent.Told(Describe(), Tone.Plain));
            }
        }

        string result = string.Join("; ", warnings.Prepend(Describe()));
        return change.Count >= total ? result : throw new WiberApiException(
            "invalid_argument", null, $"{result}; {change.FirstError ?? "the others changed after they were counted"}");
    }

    /// <summary>Reports the resulting state, and the name of the copy if a dead job without an ID was sent back.</summary>
    /// <exception cref="WiberApiException">The request failed, or had no effect.</exception>
    public static async Task<string> SteerAsync(WiberClient client, Effect.SteerJob steer, CancellationToken cancellationToken)
    {
        List<string> warnings = [];
        (QueueJob job, string? error) = await CreateChange(client, steer.Command, warnings).RunAsync(steer.Job, cancellationToken);
        if (error is not null)
        {
            throw new WiberApiException("invalid_argument", null, error);
        }

        string moved = JobNames.Of(job) == JobNames.Of(steer.Job) ? "" : $" as {JobsPage.NameOf(job)}";
        return string.Join("; ", warnings.Prepend($"{JobsPage.NameOf(steer.Job)} is {ActionText.Line(job.State)}{moved}"));
    }

    private static JobChange CreateChange(WiberClient client, MonitorCommand command, List<string> warnings) =>
        new(client, command == MonitorCommand.CancelJob ? JobAction.Cancel : JobAction.Retry) { Warn = warnings.Add };
}

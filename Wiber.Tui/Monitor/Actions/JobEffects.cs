using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming.Queues;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Verbs;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The requests of the job list.</summary>
internal static class JobEffects
{
    private const int PageSize = 100;

    /// <summary>A node limits its work per request, so a search can return empty pages.</summary>
    private const int RequestsMax = 10;

    /// <summary>A page wraps its whole text for every key.</summary>
    private const int OutputCharsMax = 64 * 1024;

    public static async Task<MonitorEvent> LoadAsync(WiberClient client, Effect.LoadJobs load, CancellationToken cancellationToken)
    {
        var page = new JobPage { Jobs = [], Next = load.After };
        int requests = 0;
        do
        {
            page = await (load.Queue is null
                ? client.GetRunAsync(load.Filter.Run!, load.Filter.State, page.Next, PageSize, cancellationToken)
                : client.PollJobsAsync(load.Queue, load.Filter, page.Next, PageSize, cancellationToken));
        }
        while (page is { Jobs.Count: 0, Next: not null } && ++requests < RequestsMax);
        return new MonitorEvent.JobsLoaded(
            load.Request, load.Queue is null ? null : await client.GetGroupAsync(load.Queue, cancellationToken), page);
    }

    public static async Task<MonitorEvent> LoadOutputAsync(WiberClient client, QueueJob job, CancellationToken cancellationToken)
    {
        string[] lines = await JobOutputPrinter.DescribeAsync(client, job, cancellationToken);
        string text = string.Join('\n', lines);
        return new MonitorEvent.OutputLoaded(
            job, text.Length <= OutputCharsMax ? lines : [.. text[..OutputCharsMax].Split('\n'), "(wiber jobs show prints the rest)"]);
    }

    /// <summary>Reports the resulting state, and the position of the copy if a dead job was sent back.</summary>
    /// <exception cref="WiberApiException">The request failed, or had no effect.</exception>
    public static async Task<string> SteerAsync(WiberClient client, Effect.SteerJob steer, CancellationToken cancellationToken)
    {
        var control = new JobControl(client, steer.Job.Queue, _ => { });
        IReadOnlyList<QueueJob> result = await (steer.Command == MonitorCommand.CancelJob
            ? control.CancelAsync([steer.Job.ToRange()], cancellationToken)
            : control.RetryAsync([steer.Job.ToRange()], cancellationToken));
        QueueJob job = result[0];
        if (control.Errors.TryGetValue(job, out string? error))
        {
            throw new WiberApiException("invalid_argument", null, error);
        }

        string moved = job.Offset == steer.Job.Offset ? "" : $" as {JobsPage.NameOf(job)}";
        return $"{JobsPage.NameOf(steer.Job)} is {ActionText.Line(job.State)}{moved}";
    }
}

using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The requests of the job list.</summary>
internal static class JobEffects
{
    /// <summary>A node limits its work per request, so a search can return empty pages.</summary>
    private const int RequestsMax = 10;

    public static async Task<MonitorEvent> LoadAsync(WiberClient client, Effect.LoadJobs load, CancellationToken cancellationToken)
    {
        var page = new JobPage { Jobs = [], Next = load.After };
        int requests = 0;
        do
        {
            page = await client.GetJobsAsync(load.Queue, load.State, load.Key, load.Id, page.Next, cancellationToken: cancellationToken);
        }
        while (page is { Jobs.Count: 0, Next: not null } && ++requests < RequestsMax);
        return new MonitorEvent.JobsLoaded(load.Request, await client.GetGroupAsync(load.Queue, cancellationToken), page);
    }

    /// <summary>Reports the resulting state, because the job may have ended first.</summary>
    public static async Task<string> SteerAsync(WiberClient client, Effect.SteerJob steer, CancellationToken cancellationToken)
    {
        IReadOnlyList<QueueJob> result = await (steer.Command == MonitorCommand.CancelJob
            ? client.CancelJobsAsync(steer.Job.Queue, [steer.Job.ToRange()], cancellationToken)
            : client.RetryJobsAsync(steer.Job.Queue, [steer.Job.ToRange()], cancellationToken));
        return $"{JobsPage.NameOf(result[0])} is {ActionText.Line(result[0].State)}";
    }
}

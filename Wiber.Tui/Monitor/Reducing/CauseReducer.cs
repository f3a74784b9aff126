using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Lists failed jobs by cause, cancels or retries those of the selected one, and finds jobs in all queues.</summary>
internal static class CauseReducer
{
    /// <summary>In a list of jobs, it opens the causes of that queue or run.</summary>
    public static Step Open(MonitorState state)
    {
        CausesPage page = state.Top is JobsPage jobs ? new(jobs.QueueName, jobs.Run) : new(null, null);
        Step step = Load(
            (state.Top is JobsPage { Cause: null } ? state : state with { Pages = [] }).Open(page with { IsLoading = true }) with
        {
            LastCommand =
                CommandTexts.Jobs(state.Cluster, page.Queue, new JobFilter { Run = page.Run }, " --by-error", " -ByError"),
        });
        return step with { Effects = step.Effects.Add(new Effect.StopFollowing()) };
    }

    public static Step Load(MonitorState state)
    {
        (CausesPage page, int request) = (state.Pages.OfType<CausesPage>().First(), state.LatestRequest + 1);
        return Step.Of(state with { LatestRequest = request }, new Effect.LoadCauses(request, page.Queue, page.Run));
    }

    public static Step OpenJobs(MonitorState state, CausesPage causes, JobCause cause) =>
        JobReducer.Open(
            state, new JobsPage(cause.Queue) { Cause = cause, Selection = causes.Select(cause) with { AsOf = null } });

    public static Step Find(MonitorState state, string text)
    {
        if (text.Length == 0)
        {
            return state;
        }

        Step step = JobReducer.Open(state with { Pages = [] }, new JobsPage(QueueName: null) { Wanted = text });
        return step with { Effects = step.Effects.Add(new Effect.StopFollowing()) };
    }

    public static Step Ask(MonitorState state, MonitorCommand command, CausesPage causes, JobCause cause) => RowReducer.Ask(
        state,
        $"{(command == MonitorCommand.CancelJob ? "Cancel" : "Retry")} {(cause.Count == 1 ? "1 job" : $"{cause.Count} jobs")} of {cause.Queue}?",
        JobError.Summarize(cause.Text),
        CommandTexts.Steer(state.Cluster, command, cause, causes.Loaded.Filter.Run),
        new Effect.SteerCause(command, cause, causes.Select(cause)));
}

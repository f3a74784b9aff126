using Wiber.Client.Problems;
using Wiber.Tui.Formatting;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;
using Wiber.Tui.Monitor.Pages;
using Wiber.Tui.Monitor.State;

namespace Wiber.Tui.Monitor.Reducing;

/// <summary>Lists a queue's jobs, and cancels or retries the selected one.</summary>
internal static class JobReducer
{
    private const int PromptNameCharsMax = 40;

    private static readonly JobStatus?[] States =
    [
        null, JobStatus.Running, JobStatus.Retrying, JobStatus.Dead, JobStatus.Waiting, JobStatus.Postponed, JobStatus.Cancelled,
        JobStatus.Expired, JobStatus.Done,
    ];

    public static Step Do(MonitorState state, MonitorCommand command) => (command, state.Top) switch
    {
        (MonitorCommand.BrowseJobs, QueuesPage { Chosen: { } queue }) =>
            Open(state, new JobsPage(queue.Queue) { Queue = queue.Group, State = queue is { Group.Lag: 0, Dead: > 0 } ? JobStatus.Dead : null }),
        (MonitorCommand.BrowseJobs, SchedulesPage { Chosen: { } schedule }) => state.Open(new RunsPage(schedule)),
        (MonitorCommand.BrowseJobs, ProblemsPage) => OpenProblems(state),
        (MonitorCommand.NextJobState, JobsPage { Cause: null, Wanted: null } jobs) => ShiftState(state, jobs, 1),
        (MonitorCommand.PreviousJobState, JobsPage { Cause: null, Wanted: null } jobs) =>
            ShiftState(state, jobs, States.Length - 1),
        (MonitorCommand.NextJobs, JobsPage { Loaded.Next: { } next } jobs) => Show(state, jobs with { After = next }),
        (MonitorCommand.FirstJobs, JobsPage jobs) => Show(state, jobs with { After = null }),
        (MonitorCommand.CancelJob or MonitorCommand.RetryJob, JobsPage { Chosen: { } job }) => Ask(state, command, job),
        (MonitorCommand.CancelJob or MonitorCommand.RetryJob, CausesPage { Chosen: { } cause } causes) =>
            CauseReducer.Ask(state, command, causes, cause),
        _ => state,
    };

    /// <summary>Replaces the list, and loads its jobs. The old rows are dropped, so that no key can act on them.</summary>
    public static Step Show(MonitorState state, JobsPage jobs) => Refresh(
        state with { LastCommand = DescribeCommand(state, jobs) },
        jobs with { Loaded = new JobPage { Jobs = [] }, Searched = jobs.Filter, Selected = 0, IsLoading = true, Problem = null });

    public static Step Refresh(MonitorState state, JobsPage jobs)
    {
        int request = state.LatestRequest + 1;
        return Step.Of(
            state.Update<JobsPage>(_ => jobs with { Pending = request }) with { LatestRequest = request },
            new Effect.LoadJobs(request, jobs.QueueName, jobs.ToFilter(state.Now), jobs.After, jobs.IsSearch ? "" : jobs.Filter)
            {
                Wanted = jobs.Wanted,
            });
    }

    /// <summary>A problem opens the dead jobs before the counts are known. If there are none, the unfinished jobs have the cause.</summary>
    public static Step Take(MonitorState state, MonitorEvent.JobsLoaded loaded) =>
        state.Top is JobsPage { Queue: null, State: JobStatus.Dead } first
            && first.Pending == loaded.Request && loaded.Queue?.Jobs?.Dead == 0
            ? Show(state, first with { Queue = loaded.Queue, State = null })
            : state.Update<JobsPage>(page =>
                page.Pending == loaded.Request ? page.Show(loaded.Queue, loaded.Jobs) with { History = loaded.History } : page);

    /// <summary>Shows the open job as it is now, and reads its output again if it has run again.</summary>
    public static Step Take(MonitorState state, MonitorEvent.JobLoaded loaded)
    {
        if (state.Pages.OfType<JobDetailPage>().FirstOrDefault(page => page.Request == loaded.Request) is not { } shown)
        {
            return state;
        }

        MonitorState next = state.Update<JobDetailPage>(page => page.Refresh(loaded.Job, state.Room));
        return shown.HasRunAgain(loaded.Job) ? Follow(next, loaded.Job) : next;
    }

    /// <summary>Reads the output of the open job from its start.</summary>
    public static Step Follow(MonitorState state, QueueJob job)
    {
        var follow = new Effect.FollowJob(job);
        return Step.Of(state.Update<JobDetailPage>(page => page with { Following = follow, Output = [], Top = 0 }), follow);
    }

    /// <summary>Many keys close a page, so its next response ends the request.</summary>
    public static Step Take(MonitorState state, MonitorEvent.LinesArrived arrived) => state.Pages.OfType<JobDetailPage>().Any()
        ? state.Update<JobDetailPage>(page =>
            ReferenceEquals(page.Following, arrived.Request) ? page.Add(arrived.Page, arrived.IsRecord, state.Room) : page)
        : Step.Of(state, new Effect.StopFollowingJob());

    public static Step OpenRun(MonitorState state, ScheduleRun run) => run.Run is not null
        ? Open(state, new JobsPage(QueueName: null) { Run = run.Id })
        : Open(state, (JobsPage)new JobsPage(run.Queue).WithFilter($"run={run.Id}"));

    public static Step Open(MonitorState state, JobsPage jobs) => Show(state.Open(jobs), jobs);

    /// <summary>The page has no selection, so the user chooses among several queues in the list of queues.</summary>
    private static Step OpenProblems(MonitorState state) =>
        (state.Problems ?? []).Where(each => each.Subject == ProblemSubject.Queue).Select(each => each.Finding.Target).Distinct().ToArray()
            is [var queue]
            ? Open(state, new JobsPage(queue) { State = JobStatus.Dead })
            : BrowseReducer.Open(state, MonitorCommand.BrowseQueues);

    private static CommandText DescribeCommand(MonitorState state, JobsPage jobs) => jobs.Wanted is { } text
        ? CommandTexts.Named(state.Cluster, "jobs --search", "Get-WiberJob -Search", text)
        : CommandTexts.Jobs(state.Cluster, jobs.QueueName, jobs.ToFilter(state.Now));

    private static Step ShiftState(MonitorState state, JobsPage jobs, int steps) =>
        Show(state, jobs with { State = States[(Array.IndexOf(States, jobs.State) + steps) % States.Length], After = null });

    private static Step Ask(MonitorState state, MonitorCommand command, QueueJob job)
    {
        string name = JobNames.Shorten(JobsPage.NameOf(job), PromptNameCharsMax);
        bool cancels = command == MonitorCommand.CancelJob;
        if (!(cancels ? job.CanCancel : job.CanRetry))
        {
            string cause = job.WaitsFor is null ? $"is {ActionText.Line(job.State)}" : "waits for a run";
            return state.Tell(Tone.Warning, $"{name} {cause}, so it cannot be {(cancels ? "cancelled" : "retried")}");
        }

        return RowReducer.Ask(
            state,
            cancels ? $"Cancel {name}?" : $"Retry {name} now?",
            $"{job.State}: {job.Preview}",
            CommandTexts.Steer(state.Cluster, command, job),
            new Effect.SteerJob(command, job));
    }
}

using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Waits until whole runs have ended. It polls their counts, so its cost does not depend on the number of their jobs.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="progress">Receives the counts of all the runs together.</param>
internal sealed class RunWatch(WiberClient client, Action<ProgressReport> progress)
{
    private const int PauseStepsMax = 10;

    /// <summary>
    /// How many polls pass between two searches for the cause of a delay. The first search follows after about a second.
    /// </summary>
    private const int PollsPerSearch = 5;

    private const int SearchedJobsMax = 20;

    private static readonly TimeSpan PauseStep = TimeSpan.FromMilliseconds(50);

    private readonly HashSet<string> _warnings = [];
    private string _status = "the cluster has not responded";

    /// <summary>Receives the cause of a wait that may not end. If it is null, no cause is searched for.</summary>
    public Action<string>? Warn { get; init; }

    /// <inheritdoc cref="JobControl.OnFailedAttempt"/>
    public Action<string>? OnFailedAttempt { get; init; }

    /// <summary>Waits for a run by its ID, or for the latest run of a schedule.</summary>
    /// <exception cref="TimeoutException">The run has not ended within the timeout.</exception>
    public async Task<RunSummary> WaitAsync(string run, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var state = new Watched[1];
        await PollAsync(state, ReadAsync, timeout, cancellationToken).ConfigureAwait(false);
        return state[0].Run!;

        async Task ReadAsync(CancellationToken token)
        {
            JobPage page = await client.GetRunAsync(state[0].Run?.Id ?? run, null, null, limit: 1, token).ConfigureAwait(false);
            state[0] = new(page.Run);
        }
    }

    /// <summary>Waits for the runs that begin with these jobs. A job without children is its own run.</summary>
    /// <exception cref="TimeoutException">A run has not ended within the timeout.</exception>
    public async Task<IReadOnlyList<RunSummary>> WaitAsync(
        string queue, IReadOnlyList<JobRange> jobs, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var states = new Watched[jobs.Count];
        await PollAsync(states, ReadAsync, timeout, cancellationToken).ConfigureAwait(false);
        return [.. states.Select(each => each.Run!)];

        async Task ReadAsync(CancellationToken token)
        {
            // The first poll reads every job, and later ones those that are likely to end next.
            int[] indexes = [.. Enumerable.Range(0, jobs.Count).Where(i => !states[i].HasEnded)
                .TakeWhile((i, count) => count < JobPage.JobsMax || states[i].Run is null)];
            IReadOnlyList<QueueJob> read =
                await client.SendJobsAsync(queue, "status", indexes.Select(i => jobs[i]), token).ConfigureAwait(false);
            foreach ((int index, QueueJob job) in indexes.Zip(read))
            {
                states[index] = new(job.Run ?? RunSummary.OfChildless(job), job);
            }
        }
    }

    private async Task PollAsync(
        Watched[] states, Func<CancellationToken, Task> read, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        using var limit = new LinkedTimeout(client.Time, cancellationToken);
        limit.Restart(timeout ?? Timeout.InfiniteTimeSpan);
        var errors = new FailedAttempts(OnFailedAttempt ?? Warn);
        try
        {
            await read(limit.Token).ConfigureAwait(false);
            for (int polls = 1; !states.All(each => each.HasEnded); polls++)
            {
                Report([.. states.Select(each => each.Run!)]);
                await Task.Delay(Math.Min(polls, PauseStepsMax) * PauseStep, client.Time, limit.Token).ConfigureAwait(false);
                try
                {
                    if (Warn is not null && polls % PollsPerSearch == 0)
                    {
                        await ExplainAsync(states.First(each => !each.HasEnded), errors, limit.Token).ConfigureAwait(false);
                    }

                    await read(limit.Token).ConfigureAwait(false);
                }
                catch (WiberApiException error) when (error.IsTransient)
                {
                    // The jobs outlast the outage too.
                    if (_warnings.Add(error.Code))
                    {
                        Warn?.Invoke($"the cluster is unavailable, and the wait continues: {error.Detail}");
                    }
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            string problem = $"the run did not end within {timeout?.TotalSeconds:0.###} s: {_status}";
            throw client.Outage is { } outage
                ? new TimeoutException($"{problem}; the last attempt failed: {outage.Detail}", outage)
                : new JobTimeoutException(problem);
        }
    }

    private void Report(RunSummary[] runs)
    {
        var all = new RunSummary
        {
            Id = "",
            Unfinished = runs.Sum(run => run.Unfinished),
            Done = runs.Sum(run => run.Done),
            Dead = runs.Sum(run => run.Dead),
            Cancelled = runs.Sum(run => run.Cancelled),
        };
        (long ended, _status) = (all.Total - all.Unfinished, all.ToString());
        progress(
            new ProgressReport($"{ended} of {all.Total} jobs ended: {_status}", (int)(100 * ended / Math.Max(1, all.Total))));
    }

    /// <summary>Reports the errors of some jobs that are retried, and the queues in which no job can start.</summary>
    private async Task ExplainAsync(Watched watched, FailedAttempts errors, CancellationToken token)
    {
        List<QueueJob> jobs = watched.Job is { HasEnded: false } first ? [first] : [];
        try
        {
            foreach (JobStatus state in watched.Job is { Run: null } ? [] : (JobStatus[])[JobStatus.Retrying, JobStatus.Waiting])
            {
                JobPage page =
                    await client.GetRunAsync(watched.Run!.Id, state.ToName(), null, SearchedJobsMax, token).ConfigureAwait(false);
                jobs.AddRange(page.Jobs);
            }

            errors.Report(jobs);
            foreach (string queue in jobs.Select(job => job.Queue).Distinct())
            {
                GroupDescription group = await client.GetGroupAsync(queue, token).ConfigureAwait(false);
                string? warning = group.Paused ? PauseWatch.Describe(client, queue, isQueue: true)
                    : group.Members.Count == 0 ? $"queue {queue} has no worker, so its jobs wait until one starts"
                    : null;
                if (warning is not null && _warnings.Add(warning))
                {
                    Warn!(warning);
                }
            }
        }
        catch (WiberApiException)
        {
            // The wait needs only the counts, for which fewer rights suffice.
        }
    }

    /// <summary>The last known state of a run, and of its first job if the wait polls that.</summary>
    private readonly record struct Watched(RunSummary? Run, QueueJob? Job = null)
    {
        public bool HasEnded => Run is { Unfinished: 0 } && Job is not { HasEnded: false };
    }
}

using System.Runtime.CompilerServices;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Selects the jobs of a run in all queues, for the CLI and the module. A page is read only when the caller asks for it.
/// </summary>
/// <param name="client">The client.</param>
/// <param name="filter">The conditions, which include a run.</param>
internal sealed class RunJobs(WiberClient client, JobFilter filter)
{
    /// <summary>The run as of the last page. Null before that, and if the queues were searched instead.</summary>
    public RunSummary? Summary { get; private set; }

    /// <summary>
    /// Whether the run is missing only as a record, so that its jobs may still be found by their IDs in each queue.
    /// </summary>
    public static bool NeedsSearch(WiberApiException error, string run) =>
        error.Code == WiberErrorCodes.UnknownJob && ParentJob.Split(run) is null;

    /// <summary>For a selection without jobs, returns the error that says that its run does not exist; or null.</summary>
    public async Task<WiberApiException?> FindMissingAsync(CancellationToken cancellationToken)
    {
        try
        {
            await client.GetRunAsync(filter.Run!, null, null, limit: 1, cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownJob)
        {
            await foreach (IReadOnlyList<QueueJob> jobs in
                SearchAsync(new JobFilter { Run = filter.Run }, max: 1, cancellationToken).ConfigureAwait(false))
            {
                if (jobs.Count > 0)
                {
                    return null;
                }
            }

            return error;
        }
    }

    /// <summary>Lists the jobs, with the failures first unless the queues have to be searched.</summary>
    public IAsyncEnumerable<IReadOnlyList<QueueJob>> ListAsync(long max, CancellationToken cancellationToken) =>
        ListAsync(filter.State, max, cancellationToken);

    /// <summary>Lists the jobs to retry: by default, those that have failed. Each list has the jobs of one queue.</summary>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> ListToRetryAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // In the other order, a dead job that fails again would be retried twice.
        string[] states = filter.State is { } only ? [only] : [JobStatus.Retrying.ToName(), JobStatus.Dead.ToName()];
        foreach (string state in states)
        {
            await foreach (IReadOnlyList<QueueJob> page in
                ListAsync(state, long.MaxValue, cancellationToken).ConfigureAwait(false))
            {
                foreach (QueueJob[] jobs in SplitByQueue(page))
                {
                    yield return jobs;
                }
            }
        }
    }

    /// <summary>
    /// Lists the jobs to cancel. Those that wait for the run come first, because the other cancellations would start them.
    /// </summary>
    /// <exception cref="WiberApiException">The run has further jobs that the caller may not read.</exception>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> ListToCancelAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string postponed = JobStatus.Postponed.ToName();
        long listed = 0;

        // The second pass finds the children that a parent has started during the first.
        for (int pass = 0; pass < 2; pass++)
        {
            foreach (bool isWaiting in (filter.State ?? postponed) == postponed ? [true, false] : (bool[])[false])
            {
                await foreach (IReadOnlyList<QueueJob> page in
                    ListAsync(isWaiting ? postponed : filter.State, long.MaxValue, cancellationToken).ConfigureAwait(false))
                {
                    listed += pass == 1 && !isWaiting ? page.Count(job => job.CanCancel) : 0;
                    foreach (QueueJob[] jobs in SplitByQueue(page.Where(
                        job => isWaiting ? job.WaitsFor is not null : job.CanCancel && job.Status != JobStatus.Cancelling)))
                    {
                        yield return jobs;
                    }

                    if (Summary is not null && page is [.., { Status: JobStatus.Done }])
                    {
                        break;
                    }
                }
            }
        }

        if (filter.State is null && Summary?.Unfinished + Summary?.Dead - listed is > 0 and var left)
        {
            throw new WiberApiException(
                WiberErrorCodes.Forbidden,
                403,
                $"{left} of the jobs of run {Summary!.Id} are not cancelled, because this token may not read their queue");
        }
    }

    /// <summary>Groups jobs by queue, with those that wait for a run first.</summary>
    public static IEnumerable<QueueJob[]> SplitByQueue(IEnumerable<QueueJob> jobs) =>
        jobs.GroupBy(job => (job.Queue, Waits: job.WaitsFor is not null))
            .OrderByDescending(group => group.Key.Waits)
            .Select(group => group.ToArray());

    private async IAsyncEnumerable<IReadOnlyList<QueueJob>> SearchAsync(
        JobFilter wanted, long max, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (GroupSummary queue in await client.GetGroupsAsync(cancellationToken).ConfigureAwait(false))
        {
            await foreach (IReadOnlyList<QueueJob> jobs in
                client.ListJobsAsync(queue.Group, wanted, queue.Kind == "queue" ? max : 0, cancellationToken)
                    .ConfigureAwait(false))
            {
                max -= jobs.Count;
                yield return jobs;
            }
        }
    }

    private async IAsyncEnumerable<IReadOnlyList<QueueJob>> ListAsync(
        string? state, long max, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        JobPage? page = null;
        try
        {
            // Only the routes of the queues evaluate other conditions.
            page = filter with { State = null, Run = null } == default
                ? await ReadAsync(after: null).ConfigureAwait(false)
                : null;
        }
        catch (WiberApiException error) when (NeedsSearch(error, filter.Run!))
        {
            // The queues are searched below.
        }

        if (page is not null)
        {
            yield return page.Jobs;
            while (page.Next is { } next && (max -= page.Jobs.Count) > 0)
            {
                page = await ReadAsync(next).ConfigureAwait(false);
                yield return page.Jobs;
            }

            yield break;
        }

        await foreach (IReadOnlyList<QueueJob> jobs in
            SearchAsync(filter with { State = state }, max, cancellationToken).ConfigureAwait(false))
        {
            yield return jobs;
        }

        async Task<JobPage> ReadAsync(string? after)
        {
            // A schedule's name could select a newer run halfway through.
            JobPage read = await client.GetRunAsync(
                Summary?.Id ?? filter.Run!, state, after, (int)Math.Clamp(max, 1, JobPage.JobsMax), cancellationToken)
                .ConfigureAwait(false);
            Summary = read.Run;
            return read;
        }
    }
}

using System.Runtime.CompilerServices;
using Wiber.Client.Text;
using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

internal enum JobAction
{
    Cancel,
    Retry,
}

/// <summary>The state of a job after a <see cref="JobChange"/>, and the reason if it is unchanged.</summary>
internal readonly record struct JobChangeResult(QueueJob Job, string? Error);

/// <summary>
/// Cancels or retries the jobs of one command, for all front ends, and verifies the effect on each. Follow-ups are retried last, the
/// innermost first, because one that is retried before the jobs that it waits for would start at once, and report them as dead.
/// </summary>
internal sealed class JobChange(WiberClient client, JobAction action)
{
    /// <summary>Each run costs a request.</summary>
    private const int CheckedRunsMax = 100;

    private readonly List<QueueJob> _followUps = [];

    /// <summary>Receives a warning for each run whose follow-up is about to be retried while other jobs stay dead.</summary>
    public Action<string>? Warn { get; set; }

    /// <summary>Returns the front end's way to retry a whole run, for <see cref="Warn"/>.</summary>
    public Func<string, string> FormatRetry { get; init; } = run => $"wiber jobs retry --run {ShellQuote.Sh(run)}";

    /// <summary>"cancelled" or "retried".</summary>
    public string Effect => action == JobAction.Cancel ? "cancelled" : "retried";

    /// <summary>The number of changed jobs so far.</summary>
    public long Count { get; private set; }

    /// <summary>Why the first unchanged job was not changed, or null.</summary>
    public string? FirstError { get; private set; }

    /// <summary>Changes each page before it reads the next. A page has jobs of one queue, whose states were just read.</summary>
    public async IAsyncEnumerable<JobChangeResult[]> RunAsync(
        IAsyncEnumerable<IReadOnlyList<QueueJob>> pages, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (IReadOnlyList<QueueJob> page in pages.ConfigureAwait(false))
        {
            if (await ApplyAsync(page, cancellationToken).ConfigureAwait(false) is [_, ..] results)
            {
                yield return results;
            }
        }

        await foreach (JobChangeResult[] results in FinishAsync(cancellationToken).ConfigureAwait(false))
        {
            yield return results;
        }
    }

    /// <summary>Changes the jobs of a run in all queues. That is the remedy of the warnings, so there are none.</summary>
    public IAsyncEnumerable<JobChangeResult[]> RunAsync(RunJobs run, CancellationToken cancellationToken)
    {
        Warn = null;
        return RunAsync(
            action == JobAction.Cancel ? run.ListToCancelAsync(cancellationToken) : run.ListToRetryAsync(cancellationToken),
            cancellationToken);
    }

    /// <summary>Changes a single job, whose state may be stale.</summary>
    public async Task<JobChangeResult> RunAsync(QueueJob job, CancellationToken cancellationToken)
    {
        JobChangeResult[] results = await ApplyAsync(job.Queue, [job.ToRange()], cancellationToken).ConfigureAwait(false);
        await foreach (JobChangeResult[] deferred in FinishAsync(cancellationToken).ConfigureAwait(false))
        {
            results = deferred;
        }

        return results[0];
    }

    /// <summary>Changes one page. The follow-ups of a retry wait for <see cref="FinishAsync"/>, and have no result yet.</summary>
    public async Task<JobChangeResult[]> ApplyAsync(IReadOnlyList<QueueJob> page, CancellationToken cancellationToken)
    {
        if (action == JobAction.Retry)
        {
            _followUps.AddRange(page.Where(job => job.FollowUpLevel is not null));
            return await RetryAsync([.. page.Where(job => job.FollowUpLevel is null)], cancellationToken).ConfigureAwait(false);
        }

        return page.Count == 0
            ? []
            : await ApplyAsync(page[0].Queue, [.. page.Select(job => job.ToRange())], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Changes one page of jobs whose states are unknown or stale.</summary>
    public async Task<JobChangeResult[]> ApplyAsync(string queue, JobRange[] jobs, CancellationToken cancellationToken)
    {
        if (action == JobAction.Retry)
        {
            // Only its current state shows whether a job is a follow-up.
            IReadOnlyList<QueueJob> page = await client.SendJobsAsync(queue, "status", jobs, cancellationToken).ConfigureAwait(false);
            return await ApplyAsync(page, cancellationToken).ConfigureAwait(false);
        }

        IReadOnlyList<QueueJob> states = await client.CancelJobsAsync(queue, jobs, cancellationToken).ConfigureAwait(false);
        return [.. states.Select(job => Record(job, FindCancelError(job)))];
    }

    /// <summary>Retries the deferred follow-ups. Call it once, after the last page.</summary>
    public async IAsyncEnumerable<JobChangeResult[]> FinishAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (Warn is { } warn)
        {
            await WarnOfDeadJobsAsync(warn, cancellationToken).ConfigureAwait(false);
        }

        foreach (QueueJob[] page in _followUps.DistinctBy(IdentityOf)
            .GroupBy(job => (job.FollowUpLevel, job.Queue)).OrderByDescending(group => group.Key.FollowUpLevel)
            .SelectMany(group => group.Chunk(JobPage.JobsMax)))
        {
            yield return await RetryAsync(page, cancellationToken).ConfigureAwait(false);
        }
    }

    private static string? FindCancelError(QueueJob job) => job.Status switch
    {
        JobStatus.Cancelled or JobStatus.Cancelling => null,
        JobStatus.Waiting => $"cannot cancel job {JobControl.NameOf(job)}, because it waits for an open transaction",
        _ => $"cannot cancel job {JobControl.NameOf(job)}, because its state is {job.State}",
    };

    private static string? FindRetryError(QueueJob before, QueueJob job)
    {
        if (job.WaitsFor is { } run)
        {
            return $"cannot run job {JobControl.NameOf(job)} early, because it waits for run {run}";
        }

        if (job is { Topic: PlannedDelivery.WaitingTopic, Status: JobStatus.Postponed })
        {
            return $"cannot retry job {JobControl.NameOf(job)}, because another job has its ID or the topic rejects it; "
                + "cancel it, and start it again without a delay";
        }

        // A retried job can have ended again, so its state alone does not show the effect. A copy has a new offset instead of the time.
        bool isUnchanged = before.HasEnded && job.HasEnded && job.ChangedAt == before.ChangedAt && job.Offset == before.Offset;
        if (!isUnchanged && job.Status is not (JobStatus.Cancelling or JobStatus.Cancelled))
        {
            return null;
        }

        string cause = job.Status == JobStatus.Dead ? "its dead letter was removed" : $"its state is {job.State}";
        return $"cannot retry job {JobControl.NameOf(job)}, because {cause}; publish it again with a new ID";
    }

    private static (string Queue, int TopicNumber, int Partition, long Offset) IdentityOf(QueueJob job) =>
        (job.Queue, job.TopicNumber, job.Partition, job.Offset);

    private async Task<JobChangeResult[]> RetryAsync(QueueJob[] page, CancellationToken cancellationToken)
    {
        IReadOnlyList<QueueJob> states = page.Length == 0
            ? []
            : await client.RetryJobsAsync(page[0].Queue, page.Select(job => job.ToRange()), cancellationToken).ConfigureAwait(false);
        return [.. page.Zip(states, (before, job) => Record(job, FindRetryError(before, job)))];
    }

    private JobChangeResult Record(QueueJob job, string? error)
    {
        Count += error is null ? 1 : 0;
        FirstError ??= error;
        return new JobChangeResult(job, error);
    }

    private async Task WarnOfDeadJobsAsync(Action<string> warn, CancellationToken cancellationToken)
    {
        var deferred = _followUps.Select(IdentityOf).ToHashSet();
        foreach (string run in _followUps.Where(job => job.Status is JobStatus.Dead or JobStatus.Retrying)
            .Select(job => job.Parent).OfType<string>().Distinct().Take(CheckedRunsMax))
        {
            try
            {
                JobPage dead = await client.GetRunAsync(
                    run, JobStatus.Dead.ToName(), after: null, JobPage.JobsMax, cancellationToken).ConfigureAwait(false);
                if (dead.Run?.Dead - dead.Jobs.Count(job => deferred.Contains(IdentityOf(job))) is > 0 and var count)
                {
                    warn(TerminalText.Escape(
                        $"run {run} still has {(count == 1 ? "1 other dead job" : $"{count} other dead jobs")}, which its follow-up "
                            + $"will report; to retry a whole run in the right order, use: {FormatRetry(run)}"));
                }
            }
            catch (WiberApiException error) when (error.Code is WiberErrorCodes.Forbidden or WiberErrorCodes.UnknownJob)
            {
                // A token may retry a job without the right to read its run.
            }
        }
    }
}

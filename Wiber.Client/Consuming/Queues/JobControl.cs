using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;
using Wiber.Client.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Cancels, retries and awaits jobs for the CLI and the module, and verifies the effect on each job.</summary>
/// <param name="client">The client.</param>
/// <param name="queue">The queue name.</param>
/// <param name="progress">Receives the progress of a wait.</param>
internal sealed class JobControl(WiberClient client, string queue, Action<ProgressReport> progress) : IProgress<IReadOnlyList<QueueJob>>
{
    private const int ReportedErrorsMax = 100;

    /// <summary>An expired job can be neither retried nor cancelled, so a wait reports it only as long as the doctor does.</summary>
    private static readonly TimeSpan ExpiredAgeMax = TimeSpan.FromHours(24);

    private readonly HashSet<string> _reportedErrors = [];
    private Channel<IReadOnlyList<QueueJob>>? _polls;
    private string _summary = "the cluster has not responded";

    /// <summary>Receives the cause of a wait that may not end, or of a result that includes earlier failures.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Receives each new error of a job that is retried, instead of <see cref="Warn"/>.</summary>
    public Action<string>? OnFailedAttempt { get; init; }

    /// <summary>Why a job was left unchanged, for each such job.</summary>
    public Dictionary<QueueJob, string> Errors { get; } = [];

    public static string PositionOf(QueueJob job) => $"{job.Topic}[{job.Partition}]@{job.Offset}";

    /// <param name="job">A job without output.</param>
    /// <param name="option">The front end's option that keeps output.</param>
    public static string DescribeMissingOutput(QueueJob job, string option) => job.State == "done"
        ? $"job {PositionOf(job)} has no output: its worker ran without {option}, or retention has removed the output"
        : $"job {PositionOf(job)} has no output, because it is {job.State}{(job.LastError is { } error ? $": {error}" : "")}";

    /// <summary>Counts jobs by state, as in "2 dead, 40 done".</summary>
    public static string Summarize(IEnumerable<QueueJob> jobs) => string.Join(
        ", ", jobs.GroupBy(job => job.State).OrderBy(each => each.Key, StringComparer.Ordinal).Select(each => $"{each.Count()} {each.Key}"));

    public Task<IReadOnlyList<QueueJob>> ReadAsync(IReadOnlyList<JobRange> jobs, CancellationToken cancellationToken) =>
        client.SendJobsAsync(queue, "status", jobs, cancellationToken);

    public async Task<IReadOnlyList<QueueJob>> CancelAsync(IReadOnlyList<JobRange> jobs, CancellationToken cancellationToken)
    {
        IReadOnlyList<QueueJob> states = await client.CancelJobsAsync(queue, jobs, cancellationToken).ConfigureAwait(false);
        foreach (QueueJob job in states.Where(each => each.State is not ("cancelled" or "cancelling")))
        {
            Errors[job] = $"cannot cancel job {PositionOf(job)}, because "
                + (job.State == "waiting" ? "it waits for an open transaction" : $"its state is {job.State}");
        }

        return states;
    }

    public async Task<IReadOnlyList<QueueJob>> RetryAsync(IReadOnlyList<JobRange> jobs, CancellationToken cancellationToken)
    {
        // A retried job can end before the response, so its state afterward does not show whether it was retried.
        IReadOnlyList<QueueJob> before = await client.SendJobsAsync(queue, "status", jobs, cancellationToken).ConfigureAwait(false);
        IReadOnlyList<QueueJob> states = await client.RetryJobsAsync(queue, jobs, cancellationToken).ConfigureAwait(false);
        for (int i = 0; i < states.Count; i++)
        {
            QueueJob job = states[i];
            if (job is { Topic: PlannedDelivery.WaitingTopic, State: "postponed" })
            {
                Errors[job] = $"cannot retry job {PositionOf(job)}, because it is delayed; cancel it, and start it again without a delay";
            }
            else if ((before[i].HasEnded && job.HasEnded && job.Offset == before[i].Offset) || job.State == "cancelling")
            {
                Errors[job] = $"cannot retry job {PositionOf(job)}, because "
                    + (job.State == "dead" ? "its dead letter was removed" : $"its state is {job.State}") + "; publish it again with a new ID";
            }
        }

        return states;
    }

    /// <summary>Waits for given jobs.</summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public Task<IReadOnlyList<QueueJob>> WaitAsync(IReadOnlyList<JobRange> jobs, TimeSpan? timeout, CancellationToken cancellationToken) =>
        LimitAsync(
            async token =>
            {
                await WaitForWorkerAsync([.. jobs.Select(job => job.Topic).Distinct()], token).ConfigureAwait(false);
                return await client.WaitForJobsAsync(queue, jobs, this, token).ConfigureAwait(false);
            },
            timeout,
            cancellationToken);

    /// <summary>
    /// Waits for the first worker, and then for the jobs that match. Without a filter, these are the unfinished, dead and recently
    /// expired jobs, so that the result does not depend on whether a job failed before the wait or during it.
    /// </summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public Task<IReadOnlyList<QueueJob>> WaitAsync(JobFilter filter, TimeSpan? timeout, CancellationToken cancellationToken) => LimitAsync(
        async token =>
        {
            await WaitForWorkerAsync([], token).ConfigureAwait(false);
            List<JobRange> jobs = await ListAsync(filter, since: null, token).ConfigureAwait(false);
            List<JobRange> failed = filter == default ? await ListFailedAsync(token).ConfigureAwait(false) : [];
            return await client.WaitForJobsAsync(queue, jobs.Union(failed), this, token).ConfigureAwait(false);
        },
        timeout,
        cancellationToken);

    /// <summary>
    /// Waits for given jobs, and yields each when it has ended, in order. A job that has failed loses its turn, because its attempts can
    /// take hours. After a timeout, all jobs that have ended are yielded.
    /// </summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> WaitInOrderAsync(
        IReadOnlyList<JobRange> jobs, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        _polls = Channel.CreateBounded<IReadOnlyList<QueueJob>>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest });
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task waiting = WaitAsync(jobs, timeout, ending.Token);
        Task closing = waiting.ContinueWith(_ => _polls.Writer.Complete(), TaskScheduler.Default);
        try
        {
            var yielded = new HashSet<int>();
            IReadOnlyList<QueueJob> last = [];
            QueueJob[] TakeEnded(IEnumerable<QueueJob> states) => [.. states.Where((job, i) => job.HasEnded && yielded.Add(i))];

            await foreach (IReadOnlyList<QueueJob> states in _polls.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                last = states;
                yield return TakeEnded(states.TakeWhile(job => job.HasEnded || job.Attempts > (job.State == "running" ? 1 : 0)));
            }

            yield return TakeEnded(last);
            await waiting.ConfigureAwait(false);
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await closing.ConfigureAwait(false);
        }
    }

    /// <summary>Reads the output of an awaited job. Like the wait, it outlasts an outage, up to the same timeout.</summary>
    /// <exception cref="WiberApiException">The request was rejected, or the outage has outlasted the timeout.</exception>
    public async Task<JobOutput?> WaitForOutputAsync(QueueJob job, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        long start = client.Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await client.GetLastOutputAsync(job, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient && !(client.Time.GetElapsedTime(start) >= timeout))
            {
                await Task.Delay(RequestLimits.RetryPause, client.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    public void Report(IReadOnlyList<QueueJob> value)
    {
        int ended = value.Count(job => job.HasEnded);
        _summary = Summarize(value);
        progress(new ProgressReport($"{ended} of {value.Count} jobs ended: {_summary}", (int)(100L * ended / Math.Max(1, value.Count))));
        ReportErrors(value);
        _polls?.Writer.TryWrite(value);
    }

    /// <summary>Reports the errors that prolong the wait. The result has those of the jobs that have ended.</summary>
    private void ReportErrors(IReadOnlyList<QueueJob> jobs)
    {
        foreach (QueueJob job in jobs)
        {
            // Until its dead letter is stored, a job that has failed for good is still running.
            bool isExhausted = job.State == "running" && job.FailedAt > job.Since;

            // The output often has times or counters, so only the reason makes an error new.
            if (job is { HasEnded: false, LastError: { } error } && !isExhausted
                && _reportedErrors.Count < ReportedErrorsMax
                && _reportedErrors.Add(error.Split('\n', 2)[0]))
            {
                string limit = _reportedErrors.Count == ReportedErrorsMax ? "; list the jobs to see further errors" : "";
                (OnFailedAttempt ?? Warn)?.Invoke(
                    TerminalText.Escape($"job {PositionOf(job)} failed, and is retried: {JobError.Summarize(error, charsMax: 400)}{limit}"));
            }
        }
    }

    private async Task WaitForWorkerAsync(string[] topics, CancellationToken token)
    {
        void NoteWaiting()
        {
            _summary = "the queue has not had a worker yet";
            Warn?.Invoke($"waiting for the first worker of queue {queue}; start one, or check the name of the queue");
        }

        void NoteNoWorker() => Warn?.Invoke($"queue {queue} has no worker, so its jobs wait until one starts");

        await client.WaitForFirstWorkerAsync(queue, topics, NoteWaiting, NoteNoWorker, token).ConfigureAwait(false);
        _summary = "the jobs are still being listed";
    }

    private async Task<List<JobRange>> ListFailedAsync(CancellationToken token)
    {
        List<JobRange> dead = await ListAsync(new JobFilter { State = "dead" }, since: null, token).ConfigureAwait(false);
        if (dead.Count > 0)
        {
            Warn?.Invoke($"queue {queue} already has dead jobs, which count until you retry or cancel them: "
                + $"wiber jobs retry|cancel {queue} --state dead (Restart-WiberJob or Stop-WiberJob in PowerShell)");
        }

        List<JobRange> expired =
            await ListAsync(new JobFilter { State = "expired" }, client.Time.GetUtcNow() - ExpiredAgeMax, token).ConfigureAwait(false);
        if (expired.Count > 0)
        {
            Warn?.Invoke($"queue {queue} already has expired jobs, which count for 24 hours; to exclude them, wait for specific jobs");
        }

        return [.. dead, .. expired];
    }

    private async Task<List<JobRange>> ListAsync(JobFilter filter, DateTimeOffset? since, CancellationToken token)
    {
        var jobs = new List<JobRange>();
        for (JobPage? page = null; page is not { Next: null };)
        {
            page = await client.FindJobsAsync(queue, filter, page?.Next, WiberClient.JobsPerRequest, token).ConfigureAwait(false);
            jobs.AddRange(page.Jobs.Where(job => !(job.Since < since)).Select(job => job.ToRange()));
        }

        return jobs;
    }

    private async Task<IReadOnlyList<QueueJob>> LimitAsync(
        Func<CancellationToken, Task<IReadOnlyList<QueueJob>>> wait, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        using var limit = new LinkedTimeout(client.Time, cancellationToken);
        limit.Restart(timeout ?? Timeout.InfiniteTimeSpan);
        try
        {
            return await wait(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            string problem = $"the jobs of queue {queue} did not end within {timeout?.TotalSeconds:0.###} s: {_summary}";
            throw client.Outage is { } outage
                ? new TimeoutException($"{problem}; the last attempt failed: {outage.Detail}", outage)
                : new JobTimeoutException(problem);
        }
    }
}

/// <summary>Jobs have outlasted a wait, although the cluster is available.</summary>
internal sealed class JobTimeoutException(string message) : TimeoutException(message);

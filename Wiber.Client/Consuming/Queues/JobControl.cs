using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Wiber.Protocol.Text;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Reads and awaits jobs for the CLI and the module.</summary>
/// <param name="client">The client.</param>
/// <param name="queue">The queue name.</param>
/// <param name="progress">Receives the progress of a wait, or of reading many jobs.</param>
internal sealed class JobControl(WiberClient client, string queue, Action<ProgressReport> progress)
{
    private const string NoResponse = "the cluster has not responded";

    /// <summary>An expired job can be neither retried nor cancelled, so a wait reports it only as long as the doctor does.</summary>
    private static readonly TimeSpan ExpiredAgeMax = TimeSpan.FromHours(24);

    private string _summary = NoResponse;

    private delegate void PollHandler(IReadOnlyList<QueueJob> jobs, IEnumerable<int> polled);

    public string Queue => queue;

    /// <summary>Receives the cause of a wait that may not end, or of a result that includes earlier failures.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Receives each new error of a job that is retried, instead of <see cref="Warn"/>.</summary>
    public Action<string>? OnFailedAttempt { get; init; }

    /// <inheritdoc cref="JobStatusReader.KeepsOutput"/>
    public bool KeepsOutput { get; init; } = true;

    public static string PositionOf(QueueJob job) => $"{job.Topic}[{job.Partition}]@{job.Offset}";

    /// <summary>Returns <see cref="JobNames.Of(QueueJob)"/> for a message, with control characters escaped.</summary>
    public static string NameOf(QueueJob job) => TerminalText.Escape(JobNames.Of(job));

    /// <param name="job">A job without output.</param>
    /// <param name="option">The front end's option that keeps output.</param>
    public static string DescribeMissingOutput(QueueJob job, string option) => job.Status == JobStatus.Done
        ? $"job {NameOf(job)} has no output: its queue or worker has {option} turned off, or retention has removed the output"
        : $"job {NameOf(job)} has no output, because it is {job.State}{(job.LastError is { } error ? $": {error}" : "")}";

    /// <summary>Counts jobs by state, as in "2 dead, 40 done".</summary>
    public static string Summarize(IEnumerable<QueueJob> jobs) =>
        Summarize(jobs.GroupBy(job => job.State, (state, group) => KeyValuePair.Create(state, group.Count())));

    public async Task<IReadOnlyList<QueueJob>> ReadAsync(IReadOnlyList<JobRange> jobs, CancellationToken cancellationToken)
    {
        var states = new List<QueueJob>();
        foreach (JobRange[] page in jobs.Chunk(JobPage.JobsMax))
        {
            ReportListed(states.Count);
            states.AddRange(await client.SendJobsAsync(queue, "status", page, cancellationToken).ConfigureAwait(false));
        }

        return states;
    }

    /// <summary>Waits for given jobs.</summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public Task<IReadOnlyList<QueueJob>> WaitAsync(IReadOnlyList<JobRange> jobs, TimeSpan? timeout, CancellationToken cancellationToken) =>
        WaitAsync(new JobStatusReader(client, queue), jobs, polled: null, timeout, cancellationToken);

    /// <summary>
    /// Waits for the jobs that match. Without a filter, these are the unfinished, dead and recently
    /// expired jobs, so that the result does not depend on whether a job failed before the wait or during it.
    /// </summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public Task<IReadOnlyList<QueueJob>> WaitAsync(JobFilter filter, TimeSpan? timeout, CancellationToken cancellationToken) => LimitAsync(
        async token =>
        {
            // A limit or a pause that has outlasted its queue would list no jobs, which looks like success.
            await client.GetQueueAsync(queue, token).ConfigureAwait(false);
            _summary = "the jobs are still being listed";
            await WarnOfNoWorkerAsync(token).ConfigureAwait(false);
            var jobs = new List<QueueJob>();
            await AddMatchesAsync(jobs, filter, since: null, token).ConfigureAwait(false);
            if (filter == default)
            {
                await AddFailedAsync(jobs, token).ConfigureAwait(false);
            }

            var watch = new JobWatch(new JobStatusReader(client, queue), jobs.DistinctBy(job => job.ToRange()));
            return await WatchAsync(watch, polled: null, token).ConfigureAwait(false);
        },
        timeout,
        cancellationToken);

    /// <summary>
    /// Waits for given jobs, and yields them with their output in the order of <see cref="JobTurns"/>. After a timeout, all that
    /// have ended are yielded.
    /// </summary>
    /// <exception cref="TimeoutException">A job has not ended within the timeout.</exception>
    public async IAsyncEnumerable<(QueueJob Job, JobOutput? Output)> ReceiveAsync(
        IReadOnlyList<JobRange> jobs, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // Polling continues while the caller is busy, so that a slow caller does not cause the timeout. Only the states
        // accumulate. The jobs of one poll are one item, so that their outputs share requests.
        var released = Channel.CreateUnbounded<List<QueueJob>>();
        var turns = new JobTurns();
        var reader = new JobStatusReader(client, queue) { ExpectsOutput = true, KeepsOutput = KeepsOutput };
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task waiting =
            WaitAsync(reader, jobs, (states, indexes) => Release(turns.Release(states, indexes)), timeout, ending.Token);
        Task closing = waiting.ContinueWith(
            _ =>
            {
                Release(turns.ListUnreleased());
                released.Writer.Complete();
            },
            TaskScheduler.Default);
        try
        {
            while (await released.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                var ended = new List<QueueJob>();
                while (released.Reader.TryRead(out List<QueueJob>? polled))
                {
                    ended.AddRange(polled);
                }

                await foreach (var result in AddOutputsAsync(reader, ended, timeout, cancellationToken).ConfigureAwait(false))
                {
                    yield return result;
                }
            }

            await waiting.ConfigureAwait(false);
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await closing.ConfigureAwait(false);
        }

        void Release(List<QueueJob> ended) => released.Writer.TryWrite(ended);
    }

    /// <summary>Yields jobs whose states were just read, each with the output of its last attempt.</summary>
    public IAsyncEnumerable<(QueueJob Job, JobOutput? Output)> AddOutputsAsync(
        IReadOnlyList<QueueJob> jobs, CancellationToken cancellationToken) =>
        AddOutputsAsync(new JobStatusReader(client, queue), jobs, outageMax: TimeSpan.Zero, cancellationToken);

    private static string Summarize(IEnumerable<KeyValuePair<string, int>> counts) =>
        string.Join(", ", counts.OrderBy(each => each.Key, StringComparer.Ordinal).Select(each => $"{each.Value} {each.Key}"));

    /// <exception cref="WiberApiException">
    /// A request was rejected, or an outage has outlasted <paramref name="outageMax"/>.
    /// </exception>
    private async IAsyncEnumerable<(QueueJob Job, JobOutput? Output)> AddOutputsAsync(
        JobStatusReader reader, IReadOnlyList<QueueJob> jobs, TimeSpan? outageMax,
        [EnumeratorCancellation] CancellationToken token)
    {
        for (int next = 0; next < jobs.Count;)
        {
            JobOutput?[]? outputs = null;
            for (long start = client.Time.GetTimestamp(); outputs is null;)
            {
                try
                {
                    outputs = await reader.ReadOutputsAsync(jobs.Skip(next), token).ConfigureAwait(false);
                }
                catch (WiberApiException error) when (error.IsTransient && !(client.Time.GetElapsedTime(start) >= outageMax))
                {
                    await Task.Delay(RequestLimits.RetryPause, client.Time, token).ConfigureAwait(false);
                }
            }

            foreach (JobOutput? output in outputs)
            {
                yield return (jobs[next++], output);
            }
        }
    }

    private Task<IReadOnlyList<QueueJob>> WaitAsync(
        JobStatusReader reader, IReadOnlyList<JobRange> jobs, PollHandler? polled, TimeSpan? timeout,
        CancellationToken cancellationToken)
    {
        return LimitAsync(RunAsync, timeout, cancellationToken);

        async Task<IReadOnlyList<QueueJob>> RunAsync(CancellationToken token)
        {
            // Jobs that end promptly show that there is a worker.
            var watch = new JobWatch(
                reader, await reader.TryBeginAsync(jobs, token).ConfigureAwait(false) ?? await ReadAsync(jobs, token).ConfigureAwait(false))
            {
                OnIdle = WarnOfNoWorkerAsync,
            };
            return await WatchAsync(watch, polled, token).ConfigureAwait(false);
        }
    }

    private async Task<IReadOnlyList<QueueJob>> WatchAsync(JobWatch watch, PollHandler? polled, CancellationToken token)
    {
        var errors = new FailedAttempts(OnFailedAttempt ?? Warn);
        await watch.RunAsync(Report, token).ConfigureAwait(false);
        return watch.Jobs;

        void Report(IEnumerable<int> indexes)
        {
            (int ended, int count, _summary) = (watch.EndedCount, watch.Jobs.Count, Summarize(watch.Counts));
            progress(new ProgressReport($"{ended} of {count} jobs ended: {_summary}", (int)(100L * ended / Math.Max(1, count))));
            errors.Report(indexes.Select(i => watch.Jobs[i]));
            polled?.Invoke(watch.Jobs, indexes);
        }
    }

    private void ReportListed(int count)
    {
        if (count >= JobPage.JobsMax)
        {
            progress(new ProgressReport($"read {count} jobs so far", null));
        }
    }

    private async Task WarnOfNoWorkerAsync(CancellationToken token)
    {
        if (Warn is not null && await client.GetGroupAsync(queue, token).ConfigureAwait(false) is { Members.Count: 0, Lag: > 0 })
        {
            Warn($"queue {queue} has no worker, so its jobs wait until one starts");
        }
    }

    private async Task AddFailedAsync(List<QueueJob> jobs, CancellationToken token)
    {
        if (await AddMatchesAsync(jobs, new JobFilter { State = JobStatus.Dead.ToName() }, since: null, token).ConfigureAwait(false))
        {
            Warn?.Invoke($"queue {queue} already has dead jobs, which count until you retry or cancel them: "
                + $"wiber jobs retry|cancel {queue} --state dead (Restart-WiberJob or Stop-WiberJob in PowerShell)");
        }

        var expired = new JobFilter { State = JobStatus.Expired.ToName() };
        if (await AddMatchesAsync(jobs, expired, client.Time.GetUtcNow() - ExpiredAgeMax, token).ConfigureAwait(false))
        {
            Warn?.Invoke($"queue {queue} already has expired jobs, which count for 24 hours; to exclude them, wait for specific jobs");
        }
    }

    /// <summary>Returns whether any job matches.</summary>
    private async Task<bool> AddMatchesAsync(List<QueueJob> jobs, JobFilter filter, DateTimeOffset? since, CancellationToken token)
    {
        int before = jobs.Count;
        await foreach (IReadOnlyList<QueueJob> page in client.ListJobsAsync(queue, filter, long.MaxValue, token).ConfigureAwait(false))
        {
            jobs.AddRange(page.Where(job => !(job.Since < since)));
            ReportListed(jobs.Count);
        }

        return jobs.Count > before;
    }

    private async Task<IReadOnlyList<QueueJob>> LimitAsync(
        Func<CancellationToken, Task<IReadOnlyList<QueueJob>>> wait, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        using var limit = new LinkedTimeout(client.Time, cancellationToken);
        limit.Restart(timeout ?? Timeout.InfiniteTimeSpan);
        using var ended = new CancellationTokenSource();
        var pauses = new PauseWatch(client, queue, Warn);
        
        // Only a warning or a timeout can report a pause.
        Task watching = Warn is null && timeout is null ? Task.CompletedTask : pauses.RunAsync(ended.Token);
        try
        {
            return await wait(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            string problem = $"the jobs of queue {queue} did not end within {timeout?.TotalSeconds:0.###} s: {_summary}"
                + (pauses.IsPaused ? "; the queue is paused" : "");
            throw client.Outage is { } outage
                ? new TimeoutException($"{problem}; the last attempt failed: {outage.Detail}", outage)
                : new JobTimeoutException(problem);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

/// <summary>Jobs have outlasted a wait, although the cluster is available.</summary>
internal sealed class JobTimeoutException(string message) : TimeoutException(message);

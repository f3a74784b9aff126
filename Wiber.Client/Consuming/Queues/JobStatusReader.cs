using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Sends the long polls of one wait, and reads outputs in batches. A wait for a single job uses <see cref="SharedJobPolls"/>, and a
/// poll of its own only when that declines it. Thread-safe.
/// </summary>
internal sealed class JobStatusReader(WiberClient client, string queue)
{
    private const int SeparateReadsMax = 16;
    private const int LongWaitMs = 500;

    private readonly long _startedMs = client.Time.NowMs();
    private volatile bool _isShared;
    private volatile bool _readsSeparately;
    private volatile JobPage? _lastPoll;

    public TimeProvider Time => client.Time;

    /// <summary>
    /// Whether the long poll for a single job includes its output, which saves <see cref="ReadOutputsAsync"/> a request.
    /// </summary>
    public bool ExpectsOutput { get; init; }

    /// <summary>If false, a job without a recorded attempt has no output, so the caller needs no right to read any.</summary>
    public bool KeepsOutput { get; init; } = true;

    public Task<IReadOnlyList<QueueJob>> ReadAsync(QueueJob[] jobs, CancellationToken cancellationToken) =>
        client.SendJobsAsync(queue, "status", jobs.Select(job => job.ToRange()), cancellationToken);

    /// <summary>Begins a wait for a single job with a long poll, and returns its state. Returns null for any other wait.</summary>
    public async Task<IReadOnlyList<QueueJob>?> TryBeginAsync(IReadOnlyList<JobRange> jobs, CancellationToken cancellationToken)
    {
        _isShared = jobs is [{ Count: null or 1, Topic: not PlannedDelivery.WaitingTopic }];
        return _isShared
            ? await TryShareAsync(jobs[0] with { Count = null }, ExpectsOutput, JobWatch.FirstWait, cancellationToken).ConfigureAwait(false)
            : null;
    }

    /// <summary>
    /// Waits until the first job has ended or fails, and returns the jobs up to the next unfinished one, or more.
    /// </summary>
    /// <returns>Null if the outputs must be read separately, or if the client's other waits held all long polls during the timeout.</returns>
    public async Task<IReadOnlyList<QueueJob>?> TryWaitAsync(
        QueueJob[] jobs, TimeSpan timeout, CancellationToken cancellationToken)
    {
        bool includesOutput = ExpectsOutput && !_readsSeparately && jobs is [{ HasFailed: false }];
        if (_isShared
            && await TryShareAsync(jobs[0].ToRange(), includesOutput, timeout, cancellationToken).ConfigureAwait(false) is { } shared)
        {
            return shared;
        }

        if (!await TryEnterAsync(timeout, cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            _lastPoll = await TryReadAsync(jobs, timeout, includesOutput, cancellationToken).ConfigureAwait(false);
            return _lastPoll?.Jobs;
        }
        finally
        {
            client.JobLongPolls.Release();
        }
    }

    /// <summary>Returns the outputs of the first jobs: at least one, and about 1 MiB. A job without output has null.</summary>
    public async Task<JobOutput?[]> ReadOutputsAsync(IEnumerable<QueueJob> jobs, CancellationToken cancellationToken)
    {
        QueueJob[] first = [.. jobs.Take(JobPage.JobsMax)];
        JobPage? page = _lastPoll is { Outputs: not null } polled && polled.Jobs[0] == first[0] ? polled
            : _readsSeparately ? null
            : await TryReadAsync(first, TimeSpan.Zero, includesOutput: true, cancellationToken).ConfigureAwait(false);

        // The node selects an output by the job's current state, but the caller reports the state that it has read.
        QueueJob[] unchanged = [.. (page?.Jobs ?? []).TakeWhile((job, i) => job.Status == first[i].Status)];
        if (unchanged.Length == 0)
        {
            return await Task.WhenAll(first.Take(SeparateReadsMax).Select(ReadSeparatelyAsync)).ConfigureAwait(false);
        }

        ILookup<JobRange, JobOutput> outputs = (page!.Outputs ?? []).ToLookup(output => output.Job);
        return Array.ConvertAll(unchanged, job => outputs[job.ToRange()].FirstOrDefault());

        Task<JobOutput?> ReadSeparatelyAsync(QueueJob job) => KeepsOutput || job.LastAttempt is not null
            ? client.GetLastOutputAsync(job, cancellationToken)
            : Task.FromResult<JobOutput?>(null);
    }

    private async Task<IReadOnlyList<QueueJob>?> TryShareAsync(
        JobRange job, bool includesOutput, TimeSpan timeout, CancellationToken cancellationToken)
    {
        bool isLong = client.Time.NowMs() - _startedMs >= LongWaitMs;
        JobPage? page = await client.SharedJobPolls.TryWaitAsync(queue, job, includesOutput, timeout, isLong, cancellationToken)
            .ConfigureAwait(false);
        _lastPoll = page;
        return page?.Jobs;
    }

    private async Task<bool> TryEnterAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var limit = new LinkedTimeout(client.Time, cancellationToken);
        limit.Restart(timeout);
        try
        {
            await client.JobLongPolls.WaitAsync(limit.Token).ConfigureAwait(false);
            return true;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    private async Task<JobPage?> TryReadAsync(
        QueueJob[] jobs, TimeSpan wait, bool includesOutput, CancellationToken cancellationToken)
    {
        try
        {
            JobRange[] ranges = Array.ConvertAll(jobs, job => job.ToRange());
            return await client.ReadJobsAsync(queue, ranges, wait, includesOutput, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (
            includesOutput && error.Code is WiberErrorCodes.Forbidden or WiberErrorCodes.UnknownGroup)
        {
            // Only a job that has output needs the right to read it, and outputs outlast their queue.
            _readsSeparately = true;
            return null;
        }
    }
}

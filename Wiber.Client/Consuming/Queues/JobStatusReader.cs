using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Transport;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Sends the long polls of one wait, and reads outputs in batches. Nodes of 0.6.0 reject both, so there it polls, and reads each
/// output separately. Thread-safe.
/// </summary>
internal sealed class JobStatusReader(WiberClient client, string queue)
{
    private const int SeparateReadsMax = 16;

    private volatile bool _isOlderNode;
    private volatile JobPage? _lastPoll;

    public TimeProvider Time => client.Time;

    /// <summary>
    /// Whether the long poll for a single job includes its output, which saves <see cref="ReadOutputsAsync"/> a request.
    /// </summary>
    public bool ExpectsOutput { get; init; }

    public Task<IReadOnlyList<QueueJob>> ReadAsync(QueueJob[] jobs, CancellationToken cancellationToken) =>
        client.SendJobsAsync(queue, "status", jobs.Select(job => job.ToRange()), cancellationToken);

    /// <summary>
    /// Waits until the first job has ended or fails, and returns the jobs up to the next unfinished one, or more.
    /// </summary>
    /// <returns>Null if the node does not wait, or if the client's other waits held all long polls during the timeout.</returns>
    public async Task<IReadOnlyList<QueueJob>?> TryWaitAsync(
        QueueJob[] jobs, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_isOlderNode || !await TryEnterAsync(timeout, cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        try
        {
            bool includesOutput = ExpectsOutput && jobs is [{ HasFailed: false }];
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
        QueueJob[] first = [.. jobs.Take(WiberClient.JobsPerRequest)];
        JobPage? page = _lastPoll is { Outputs: not null } polled && polled.Jobs[0] == first[0] ? polled
            : _isOlderNode ? null
            : await TryReadAsync(first, TimeSpan.Zero, includesOutput: true, cancellationToken).ConfigureAwait(false);
        if (page is null)
        {
            return await Task.WhenAll(
                first.Take(SeparateReadsMax).Select(job => client.GetLastOutputAsync(job, cancellationToken)))
                .ConfigureAwait(false);
        }

        ILookup<JobRange, JobOutput> outputs = (page.Outputs ?? []).ToLookup(output => output.Job);
        return [.. page.Jobs.Select(job => outputs[job.ToRange()].FirstOrDefault())];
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

    /// <summary>If the request is invalid for another reason, the caller's plain request reports that.</summary>
    private async Task<JobPage?> TryReadAsync(
        QueueJob[] jobs, TimeSpan wait, bool includesOutput, CancellationToken cancellationToken)
    {
        try
        {
            JobRange[] ranges = Array.ConvertAll(jobs, job => job.ToRange());
            return await client.ReadJobsAsync(queue, ranges, wait, includesOutput, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.IsOfRequestItself)
        {
            _isOlderNode = true;
            return null;
        }
    }
}

using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Consuming.Queues;

namespace Wiber.Client.Hosting;

/// <summary>
/// The <see cref="IJobStarter"/> of a cluster. <see cref="WiberHostExtensions.AddWiber"/> registers it as both types.
/// </summary>
public sealed class JobStarter : IJobStarter
{
    private static readonly TimeSpan DeclarationTimeout = TimeSpan.FromSeconds(10);

    private readonly WiberClient _client;
    private readonly TopicTypes _types;
    private readonly Declarations _declarations;

    internal JobStarter(WiberClient client, TopicTypes types, Declarations declarations) =>
        (_client, _types, _declarations) = (client, types, declarations);

    /// <inheritdoc/>
    public Task<JobHandle> StartAsync<T>(
        string queue,
        T job,
        string? key = null,
        string? id = null,
        TimeSpan? delay = null,
        CancellationToken cancellationToken = default) =>
        StartMessageAsync(queue, new TopicMessage<T>(job) { Key = key, Id = id, Delay = delay }, cancellationToken);

    /// <inheritdoc/>
    public Task<JobHandle> StartMessageAsync<T>(string queue, TopicMessage<T> job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        if (job.IsTombstone)
        {
            throw new ArgumentException("a job cannot be a tombstone; specify a value", nameof(job));
        }

        OutgoingMessage message = JobPayload.Write(job, _types.JsonOf<T>());
        return CallAsync(queue, () => _client.StartJobAsync(queue, message, cancellationToken), cancellationToken);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<JobHandle>> StartChildrenAsync<T>(
        string queue,
        string parent,
        IEnumerable<T> jobs,
        Func<T, string?>? key = null,
        Func<T, string?>? id = null,
        CancellationToken cancellationToken = default) => StartInRunAsync(
            queue,
            new ParentJob(parent, WaitsForRun: false),
            jobs.Select(job => new TopicMessage<T>(job) { Key = key?.Invoke(job), Id = id?.Invoke(job) }),
            cancellationToken);

#pragma warning disable RS0026 // The overload without an ID is released.
    /// <summary>Starts a follow-up without an ID.</summary>
    /// <exception cref="WiberApiException">
    /// The request was rejected or timed out, or an earlier attempt had another payload.
    /// </exception>
    public Task<JobHandle> StartAfterAsync<T>(
        string queue, string parent, T job, CancellationToken cancellationToken = default) =>
        StartAfterAsync(queue, parent, job, id: null, cancellationToken);

    /// <inheritdoc/>
    public async Task<JobHandle> StartAfterAsync<T>(
        string queue, string parent, T job, string? id, CancellationToken cancellationToken = default) =>
        (await StartInRunAsync<T>(queue, new ParentJob(parent, WaitsForRun: true), [new(job) { Id = id }], cancellationToken)
            .ConfigureAwait(false))[0];
#pragma warning restore RS0026

    /// <inheritdoc/>
    public async Task<QueueJob?> GetJobAsync(string queue, string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        JobPage? page = null;
        do
        {
            page = await CallAsync(
                queue,
                () => _client.GetJobsAsync(queue, id: id, after: page?.Next, limit: 1, cancellationToken: cancellationToken),
                cancellationToken).ConfigureAwait(false);
        }
        while (page is { Jobs.Count: 0, Next: not null });

        return page.Jobs is [var job] ? job : null;
    }

    /// <inheritdoc/>
    public async Task<JobResult<TResult>?> GetResultAsync<TResult>(
        string queue, string id, CancellationToken cancellationToken = default)
    {
        JsonTypeInfo<TResult> json = StrictJson.Of(_types.JsonOf<TResult>());
        if (await GetJobAsync(queue, id, cancellationToken).ConfigureAwait(false) is not { } job)
        {
            return null;
        }

        JobOutput? output = job.Status == JobStatus.Done ? await _client.GetJobOutputAsync(job, cancellationToken).ConfigureAwait(false) : null;
        return ReadResult(job, output, json);
    }

    /// <inheritdoc/>
    public async Task<JobResult<TResult>> WaitForResultAsync<TResult>(JobHandle job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        JsonTypeInfo<TResult> json = StrictJson.Of(_types.JsonOf<TResult>());
        (QueueJob ended, JobOutput? output) =
            await _client.ReceiveJobsAsync(job.Queue, [job.ToRange()], cancellationToken).SingleAsync(cancellationToken).ConfigureAwait(false);
        return ReadResult(ended, output, json);
    }

    /// <inheritdoc/>
    public Task<int> CancelAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default) =>
        ChangeAsync(JobAction.Cancel, queue, id, wholeRun, cancellationToken);

    /// <inheritdoc/>
    public Task<int> RetryAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default) =>
        ChangeAsync(JobAction.Retry, queue, id, wholeRun, cancellationToken);

    private static JobResult<TResult> ReadResult<TResult>(QueueJob job, JobOutput? output, JsonTypeInfo<TResult> json)
    {
        if (job.Status != JobStatus.Done)
        {
            return new(job.State, default, job.LastError);
        }

        if (output is not null && JobResultFormat.Read(output) is var (value, _))
        {
            return new(job.State, value.Deserialize(json), Error: null);
        }

        string reason = output?.Truncated == true
            ? "it exceeded the quota of stored bytes"
            : "register its handler with AddWiberWorkerWithResult, or read only its state with GetJobAsync";
        throw new InvalidOperationException($"job \"{job.Id}\" of queue {job.Queue} is done, but has no result: {reason}");
    }

    /// <summary>Changes a job or the jobs of its run, and counts the confirmed changes.</summary>
    private async Task<int> ChangeAsync(JobAction action, string queue, string id, bool wholeRun, CancellationToken cancellationToken)
    {
        // This also rejects an unknown queue.
        QueueJob? job = await GetJobAsync(queue, id, cancellationToken).ConfigureAwait(false);
        bool canChange = action == JobAction.Cancel
            ? job is { CanCancel: true, Status: not JobStatus.Cancelling }
            : job is { Status: JobStatus.Dead or JobStatus.Retrying } or { Status: JobStatus.Postponed, WaitsFor: null };
        var change = new JobChange(_client, action);
        if (!wholeRun)
        {
            JobChangeResult? result = canChange ? await change.RunAsync(job!, cancellationToken).ConfigureAwait(false) : null;
            return result is { Error: null } ? 1 : 0;
        }

        // A run can outlast the retention of its first job.
        var run = new RunJobs(_client, new JobFilter { Run = ParentJob.NameOf(queue, id) });
        try
        {
            await foreach (JobChangeResult[] _ in change.RunAsync(run, cancellationToken).ConfigureAwait(false))
            {
                // Only the count matters.
            }
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownJob && job is null && run.Summary is null)
        {
            return 0;
        }

        return (int)change.Count;
    }

    private Task<IReadOnlyList<JobHandle>> StartInRunAsync<T>(
        string queue, ParentJob parent, IEnumerable<TopicMessage<T>> jobs, CancellationToken cancellationToken)
    {
        JsonTypeInfo<T> json = _types.JsonOf<T>();
        IEnumerable<ChildJob> children = jobs.Select(job => new ChildJob(
            JobPayload.Write(job, json),
            earlier => (job.Id is not null || earlier.Key == job.Key) && JobPayload.IsEarlierVersion(earlier, job.Value, json)));
        return CallAsync(queue, () => _client.StartInRunAsync(queue, parent, children, cancellationToken), cancellationToken);
    }

    /// <summary>A request can arrive before the host has declared its queue.</summary>
    private async Task<T> CallAsync<T>(string queue, Func<Task<T>> call, CancellationToken cancellationToken)
    {
        Task? declaring = _declarations.Queues.GetValueOrDefault(queue)?.Decided.Task;
        bool wasPending = declaring is { IsCompleted: false };
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (WiberApiException error) when (wasPending && error.Code == WiberErrorCodes.UnknownGroup)
        {
            await declaring!.WaitAsync(DeclarationTimeout, _client.Time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await call().ConfigureAwait(false);
        }
    }
}

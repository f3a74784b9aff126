using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Hosting;

/// <summary>
/// Starts jobs in declared queues, and reads their results. <see cref="WiberHostExtensions.AddWiber"/> registers it.
/// </summary>
public sealed class JobStarter
{
    private static readonly TimeSpan DeclarationTimeout = TimeSpan.FromSeconds(10);

    private readonly WiberClient _client;
    private readonly TopicTypes _types;
    private readonly Declarations _declarations;

    internal JobStarter(WiberClient client, TopicTypes types, Declarations declarations) =>
        (_client, _types, _declarations) = (client, types, declarations);

    /// <summary>Starts a job, and returns a handle to wait for, read or cancel it.</summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="job">The payload.</param>
    /// <param name="key">The key, or null. Jobs with the same key run one at a time, in order.</param>
    /// <param name="id">The deduplication ID, or null.</param>
    /// <param name="delay">How long the job waits before it can run, or null.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">No such queue is declared, or the job was rejected or not acknowledged in time.</exception>
    public Task<JobHandle> StartAsync<T>(
        string queue,
        T job,
        string? key = null,
        string? id = null,
        TimeSpan? delay = null,
        CancellationToken cancellationToken = default)
    {
        OutgoingMessage message = Write(new TopicMessage<T>(job) { Key = key, Id = id, Delay = delay });
        return CallAsync(queue, () => _client.StartJobAsync(queue, message, cancellationToken), cancellationToken);
    }

    /// <summary>Gets the state of a job, and its result if it is done. It does not wait for the job.</summary>
    /// <typeparam name="TResult">The result type of <see cref="WiberConsumerExtensions.AddWiberWorkerWithResult"/>.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="id">The job's ID: the one that it was started with, or that of <see cref="JobHandle.Published"/>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The state and result, or null if the queue has no job with this ID.</returns>
    /// <exception cref="InvalidOperationException">The job is done, but has no stored result.</exception>
    /// <exception cref="JsonException">The result is not of this type.</exception>
    /// <exception cref="WiberApiException">No such queue is declared, or a request was rejected or timed out.</exception>
    public async Task<JobResult<TResult>?> GetResultAsync<TResult>(
        string queue, string id, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        JsonTypeInfo<TResult> json = _types.JsonOf<TResult>();
        JobPage? page = null;
        do
        {
            page = await CallAsync(
                queue,
                () => _client.GetJobsAsync(queue, id: id, after: page?.Next, limit: 1, cancellationToken: cancellationToken),
                cancellationToken).ConfigureAwait(false);
        }
        while (page is { Jobs.Count: 0, Next: not null });

        if (page.Jobs is not [{ Status: JobStatus.Done } job])
        {
            return page.Jobs is [var other] ? new(other.State, default, other.LastError) : null;
        }

        JobOutput? output = await _client.GetJobOutputAsync(job, cancellationToken).ConfigureAwait(false);
        return output is not null && JobResultFormat.Read(output) is var (value, _)
            ? new(job.State, value.Deserialize(json), Error: null)
            : throw new InvalidOperationException(
                $"job \"{id}\" of queue {queue} is done, but has no result: " + (output?.Truncated == true
                ? "it exceeded the quota of stored bytes"
                : "register its handler with AddWiberWorkerWithResult, or read its output with WiberClient.GetJobOutputAsync"));
    }

    /// <summary>Starts any number of jobs in the run of a parent, like <see cref="WiberClient.StartChildrenAsync"/>.</summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue of the children.</param>
    /// <param name="parent">
    /// The parent as <c>QUEUE/ID</c>, or the <see cref="Message.JobName"/> of a handler's message.
    /// </param>
    /// <param name="jobs">The payloads.</param>
    /// <param name="key">Returns the key of a child, or null for no keys.</param>
    /// <param name="id">Returns the ID of a child among its siblings, or null to identify the children by position.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Some jobs might still be stored.</param>
    /// <exception cref="WiberApiException">A request was rejected or timed out, or an ID belongs to another payload.</exception>
    public Task<IReadOnlyList<JobHandle>> StartChildrenAsync<T>(
        string queue,
        string parent,
        IEnumerable<T> jobs,
        Func<T, string?>? key = null,
        Func<T, string?>? id = null,
        CancellationToken cancellationToken = default)
    {
        JsonTypeInfo<T> json = _types.JsonOf<T>();
        IEnumerable<OutgoingMessage> messages = jobs.Select(
            job => JobPayload.Write(
                new TopicMessage<T>(job) { Key = key?.Invoke(job), Id = id?.Invoke(job) }, json, _client.Report));
        return CallAsync(queue, () => _client.StartChildrenAsync(queue, parent, messages, cancellationToken), cancellationToken);
    }

    /// <summary>Starts a job that waits for the run of a parent, like <see cref="WiberClient.StartJobAfterAsync"/>.</summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="parent">
    /// The parent as <c>QUEUE/ID</c>, or the <see cref="Message.JobName"/> of a handler's message.
    /// </param>
    /// <param name="job">The payload.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected or timed out, or an earlier attempt had another payload.
    /// </exception>
    public Task<JobHandle> StartAfterAsync<T>(
        string queue, string parent, T job, CancellationToken cancellationToken = default)
    {
        OutgoingMessage message = Write(new TopicMessage<T>(job));
        return CallAsync(queue, () => _client.StartJobAfterAsync(queue, parent, message, cancellationToken), cancellationToken);
    }

    private OutgoingMessage Write<T>(TopicMessage<T> job) => JobPayload.Write(job, _types.JsonOf<T>(), _client.Report);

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

using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>Starts jobs in declared queues, and serializes them as JSON. <see cref="WiberHostExtensions.AddWiber"/> registers it.</summary>
public sealed class JobStarter
{
    private readonly WiberClient _client;
    private readonly TopicTypes _types;

    internal JobStarter(WiberClient client, TopicTypes types) => (_client, _types) = (client, types);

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
        string queue, T job, string? key = null, string? id = null, TimeSpan? delay = null, CancellationToken cancellationToken = default) =>
        _client.StartJobAsync(queue, new TopicMessage<T>(job) { Key = key, Id = id, Delay = delay }.Serialize(_types.JsonOf<T>()), cancellationToken);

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
        return _client.StartChildrenAsync(
            queue,
            parent,
            jobs.Select(job => new TopicMessage<T>(job) { Key = key?.Invoke(job), Id = id?.Invoke(job) }.Serialize(json)),
            cancellationToken);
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
        string queue, string parent, T job, CancellationToken cancellationToken = default) =>
        _client.StartJobAfterAsync(queue, parent, new TopicMessage<T>(job).Serialize(_types.JsonOf<T>()), cancellationToken);
}

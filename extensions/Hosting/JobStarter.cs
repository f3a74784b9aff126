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
}

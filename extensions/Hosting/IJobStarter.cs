using System.Text.Json;

namespace Wiber.Client.Hosting;

/// <summary>
/// Starts, reads, cancels and retries the jobs of queues. <see cref="WiberHostExtensions.AddWiber"/> registers it, and
/// Wiber.Client.Testing has a fake.
/// </summary>
public interface IJobStarter
{
    /// <summary>Starts a job, and returns a handle to wait for, read or cancel it.</summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="job">The payload.</param>
    /// <param name="key">The key, or null. Jobs with the same key run one at a time, in order.</param>
    /// <param name="id">The deduplication ID, or null.</param>
    /// <param name="delay">How long the job waits before it can run, or null.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The queue does not exist, the job was rejected or not acknowledged in time, or its ID belongs to another payload.
    /// </exception>
    public Task<JobHandle> StartAsync<T>(
        string queue,
        T job,
        string? key = null,
        string? id = null,
        TimeSpan? delay = null,
        CancellationToken cancellationToken = default);

    /// <summary>Starts a job with further settings, such as <see cref="TopicMessage{T}.KeepFirst"/>.</summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="job">The payload and its settings.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">As for <see cref="StartAsync"/>.</exception>
    /// <exception cref="NotSupportedException">The implementation does not have this method.</exception>
    public Task<JobHandle> StartMessageAsync<T>(string queue, TopicMessage<T> job, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"implement IJobStarter.StartMessageAsync in {GetType().Name}");

    /// <summary>
    /// Starts any number of jobs in the run of a parent, like <see cref="WiberClient.StartChildrenAsync"/>. A child of an earlier
    /// attempt counts as the same if its type has only gained or lost properties since then.
    /// </summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue of the children.</param>
    /// <param name="parent">The parent as <c>QUEUE/ID</c>, or the <see cref="Message.JobName"/> of a handler's message.</param>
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
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Starts a follow-up, which runs when the other jobs of a parent's run have ended, even if they are dead or cancelled. Its
    /// handler receives the counts in <see cref="Message.Run"/>.
    /// </summary>
    /// <typeparam name="T">The job type.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="parent">The parent as <c>QUEUE/ID</c>, or the <see cref="Message.JobName"/> of a handler's message.</param>
    /// <param name="job">The payload.</param>
    /// <param name="id">The ID among the parent's children, or null. It gets the parent's ID and a slash as a prefix.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The job might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected or timed out, or an earlier attempt had another payload.
    /// </exception>
    public Task<JobHandle> StartAfterAsync<T>(
        string queue, string parent, T job, string? id = null, CancellationToken cancellationToken = default);

    /// <summary>Gets the state of a job, and the counts of its run if it has children.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="id">The job's ID: the one that it was started with, or that of <see cref="JobHandle.Published"/>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The job, or null if the queue has no job with this ID.</returns>
    /// <exception cref="WiberApiException">The queue does not exist, or a request was rejected or timed out.</exception>
    public Task<QueueJob?> GetJobAsync(string queue, string id, CancellationToken cancellationToken = default);

    /// <summary>Gets the state of a job, and its result if it is done. It does not wait for the job.</summary>
    /// <typeparam name="TResult">The result type of <see cref="WiberConsumerExtensions.AddWiberWorkerWithResult"/>.</typeparam>
    /// <param name="queue">The queue name.</param>
    /// <param name="id">The job's ID: the one that it was started with, or that of <see cref="JobHandle.Published"/>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The state and result, or null if the queue has no job with this ID.</returns>
    /// <exception cref="InvalidOperationException">The job is done, but has no stored result.</exception>
    /// <exception cref="JsonException">The result is not of this type.</exception>
    /// <exception cref="WiberApiException">The queue does not exist, or a request was rejected or timed out.</exception>
    public Task<JobResult<TResult>?> GetResultAsync<TResult>(
        string queue, string id, CancellationToken cancellationToken = default);

    /// <summary>Waits until a job has ended, and returns its state, and its result if it is done.</summary>
    /// <remarks><see cref="JobStarter"/> uses a long poll. In a fake, the default implementation polls <see cref="GetResultAsync"/>.</remarks>
    /// <typeparam name="TResult">The result type of <see cref="WiberConsumerExtensions.AddWiberWorkerWithResult"/>.</typeparam>
    /// <param name="job">A job that this instance has started.</param>
    /// <param name="cancellationToken">The token to cancel the wait. The job is not affected.</param>
    /// <exception cref="InvalidOperationException">The job is done, but has no stored result.</exception>
    /// <exception cref="JsonException">The result is not of this type.</exception>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public async Task<JobResult<TResult>> WaitForResultAsync<TResult>(JobHandle job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        while (true)
        {
            JobResult<TResult>? result = await GetResultAsync<TResult>(job.Queue, job.Published.Id!, cancellationToken).ConfigureAwait(false);
            if (result is null or { State: "done" or "dead" or "cancelled" or "expired" })
            {
                return result ?? throw new InvalidOperationException($"queue {job.Queue} has no job \"{job.Published.Id}\"");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Cancels a job that is unfinished or dead. A running job is <c>cancelling</c> until its handler has stopped.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="id">The job's ID.</param>
    /// <param name="wholeRun">Whether to include the job's children, its follow-ups and theirs, in all queues.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Some jobs might still be cancelled.</param>
    /// <returns>The number of jobs that the call has cancelled. It is 0 if the queue has no job with this ID.</returns>
    /// <exception cref="WiberApiException">The queue does not exist, or a request was rejected or timed out.</exception>
    public Task<int> CancelAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default);

    /// <summary>Runs a dead, retrying, postponed or delayed job now. A dead job gets all of its attempts again.</summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="id">The job's ID.</param>
    /// <param name="wholeRun">Whether to retry all dead and retrying jobs of the job's run instead, in all queues.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Some jobs might still be retried.</param>
    /// <returns>The number of jobs that the call has retried. It is 0 if the queue has no job with this ID.</returns>
    /// <exception cref="WiberApiException">The queue does not exist, or a request was rejected or timed out.</exception>
    public Task<int> RetryAsync(string queue, string id, bool wholeRun = false, CancellationToken cancellationToken = default);
}

using Wiber.Client.Consuming.Queues;

namespace Wiber.Client;

/// <summary>Represents a job that was started in a queue. It also works while the job is delayed.</summary>
public sealed class JobHandle
{
    /// <summary>Null for a job that a fake has recorded.</summary>
    private readonly WiberClient? _client;

    internal JobHandle(WiberClient? client, string queue, PublishAnswer published) =>
        (_client, Queue, Published) = (client, queue, published);

    /// <summary>Gets the queue name.</summary>
    public string Queue { get; }

    /// <summary>Gets the result of publishing the job, which has its ID and reports a duplicate.</summary>
    public PublishAnswer Published { get; }

    private WiberClient Client => _client ?? throw new InvalidOperationException(
        "a fake has only recorded this job; read or cancel it through the fake, or test with a WiberTestCluster");

    /// <summary>Returns the job's position, for example to wait for many jobs with <see cref="WiberClient.WaitForJobsAsync"/>.</summary>
    public JobRange ToRange()
    {
        var position = new JobRange { Topic = Published.Topic, Partition = Published.Partition, Offset = Published.Offset!.Value };
        return Published is { Topic: PlannedDelivery.WaitingTopic, DeliverAt: { } due }
            ? position with { Id = Published.Id, DeliverAt = due }
            : position;
    }

    /// <summary>Gets the job's current state.</summary>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public async Task<QueueJob> GetAsync(CancellationToken cancellationToken = default) =>
        (await Client.SendJobsAsync(Queue, "status", [ToRange()], cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Waits until the job has ended, whatever its outcome, and returns its state.</summary>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public async Task<QueueJob> WaitAsync(CancellationToken cancellationToken = default) =>
        (await Client.WaitForJobsAsync(Queue, [ToRange()], null, cancellationToken).ConfigureAwait(false))[0];

    /// <summary>
    /// Waits until the job, its children and theirs have ended, whatever their outcomes, and returns the counts.
    /// </summary>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public async Task<RunSummary> WaitForRunAsync(CancellationToken cancellationToken = default) =>
        (await new RunWatch(Client, _ => { }).WaitAsync(Queue, [ToRange()], timeout: null, cancellationToken)
            .ConfigureAwait(false))[0];

    /// <summary>Gets the output of the job's last attempt, or null.</summary>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public async Task<JobOutput?> GetOutputAsync(CancellationToken cancellationToken = default)
    {
        QueueJob job = await GetAsync(cancellationToken).ConfigureAwait(false);
        return (await new JobStatusReader(Client, Queue).ReadOutputsAsync([job], cancellationToken).ConfigureAwait(false))[0];
    }

    /// <summary>Yields the lines that the job prints until it has ended, as <see cref="WiberClient.FollowJobAsync"/> does.</summary>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public IAsyncEnumerable<JobLine> FollowAsync(CancellationToken cancellationToken = default) =>
        Client.FollowJobAsync(Queue, ToRange(), cancellationToken);

    /// <summary>Cancels the job, and returns its state afterward.</summary>
    /// <exception cref="WiberApiException">A request was rejected or timed out.</exception>
    public async Task<QueueJob> CancelAsync(CancellationToken cancellationToken = default) =>
        (await Client.CancelJobsAsync(Queue, [ToRange()], cancellationToken).ConfigureAwait(false))[0];
}

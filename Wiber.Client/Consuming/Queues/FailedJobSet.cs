using System.Runtime.CompilerServices;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// The failed jobs that matched a filter when they were counted, so that an action changes the number that it has stated.
/// </summary>
internal sealed class FailedJobSet(WiberClient client, IReadOnlyList<string> queues, JobCauseList counted)
{
    public long Count => counted.Count;

    public static async Task<FailedJobSet> CountAsync(
        WiberClient client, string? queue, JobFilter filter, CancellationToken cancellationToken)
    {
        JobCauseList counted = await client.GetJobCausesAsync(queue, filter, cancellationToken).ConfigureAwait(false);
        bool namesAllQueues = counted.Causes.Sum(cause => cause.Count) == counted.Count;
        string[] queues = queue is not null ? [queue]
            : namesAllQueues ? [.. counted.Causes.Select(cause => cause.Queue).Distinct()]
            : await JobLookup.ListQueuesAsync(client, cancellationToken).ConfigureAwait(false);
        return new FailedJobSet(client, queues, counted);
    }

    /// <summary>Describes the jobs for a confirmation, as in "1200 jobs of 1 cause".</summary>
    public override string ToString() =>
        $"{(Count == 1 ? "1 job" : $"{Count} jobs")} of {(counted.Causes.Count == 1 ? "1 cause" : $"{counted.Causes.Count} causes")}";

    /// <summary>
    /// Lists those of the jobs that have not changed since. Each page has the jobs of one queue, and none is empty.
    /// </summary>
    public async IAsyncEnumerable<IReadOnlyList<QueueJob>> ListAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (string queue in Count > 0 ? queues : [])
        {
            await foreach (IReadOnlyList<QueueJob> page in
                client.ListJobsAsync(queue, counted.Filter, long.MaxValue, cancellationToken).ConfigureAwait(false))
            {
                if (page.Count > 0)
                {
                    yield return page;
                }
            }
        }
    }
}

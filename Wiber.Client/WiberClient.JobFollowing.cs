using System.Globalization;
using System.Runtime.CompilerServices;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private static readonly TimeSpan FollowWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Yields the lines that a job prints, across its attempts, until it has ended. It starts with the latest lines of a running
    /// job, and with the kept output of any other. No line is repeated, and missing lines are marked. It outlasts an outage.
    /// </summary>
    /// <param name="queue">The queue name.</param>
    /// <param name="job">The position of the job's message.</param>
    /// <param name="cancellationToken">The token to stop following. The job is not affected.</param>
    /// <exception cref="WiberApiException">A request was rejected, or the first one timed out.</exception>
    public IAsyncEnumerable<JobLine> FollowJobAsync(string queue, JobRange job, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        return job.Count is null or 1
            ? FollowLinesAsync(queue, job, cancellationToken)
            : throw new ArgumentException($"only one job can be followed, but the range has {job.Count}", nameof(job));
    }

    /// <summary>Gets the number of done and dead jobs in each hour, oldest first. The cluster keeps them for 30 days.</summary>
    /// <param name="queue">The queue name, or null for the sum of all queues that the token may see.</param>
    /// <param name="since">A time in the first hour. Default: the last 24 hours, including the current one.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected or timed out.</exception>
    public async Task<IReadOnlyList<QueueHour>> GetQueueHistoryAsync(
        string? queue = null, DateTimeOffset? since = null, CancellationToken cancellationToken = default)
    {
        RequireQueues();
        string query = Pair("queue", queue) + Pair("since", since is { } time ? TimestampConverter.ToText(time) : null);
        byte[] body = await _sender.SendAsync(Get($"/v1/queue-history?{query.TrimStart('&')}", TimeSpan.Zero), cancellationToken)
            .ConfigureAwait(false);
        return Read(body, FollowJsonContext.Default.QueueHistory).Hours;
    }

    /// <summary>Like <see cref="FollowJobAsync"/>. The first page does not wait, and the last has the job's outcome.</summary>
    internal async IAsyncEnumerable<JobLinePage> FollowPagesAsync(
        string queue, JobRange job, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? after = null;
        for (bool isFirst = true; ; isFirst = false)
        {
            JobLinePage? page = null;
            try
            {
                page = await ReadLinesAsync(queue, job, after, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient && !isFirst)
            {
                // The cursor is valid on any leader.
            }

            if (page is not null)
            {
                yield return page;
                (job, after) = (page.Job.ToRange(), page.Next);
                if (after is null && page.Job.HasEnded)
                {
                    yield break;
                }
            }

            if (page?.Next is null)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(QueuePollMs), Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async IAsyncEnumerable<JobLine> FollowLinesAsync(
        string queue, JobRange job, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (JobLinePage page in FollowPagesAsync(queue, job, cancellationToken).ConfigureAwait(false))
        {
            foreach (JobLine line in page.Lines)
            {
                yield return line;
            }
        }
    }

    private async Task<JobLinePage> ReadLinesAsync(string queue, JobRange job, string? after, CancellationToken cancellationToken)
    {
        // A delayed message gets its position in the queue when it is due.
        if (job.Topic == PlannedDelivery.WaitingTopic)
        {
            QueueJob delayed = (await SendJobsAsync(queue, "status", [job], cancellationToken).ConfigureAwait(false))[0];
            job = delayed.ToRange();
            if (job.Topic == PlannedDelivery.WaitingTopic)
            {
                return new JobLinePage { Job = delayed, Lines = [] };
            }
        }

        string path = string.Create(
            CultureInfo.InvariantCulture,
            $"jobs/lines?partition={job.Partition}&offset={job.Offset}&waitMs={FollowWait.TotalMilliseconds}{Pair("topic", job.Topic)}"
            + $"{Pair("topicNumber", job.TopicNumber?.ToString(CultureInfo.InvariantCulture))}{Pair("after", after)}");
        RequireQueues();
        byte[] body = await _sender.SendAsync(Get($"{GroupPath(queue)}/{path}", FollowWait), cancellationToken).ConfigureAwait(false);
        return Read(body, FollowJsonContext.Default.JobLinePage);
    }
}

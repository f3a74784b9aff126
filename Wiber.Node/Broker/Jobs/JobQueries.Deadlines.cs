using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Jobs;

// What the leader needs to enforce the deadlines to start.
internal sealed partial class JobQueries
{
    /// <summary>The queues with a deadline that are not paused and have a job that waits for a worker or a backoff, by name.</summary>
    public WaitingQueue[] ListWaitingForDeadline(Timestamp now) => Read(() => Table.Queues
        .Where(group => group is { IsPaused: false, Queue.Policy.StartWithinMs: > 0 } && HasWaitingJobs(group))
        .OrderBy(group => group.Name, StringComparer.Ordinal)
        .Select(group => new WaitingQueue(
            group.Name,
            group.Queue!.Policy!.Topic,
            TickMs: group.Queue.Policy.StartWithinMs / WaitClock.TicksPerDeadline,
            IsAtLimit: group.Queue.FreeSlots == 0 || StartPace.Of(group.Queue).IsReached(now)))
        .ToArray());

    /// <summary>The tick up to which messages are older than a queue's deadline, or null.</summary>
    public WaitTick? FindDeadlineCutoff(string queue) => Read(() => FindCutoff(Table.Find(queue))?.Tick);

    /// <summary>The jobs that have missed the deadline, as many as one entry takes.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="ends">For each partition, the offset after the messages up to <see cref="FindDeadlineCutoff"/>.</param>
    public JobId[] ListOverdue(string queue, long[] ends) => Read(() =>
    {
        if (Table.Find(queue) is not { IsPaused: false } group || FindCutoff(group) is not (var rows, { TimeUs: var cutoffUs }))
        {
            return [];
        }

        bool IsOld(JobId id) => id.Offset < ends.ElementAtOrDefault(id.Partition.Partition);

        JobQueue jobs = group.Queue!;
        IEnumerable<JobSpan> inMemory =
            from partition in Enumerable.Range(0, ends.Length)
            from job in jobs.FindInPartition(new TopicPartition(rows.Topic, partition))?.TakeWhile(job => IsOld(job.Id)) ?? []
            where job.State.CanRunSince(cutoffUs)
            select new JobSpan(job.Id, job.State);
        long kibibytes = 0;
        return inMemory
            .Concat(rows.List(JobList.ByDueTime, through: cutoffUs).Where(due => IsOld(due.Id)).Select(due => rows.Find(due.Id)!.Value))
            .Take(Math.Min(EnforceDeadline.JobsMax, Table.Bounds.RowsPerEntry))
            .TakeWhile((job, i) => (kibibytes += job.State.Kibibytes) <= QueueLimits.KibibytesPerLease || i == 0)
            .Select(job => job.Id).ToArray();
    });

    /// <summary>The unscanned messages of a declared queue's topic, or null; and how many of them the queue can take.</summary>
    public (TopicBacklog? Backlog, int Capacity) FindBacklog(string queue) => Read(() =>
        Table.Find(queue) is { Queue: { Policy: { } policy } jobs } group
            ? (new QueueReader(Table, Topics, group, jobs).FindBacklog(policy.Topic), Table.FindJobCapacity(jobs))
            : default);

    private bool HasWaitingJobs(ConsumerGroup group) =>
        group.Queue!.Count > group.Queue.RunningCount || group.Queue.CountRows(JobList.ByDueTime) > 0
        || group.Offsets.Any(each =>
            each.Value.NextToScan + group.Queue.CountAhead(each.Key) < Topics.FindBounds(each.Key)?.EndOffset
            || group.Queue.FindRows(each.Key.Topic)?.Count(JobList.Waiting, each.Key.Partition) > 0);

    private (JobRows Rows, WaitTick Tick)? FindCutoff(ConsumerGroup? group) =>
        group?.Queue?.Policy is { StartWithinMs: > 0 } policy && Topics.FindTopic(policy.Topic) is { Topic: var topic }
        && group.Queue.FindRows(topic) is { } rows && new WaitClock(rows, policy.StartWithinMs).Cutoff is { } tick
            ? (rows, tick)
            : null;
}

/// <summary>A queue whose jobs wait under a deadline to start.</summary>
/// <param name="Name">The queue.</param>
/// <param name="Topic">Its topic.</param>
/// <param name="TickMs">The time to report in one tick.</param>
/// <param name="IsAtLimit">
/// Whether its policy lets no job start now, so that the time does not count. A lost worker's jobs fill the running limit only until
/// its session expires.
/// </param>
internal sealed record WaitingQueue(string Name, string Topic, long TickMs, bool IsAtLimit);

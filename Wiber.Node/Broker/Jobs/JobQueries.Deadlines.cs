using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs;

// What the leader needs to enforce the deadlines to start.
internal sealed partial class JobQueries
{
    /// <summary>
    /// The queues with a deadline that are not paused and have a job that waits for a worker or a backoff, by name. Each lease is
    /// reported only once.
    /// </summary>
    /// <param name="nextCall">When the caller will ask again.</param>
    public WaitingQueue[] TakeWaitingForDeadline(Timestamp nextCall) => Read(() => Table.Queues
        .Where(group => group is { IsPaused: false, Queue.Policy.StartWithinMs: > 0 } && HasWaitingJobs(group))
        .OrderBy(group => group.Name, StringComparer.Ordinal)
        .Select(group => new WaitingQueue(
            group.Name,
            group.Queue!.Policy!.Topic,
            TickMs: group.Queue.Policy.StartWithinMs / WaitClock.TicksPerDeadline,
            LagMs: TakeLagUs(group.Queue, nextCall) / 1_000,
            HasWorkers: group.Members.Count > 0))
        .ToArray());

    /// <summary>Returns some of the jobs that have missed a queue's deadline as of the applied entries, or null if none has.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="max">The maximum number of jobs.</param>
    /// <param name="findOffsetAfter">Searches the log for a partition's first message after an entry. It runs outside the lock.</param>
    public OverdueJobs? FindOverdue(string queue, int max, Func<string, int, LogIndex, long> findOffsetAfter)
    {
        if (Read(() => FindCutoff(queue)) is not var (jobs, topic, partitions, tick))
        {
            return null;
        }

        CutoffOffsets? cutoff = jobs.Cutoff;
        if (cutoff is null || cutoff.Tick.Index != tick.Index)
        {
            IEnumerable<long> ends = Enumerable.Range(0, partitions).Select(partition =>
                Math.Min(findOffsetAfter(topic, partition, tick.Index), tick.StableOffsets.GetValueOrDefault(partition, long.MaxValue)));
            jobs.Cutoff = cutoff = new CutoffOffsets(tick, [.. ends]);
        }

        return Read(() => Table.Find(queue) is { } group && group.Queue == jobs ? CollectOverdue(group, topic, cutoff, max) : null);
    }

    /// <summary>A lost worker's jobs fill the running limit only until its session expires.</summary>
    private static long TakeLagUs(JobQueue queue, Timestamp nextCall)
    {
        long lagUs = queue.FreeSlots == 0 || StartPace.Of(queue).CountFree(nextCall) == 0 ? 0 : queue.LeaseLagUs;
        queue.LeaseLagUs = long.MaxValue;
        return lagUs;
    }

    private static IEnumerable<JobSpan> ListOverdue(JobQueue queue, JobRows rows, CutoffOffsets cutoff)
    {
        bool IsOld(JobId id) => id.Offset < cutoff.Ends.ElementAtOrDefault(id.Partition.Partition);

        IEnumerable<JobSpan> inMemory =
            from partition in Enumerable.Range(0, cutoff.Ends.Length)
            from job in queue.FindInPartition(new TopicPartition(rows.Topic, partition))?.TakeWhile(job => IsOld(job.Id)) ?? []
            where job.State.CanRunSince(cutoff.Tick.TimeUs)
            select new JobSpan(job.Id, job.State);
        return inMemory.Concat(
            rows.List(JobList.ByDueTime, through: cutoff.Tick.TimeUs).Where(due => IsOld(due.Id)).Select(due => rows.Find(due.Id)!.Value));
    }

    private OverdueJobs? CollectOverdue(ConsumerGroup group, string topic, CutoffOffsets cutoff, int max)
    {
        JobQueue queue = group.Queue!;
        if (FindRows(queue) is not { } rows)
        {
            return null;
        }

        long kibibytes = 0;
        JobId[] jobs =
        [
            .. ListOverdue(queue, rows, cutoff).Take(Math.Min(max, Table.Bounds.RowsPerEntry))
                .TakeWhile((job, i) => (kibibytes += job.State.Kibibytes) <= QueueLimits.KibibytesPerLease || i == 0)
                .Select(job => job.Id),
        ];
        if (jobs.Length > 0)
        {
            return new OverdueJobs(jobs);
        }

        TopicBacklog? backlog = new QueueReader(Table, Topics, group, queue).FindBacklog(topic);
        bool hasOldMessages = backlog is not null && backlog.ScanOffsets.Zip(cutoff.Ends).Any(each => each.First < each.Second);
        int capacity = Table.FindJobCapacity(queue);
        return hasOldMessages && capacity > 0 ? new OverdueJobs([], backlog, capacity) : null;
    }

    private bool HasWaitingJobs(ConsumerGroup group) =>
        group.Queue!.Count > group.Queue.RunningCount || group.Queue.CountRows(JobList.ByDueTime) > 0
        || group.Offsets.Any(each =>
            each.Value.NextToScan + group.Queue.CountAhead(each.Key) < Topics.FindBounds(each.Key)?.EndOffset
            || group.Queue.FindRows(each.Key.Topic)?.Count(JobList.Waiting, each.Key.Partition) > 0);

    private JobRows? FindRows(JobQueue queue) =>
        queue.Policy is { } policy && Topics.FindTopic(policy.Topic) is { } topic ? queue.FindRows(topic.Topic) : null;

    private (JobQueue Queue, string Topic, int Partitions, WaitTick Tick)? FindCutoff(string name)
    {
        if (Table.Find(name)?.Queue is not { Policy: { StartWithinMs: > 0 } policy } queue || FindRows(queue) is not { } rows)
        {
            return null;
        }

        WaitTick? tick = new WaitClock(rows, policy.StartWithinMs).Cutoff;
        return tick is null ? null : (queue, policy.Topic, Topics.FindTopic(policy.Topic)!.Value.PartitionCount, tick);
    }
}

/// <summary>A queue whose jobs wait under a deadline to start.</summary>
/// <param name="Name">The queue.</param>
/// <param name="Topic">Its topic.</param>
/// <param name="TickMs">The time to report in one tick.</param>
/// <param name="LagMs">See <see cref="JobQueue.LeaseLagUs"/>. It is 0 if a limit lets no job start.</param>
/// <param name="HasWorkers">Whether it has a member.</param>
internal sealed record WaitingQueue(string Name, string Topic, long TickMs, long LagMs, bool HasWorkers);

/// <summary>Jobs that have missed their deadline.</summary>
/// <param name="Jobs">Jobs that the queue has scanned.</param>
/// <param name="Unscanned">If there are none, the backlog that starts with messages that are older than the deadline.</param>
/// <param name="Capacity">The number of those that the queue can take.</param>
internal sealed record OverdueJobs(JobId[] Jobs, TopicBacklog? Unscanned = null, int Capacity = 0);

using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Jobs;

/// <summary>Describes a queue to users and to its leader. The table must not change meanwhile.</summary>
internal sealed class QueueReader(GroupTable table, ITopicPartitions topics, ConsumerGroup group, JobQueue queue)
{
    /// <summary>Bounds the rows that one description reads. If that many are due, all count as due.</summary>
    private const int DueRowsMax = 1_000;

    /// <summary>The number of unfinished jobs that are running or whose messages are retained, other than the delayed ones.</summary>
    public long CountUnfinished(TopicPartition partition, long firstOffset, long endOffset)
    {
        long next = Math.Max(group.FindOffset(partition)?.NextToScan ?? 0, firstOffset);
        long front = Math.Max(next, topics.FindFront(partition));
        long unscanned = topics.CountRetained(partition, next, front)
            + endOffset - front - topics.CountAborted(partition, front, endOffset);
        long parked = queue.FindRows(partition.Topic) is { } rows
            ? JobRows.Unfinished.Where(list => list != JobList.Delayed).Sum(list => rows.Count(list, partition.Partition))
            : 0;
        LinkedList<Job>? jobs = queue.FindInPartition(partition);
        int removed = jobs?.TakeWhile(job => job.Id.Offset < firstOffset).Count(job => job.State.Holder is null) ?? 0;
        return Math.Max(0, unscanned - queue.CountAhead(partition)) + (jobs?.Count ?? 0) - removed + parked;
    }

    public QueueCounts Count(long unfinished)
    {
        (int running, long retrying) = (queue.RunningCount, queue.RetryingCount);
        long waiting = Math.Max(0, unfinished - running - retrying) + queue.CountRows(JobList.Delayed);
        return new QueueCounts(
            waiting, running, retrying, queue.DeadCount + queue.CountRows(JobList.Dead), table.FindJobCapacity(queue) == 0)
        {
            Postponed = queue.PostponedCount,
            OldestLeaseUs = queue.OldestLeaseUs,
            Totals = group.Totals,
            MaxRunning = queue.MaxRunning,
            IsFailing = group.IsFailing,
            Pace = group.IsPaused ? default : StartPace.Of(queue),
        };
    }

    /// <summary>The number of retrying and postponed jobs whose time has come.</summary>
    public long CountDue(Timestamp now) => group.Offsets.Keys.Select(partition => partition.Topic).Distinct().Sum(topic =>
    {
        long loaded = queue.FindAvailable(topic)?.Retrying.TakeWhile(job => job.State.Time <= now).Count() ?? 0;
        if (queue.FindRows(topic) is not { } rows)
        {
            return loaded;
        }

        int due = rows.List(JobList.ByDueTime, through: now.Us).Take(DueRowsMax).Count();
        long later = due < DueRowsMax ? rows.Count(JobList.ByDueTime) - due : 0;
        return loaded + Math.Max(0, rows.Count(JobList.Retrying) + rows.Count(JobList.Postponed) - later);
    });

    /// <summary>Predicts what a command would lease, without its results and its scan.</summary>
    public QueueOutlook Foresee(ExchangeJobs command, Timestamp now)
    {
        GroupMember found = group.FindMember(command.Member)!;
        var member = new QueueMember(table, queue, found, topics, now);
        var pace = StartPace.Of(queue);
        int free = pace.CountFree(now);
        var outlook = new QueueOutlook(found)
        {
            IsPaused = group.IsPaused,
            IsLimited = queue.MaxRunning > 0 || !pace.Absorbs((long)group.Members.Count * LeaseRequest.HeldJobsMax),
            HasDeadline = queue.Policy is { StartWithinMs: > 0 },
            HasUnreceived = free > 0 && member.FindUnreceived(command.After).Count > 0,
        };
        if (group.IsPaused || outlook.HasUnreceived)
        {
            return outlook;
        }

        List<AvailableJobs> available = member.FindAvailable();
        LeaseMode mode = member.FindMode(available, command.IsolatesSuspects);
        long? rowUs = table.FindLoadCapacity(queue) > 0 ? member.FindRows().Min(rows => rows.FindFirst(JobList.ByDueTime)?.Order) : null;
        Timestamp? due = available.Select(topic => topic.Retrying.Min?.State.TimeUs).Append(rowUs).Min() is { } us
            ? new Timestamp(us)
            : null;
        int suspects = command.IsolatesSuspects ? 0 : available.Sum(topic => topic.Suspects.Count + topic.Isolated.Count);
        return outlook with
        {
            AvailableCount = Math.Min(Math.Min(queue.FreeSlots, free), mode switch
            {
                LeaseMode.Suspect => available.Sum(topic => topic.Suspects.Count),
                LeaseMode.Isolated => available.Sum(topic => topic.Isolated.Count),
                LeaseMode.Jobs => available.Sum(topic => topic.Ready.Count) + suspects + (due <= now ? 1 : 0),
                _ => 0,
            }),
            NextDue = free == 0 ? pace.Next : due > now ? due : null,
            Capacity = table.FindJobCapacity(queue),
            Backlogs = [.. found.Topics.Select(FindBacklog).OfType<TopicBacklog>()],
        };
    }

    public TopicBacklog? FindBacklog(string name)
    {
        if (topics.FindTopic(name) is not { } topic)
        {
            return null;
        }

        var offsets = new long[topic.PartitionCount];
        bool hasMore = false;
        for (int i = 0; i < offsets.Length; i++)
        {
            var partition = new TopicPartition(topic.Topic, i);
            if (group.FindOffset(partition) is not { } committed)
            {
                // The entry that creates the partition is being applied.
                return null;
            }

            offsets[i] = committed.NextToScan;
            hasMore |= offsets[i] < topics.FindBounds(partition)?.EndOffset;
        }

        return hasMore ? new TopicBacklog(name, topic.Topic, offsets, queue.FindAvailable(topic.Topic)?.Ready.Count ?? 0) : null;
    }
}

/// <summary>The jobs of a queue by state, as shown to users.</summary>
internal sealed record QueueCounts(long Waiting, int Running, long Retrying, long Dead, bool IsFull)
{
    /// <summary>The postponed and delayed jobs, which are a part of <see cref="Waiting"/>.</summary>
    public long Postponed { get; init; }

    /// <inheritdoc cref="JobQueue.OldestLeaseUs"/>
    public long? OldestLeaseUs { get; init; }

    public OutcomeTotals Totals { get; init; }

    /// <inheritdoc cref="JobQueue.MaxRunning"/>
    public int MaxRunning { get; init; }

    /// <inheritdoc cref="ConsumerGroup.IsFailing"/>
    public bool IsFailing { get; init; }

    /// <summary>The rate limit, unless the queue is paused.</summary>
    public StartPace Pace { get; init; }
}

/// <summary>What the leader needs to decide whether a member's request is worth a log entry.</summary>
internal sealed record QueueOutlook(GroupMember Member)
{
    public bool IsPaused { get; init; }

    /// <summary>Whether the member must not prefetch, because a job counts against the limits when it is leased, not when it starts.</summary>
    public bool IsLimited { get; init; }

    public bool HasDeadline { get; init; }

    /// <summary>Whether the member holds a lease that it has not received, and the rate limit allows it to start.</summary>
    public bool HasUnreceived { get; init; }

    /// <summary>The number of jobs that the member could lease now. All retries that are due count as one.</summary>
    public int AvailableCount { get; init; }

    /// <summary>When the next backoff ends or the rate limit allows the next start, or null.</summary>
    public Timestamp? NextDue { get; init; }

    /// <summary>The number of further jobs that the queue can track.</summary>
    public int Capacity { get; init; }

    /// <summary>The member's topics that have messages past the scan offsets.</summary>
    public IReadOnlyList<TopicBacklog> Backlogs { get; init; } = [];
}

/// <summary>A topic that has messages which a queue has not scanned.</summary>
/// <param name="Name">The topic's name.</param>
/// <param name="Topic">Its number.</param>
/// <param name="ScanOffsets">The first offset of each partition that is not scanned.</param>
/// <param name="ReadyCount">The number of its scanned jobs that wait only for a worker.</param>
internal sealed record TopicBacklog(string Name, int Topic, IReadOnlyList<long> ScanOffsets, int ReadyCount);

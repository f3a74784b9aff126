using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues.State;

namespace Wiber.Node.Broker.Queues;

/// <summary>Looks up the jobs of a queue for users. The queue must not change meanwhile.</summary>
internal sealed class JobFinder(ConsumerGroup group, JobQueue queue)
{
    /// <summary>The numbers of the topics that the queue reads, in ascending order.</summary>
    public int[] ListTopics() => [.. group.Offsets.Keys.Select(partition => partition.Topic).Distinct().Order()];

    /// <summary>The state of the job at an offset. A job that was sent back continues as its copy.</summary>
    public FoundJob Find(JobId id)
    {
        JobState? state;
        while ((state = queue.Find(id)?.State ?? queue.Ended.Find(id)) is { Phase: JobPhase.SentBack, Details.Link: { } copy })
        {
            id = copy;
        }

        JobStatus status = state is { } known ? StatusOf(known.Phase)
            : id.Offset >= FindScanOffset(id.Partition) ? JobStatus.Waiting
            : id.Offset >= queue.Ended.FindHorizon(id.Partition) ? JobStatus.Done
            : JobStatus.Unknown;
        return new FoundJob(id, status, state);
    }

    public IEnumerable<GroupMember> Members => group.Members.Values;

    public GroupMember? FindMember(string name) => group.FindMember(name);

    public long FindScanOffset(TopicPartition partition) => group.FindOffset(partition)?.NextToScan ?? 0;

    /// <summary>Skips the record that covers a job, so that a million cancelled jobs are not read one by one.</summary>
    public long SkipEnded(JobId id) => queue.Ended.Find(id)?.Details.End ?? id.Offset;

    /// <summary>The next unfinished jobs of a partition before its scan offset.</summary>
    public JobId[] ListTracked(JobId from, int count)
    {
        var ids = new List<JobId>();
        LinkedList<Job>? jobs = queue.FindInPartition(from.Partition);
        LinkedListNode<Job>? node = jobs?.Last!.Value.Id.Offset >= from.Offset ? queue.Find(from)?.InPartition ?? jobs.First : null;
        for (; node is not null && ids.Count < count; node = node.Next)
        {
            if (node.Value.Id.Offset >= from.Offset)
            {
                ids.Add(node.Value.Id);
            }
        }

        return [.. ids];
    }

    /// <summary>The next jobs before an offset that have a dead letter or a copy.</summary>
    public JobId[] ListLinked(JobId from, long to, int count) =>
    [
        .. queue.Ended.FindStarts(from.Partition, from.Offset, to).Where(id => queue.Ended.Records[id].Details.Link is not null).Take(count),
    ];

    /// <summary>The jobs before an offset that have failed since a time, in order. It visits only tracked and recorded jobs.</summary>
    public JobId[] ListFailed(JobId from, long to, long sinceUs) =>
    [
        .. (queue.FindInPartition(from.Partition) ?? []).Select(job => job.Id).TakeWhile(id => id.Offset < to)
            .Concat(queue.Ended.FindStarts(from.Partition, from.Offset, to))
            .Where(id => id.Offset >= from.Offset && queue.FindRow(id)?.FailedUs >= sinceUs)
            .Order(JobId.Order),
    ];

    /// <summary>The next jobs of a topic in a state other than waiting and done. It does not visit the waiting jobs.</summary>
    public JobId[] ListInState(JobId from, int partitionCount, JobStatus status, int count)
    {
        if (status is JobStatus.Dead or JobStatus.Cancelled or JobStatus.Expired)
        {
            return [.. ListEnded(from, partitionCount, status).Take(count)];
        }

        IEnumerable<Job> jobs = status is JobStatus.Running or JobStatus.Cancelling
            ? queue.Held.Where(job => job.Id.Partition.Topic == from.Partition.Topic)
            : queue.FindAvailable(from.Partition.Topic)?.Retrying ?? [];
        return
        [
            .. jobs.Where(job => StatusOf(job.State.Phase) == status && JobId.Order.Compare(job.Id, from) >= 0)
                .Select(job => job.Id).Order(JobId.Order).Take(count),
        ];
    }

    private static JobStatus StatusOf(JobPhase phase) => phase switch
    {
        JobPhase.Waiting => JobStatus.Waiting,
        JobPhase.Retrying => JobStatus.Retrying,
        JobPhase.Postponed => JobStatus.Postponed,
        JobPhase.Leased or JobPhase.Alone or JobPhase.Started or JobPhase.Exhausted => JobStatus.Running,
        JobPhase.Cancelling => JobStatus.Cancelling,
        JobPhase.Dead => JobStatus.Dead,
        JobPhase.Cancelled or JobPhase.CancelledAhead => JobStatus.Cancelled,
        JobPhase.Expired => JobStatus.Expired,
        _ => JobStatus.Unknown,
    };

    private IEnumerable<JobId> ListEnded(JobId from, int partitionCount, JobStatus status)
    {
        for (; from.Partition.Partition < partitionCount; from = from.StartOfNextPartition())
        {
            foreach (JobId start in queue.Ended.FindStarts(from.Partition, (queue.Ended.FindStart(from) ?? from).Offset, long.MaxValue))
            {
                JobState state = queue.Ended.Records[start];
                long end = StatusOf(state.Phase) == status ? state.Details.End : 0;
                for (long offset = Math.Max(start.Offset, from.Offset); offset < end; offset++)
                {
                    yield return start with { Offset = offset };
                }
            }
        }
    }
}

/// <summary>A job as the queue knows it.</summary>
/// <param name="Id">Its current position.</param>
/// <param name="Status">Its state as shown to users.</param>
/// <param name="State">Null if it is neither tracked nor recorded.</param>
internal readonly record struct FoundJob(JobId Id, JobStatus Status, JobState? State);

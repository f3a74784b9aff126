using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

/// <summary>Looks up the jobs of a queue for users. The queue must not change meanwhile.</summary>
internal sealed class JobFinder(ConsumerGroup group, JobQueue queue)
{
    public IEnumerable<GroupMember> Members => group.Members.Values;

    /// <summary>The numbers of the topics that the queue reads, in ascending order.</summary>
    public int[] ListTopics() => [.. group.Offsets.Keys.Select(partition => partition.Topic).Distinct().Order()];

    /// <summary>The state of the job at an offset. A job that was sent back continues as its copy.</summary>
    public FoundJob Find(JobId id)
    {
        JobState? state;
        while ((state = queue.FindSpan(id)?.State) is { Phase: JobPhase.SentBack, Details.Link: { } copy })
        {
            id = copy;
        }

        JobStatus status = state is { } known ? StatusOf(known.Phase)
            : id.Offset >= FindScanOffset(id.Partition) ? JobStatus.Waiting
            : id.Offset >= queue.FindHorizon(id.Partition) ? JobStatus.Done
            : JobStatus.Unknown;
        return new FoundJob(id, status, state);
    }

    /// <inheritdoc cref="JobRows.ListHours"/>
    public HourCount[] ListHours(long from) => [.. queue.Rows.Values.SelectMany(rows => rows.ListHours(from))];

    public GroupMember? FindMember(string name) => group.FindMember(name);

    public long FindScanOffset(TopicPartition partition) => group.FindOffset(partition)?.NextToScan ?? 0;

    /// <summary>Skips the outcome that covers a job, so that a million expired jobs are not read one by one.</summary>
    public long SkipEnded(JobId id) =>
        queue.FindSpan(id) is { State: { IsRecord: true, Phase: not JobPhase.Done } } span ? span.End : id.Offset;

    /// <summary>The next unfinished jobs of a partition that the queue has read or given a row.</summary>
    public JobId[] ListUnfinished(JobId from, bool isWaitingOnly, int count) =>
        [.. queue.List(from, isWaitingOnly ? [JobList.Waiting] : JobRows.Unfinished).Take(count).Select(job => job.Id)];

    /// <summary>The next jobs before an offset that have a dead letter or a copy.</summary>
    public JobId[] ListLinked(JobId from, long to, int count) =>
    [
        .. queue.List(from, [JobList.Dead, JobList.Cancelled, JobList.Finished]).TakeWhile(job => job.Id.Offset < to)
            .Where(job => job.State.Details.Link is not null).Take(count).Select(job => job.Id),
    ];

    /// <summary>The next jobs before an offset that can have failed. It visits only those in memory and those with a row.</summary>
    public JobId[] ListKnown(JobId from, long to, int count) =>
        [.. queue.List(from, JobRows.All).Where(job => job.Id.Offset >= from.Offset)
            .TakeWhile(job => job.Id.Offset < to).Take(count).Select(job => job.Id)];

    /// <summary>
    /// The next jobs of a topic in a state other than waiting and done. It includes one job of each other outcome that it passes, so
    /// that its work is bounded.
    /// </summary>
    public JobId[] ListInState(JobId from, int partitionCount, JobStatus status, int count) =>
        [.. ListInState(from, partitionCount, status).Take(count)];

    /// <summary>
    /// The next jobs of a partition that can be dead, retrying or cancelled; with null, dead or retrying. It includes those that it passes.
    /// </summary>
    public JobSpan[] ListFailed(JobId from, JobStatus? status, int count) =>
    [
        .. queue.List(from, status switch
        {
            null => [JobList.Retrying, JobList.Dead],
            JobStatus.Dead => [JobList.Dead],
            JobStatus.Cancelled => [JobList.Cancelled],
            _ => [JobList.Retrying],
        }).Take(count),
    ];

    public static JobStatus StatusOf(JobPhase phase) => phase switch
    {
        JobPhase.Waiting or JobPhase.Blocked or JobPhase.Unscanned => JobStatus.Waiting,
        JobPhase.Retrying => JobStatus.Retrying,
        JobPhase.Postponed or JobPhase.Delayed or JobPhase.Held => JobStatus.Postponed,
        JobPhase.Leased or JobPhase.Alone or JobPhase.Started or JobPhase.Exhausted => JobStatus.Running,
        JobPhase.Cancelling => JobStatus.Cancelling,
        JobPhase.Done => JobStatus.Done,
        JobPhase.Dead => JobStatus.Dead,
        JobPhase.Cancelled or JobPhase.CancelledAhead or JobPhase.Skipped => JobStatus.Cancelled,
        JobPhase.Expired => JobStatus.Expired,
        _ => JobStatus.Unknown,
    };

    private IEnumerable<JobId> ListInState(JobId from, int partitionCount, JobStatus status)
    {
        JobList[] lists = status switch
        {
            JobStatus.Retrying => [JobList.Retrying],
            JobStatus.Postponed => [JobList.Postponed, JobList.Delayed],
            JobStatus.Dead => [JobList.Dead],
            JobStatus.Cancelled => [JobList.Cancelled, JobList.Outcomes],
            JobStatus.Expired => [JobList.Outcomes],
            _ => [],
        };
        for (; from.Partition.Partition < partitionCount; from = from.StartOfNextPartition())
        {
            foreach (JobSpan span in queue.List(from, lists).Where(span => span.State.IsRecord || StatusOf(span.State.Phase) == status))
            {
                long first = StatusOf(span.State.Phase) == status ? Math.Max(span.Id.Offset, from.Offset) : span.End - 1;
                for (long offset = first; offset < span.End; offset++)
                {
                    yield return span.Id with { Offset = offset };
                }
            }
        }
    }
}

/// <summary>A job as the queue knows it.</summary>
/// <param name="Id">Its current position.</param>
/// <param name="Status">Its state as shown to users.</param>
/// <param name="State">Null if it is neither in memory nor has a row.</param>
internal readonly record struct FoundJob(JobId Id, JobStatus Status, JobState? State);

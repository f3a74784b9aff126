using Wiber.Node.Broker.Jobs.Rows.Legacy;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Rows;

// Finds jobs wherever they are: in memory, in rows, or before cluster version 8 among the ended jobs.
internal sealed partial class JobQueue
{
    /// <summary>By topic number.</summary>
    public SortedDictionary<int, JobRows> Rows { get; } = [];

    /// <summary>The dead jobs that can be listed, retried and cancelled.</summary>
    public long KnownDeadCount => CountRows(JobList.Dead) + Ended.CountRecords(JobPhase.Dead);

    public long FailingCount => CountRows(JobList.ByFailure) + Failing.Count;

    /// <summary>
    /// Whether resuming from the committed offsets would run a job that has ended, or ignore what an unfinished one waits for.
    /// </summary>
    public bool HasJobs =>
        Count + Ended.CountRecords(JobPhase.CancelledAhead) + JobRows.Unfinished.Sum(CountRows) > 0
        || Rows.Values.Any(rows => rows.ListScopes(JobMark.Ahead).Any());

    /// <inheritdoc cref="EndedJobs.Records"/>
    public IReadOnlyDictionary<JobId, JobState> EndedRecords => Ended.Records;

    public bool HasRows => Rows.Count > 0;

    public DigestHash HashRows(DigestHash seed) => Rows.Values.Aggregate(seed, (hash, each) => hash.Add(each.Hash));

    public JobRows? FindRows(int topic) => Rows.GetValueOrDefault(topic);

    public long CountRows(JobList list) => Rows.Count == 0 ? 0 : Rows.Values.Sum(rows => rows.Count(list));

    /// <summary>The number of offsets past the scan offset that the queue knows already.</summary>
    public long CountAhead(TopicPartition partition) =>
        FindRows(partition.Topic)?[JobMark.Ahead, partition.Partition] ?? Ended.CountAhead(partition);

    /// <summary>The offset from which all outcomes are known, or null if none is.</summary>
    public long? FindHorizon(TopicPartition partition) =>
        FindRows(partition.Topic)?[JobMark.Horizon, partition.Partition] is > 0 and var mark ? mark - 1 : Ended.FindHorizon(partition);

    /// <summary>The job or the outcome that covers an offset. It is null for most jobs that are done or not scanned.</summary>
    public JobSpan? FindSpan(JobId id) =>
        Find(id) is { } job ? new JobSpan(id, job.State)
        : FindRows(id.Partition.Topic) is { } rows ? rows.Find(id)
        : Ended.FindStart(id) is { } start ? new JobSpan(start, Ended.Records[start])
        : null;

    /// <summary>Whether a key has a job in its line.</summary>
    public bool HasUnfinished(int topic, long key) =>
        _lastOfKey.ContainsKey((topic, key)) || FindRows(topic)?.FindFirst(JobList.ByKey, key) is not null;

    public long? FindFirstUnfinished(TopicPartition partition)
    {
        long? first = FindInPartition(partition)?.First!.Value.Id.Offset;
        return FindRows(partition.Topic)?.FindFirstOffset(partition.Partition, JobRows.Unfinished) is { } row && !(first < row)
            ? row
            : first;
    }

    /// <summary>The job that failed last among the dead ones, or among those that keep failing.</summary>
    public JobSpan? FindLastFailure(bool isDead) => Rows.Values
        .Select(rows => rows.FindFirst(isDead ? JobList.ByDeath : JobList.ByFailure)?.Id)
        .Prepend(isDead ? Ended.FindLatest(JobPhase.Dead) : Failing.Latest)
        .Select(id => id is null ? null : FindSpan(id.Value))
        .MaxBy(job => job?.State.FailedUs ?? (job is null ? -1 : 0));

    /// <summary>The jobs of a partition from an offset on whose messages must stay, in order.</summary>
    public IEnumerable<JobSpan> ListKept(JobId from) =>
        List(from, Policy is null || Rows.Count == 0 ? JobRows.Unfinished : JobRows.OfOneJob);

    public IEnumerable<OldLetters> ListOldLetters() =>
        from rows in Rows.Values
        from scope in rows.ListScopes(JobMark.OldLetters)
        select new OldLetters(
            rows.Topic,
            new JobId(JobRows.PartitionOf(scope), rows[JobMark.OldLetters, scope]),
            rows[JobMark.UnclearLetters, scope]);

    /// <summary>The retrying and postponed jobs of a topic.</summary>
    public IEnumerable<JobId> ListInBackoff(int topic) =>
        (FindAvailable(topic)?.Retrying.Select(job => job.Id) ?? [])
            .Concat(FindRows(topic)?.List(JobList.ByDueTime).Select(due => due.Id) ?? []);

    /// <summary>
    /// The rows of some lists from an offset of a partition on, in order. With a list of unfinished jobs, or without any, it
    /// includes all jobs in memory.
    /// </summary>
    public IEnumerable<JobSpan> List(JobId from, JobList[] lists)
    {
        IEnumerable<JobSpan> stored = lists.Length == 0 ? []
            : FindRows(from.Partition.Topic) is { } rows ? rows.List(from, lists)
            : lists[^1] < JobList.Dead ? []
            : Ended.FindStarts(from.Partition, (Ended.FindStart(from) ?? from).Offset, long.MaxValue)
                .Select(id => new JobSpan(id, Ended.Records[id]));
        LinkedListNode<Job>? node = lists is [>= JobList.Dead, ..] ? null : Seek(from);
        foreach (JobSpan row in stored)
        {
            for (; node?.Value.Id.Offset < row.Id.Offset; node = node.Next)
            {
                yield return new JobSpan(node.Value.Id, node.Value.State);
            }

            yield return row;
        }

        for (; node is not null; node = node.Next)
        {
            yield return new JobSpan(node.Value.Id, node.Value.State);
        }
    }

    /// <summary>
    /// The first job in memory at or after an offset. It searches from both ends, because a job is usually among the oldest, like
    /// a retry, or among the newest.
    /// </summary>
    private LinkedListNode<Job>? Seek(JobId from)
    {
        LinkedList<Job>? jobs = FindInPartition(from.Partition);
        for ((LinkedListNode<Job>? front, LinkedListNode<Job>? back) = (jobs?.First, jobs?.Last);
            back is not null;
            (front, back) = (front.Next, back.Previous))
        {
            if (back.Value.Id.Offset < from.Offset)
            {
                return back.Next;
            }

            if (front!.Value.Id.Offset >= from.Offset)
            {
                return front;
            }
        }

        return null;
    }
}

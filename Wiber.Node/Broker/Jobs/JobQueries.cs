using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// The only reader of jobs for the API and the background tasks. Any thread can use it, and each call sees whole entries.
/// </summary>
internal sealed partial class JobQueries(IGroupState groups)
{
    /// <summary>Whether any queue exists. For the applying thread.</summary>
    public bool HasQueues => Table.Queues.Count > 0;

    /// <summary>Whether the state store has rows of jobs or runs.</summary>
    public bool HasRows => Read(() => HasRuns || Table.Queues.Any(group => group.Queue!.HasRows));

    private GroupTable Table => groups.Table;

    private ITopicPartitions Topics => groups.Topics;

    /// <summary>Looks up the jobs of a queue. Returns false if there is no such queue.</summary>
    public bool TryFindJobs<T>(string group, Func<JobFinder, T> find, out T result)
    {
        lock (groups.Gate)
        {
            JobFinder? finder = Table.Find(group) is { Queue: { } queue } found ? new JobFinder(found, queue) : null;
            result = finder is null ? default! : find(finder);
            return finder is not null;
        }
    }

    /// <summary>Predicts what a command would lease. Returns null and the reason if the command would be rejected.</summary>
    public QueueOutlook? Foresee(ExchangeJobs command, Timestamp now, out GroupStatus problem)
    {
        lock (groups.Gate)
        {
            GroupStatus? ofMember = Table.FindMemberProblem(command.Group, command.Member, command.JoinedAt);
            problem = ofMember ?? GroupStatus.NotQueue;
            return ofMember is null && Table.Find(command.Group) is { Queue: { } queue } group
                ? new QueueReader(Table, Topics, group, queue).Foresee(command, now)
                : null;
        }
    }

    /// <summary>When the last job that can run will start, if those jobs wait for the rate limit; otherwise null.</summary>
    public Timestamp? FindRateLimitEnd(string name, QueueCounts? counts, Timestamp now)
    {
        if (counts?.Pace.IsReached(now) != true)
        {
            return null;
        }

        long held = counts.Waiting - counts.Postponed
            + Read(() => Table.Find(name) is { Queue: { } queue } group ? new QueueReader(Table, Topics, group, queue).CountDue(now) : 0);
        return held > 0 ? new Timestamp(counts.Pace.FindLastSlot(held, now)) : null;
    }

    /// <summary>Null unless the group is a queue with a policy.</summary>
    public StoredPolicy? FindPolicy(string group) => Read(() => Table.Find(group)?.Queue?.Policy);

    /// <summary>Whether a topic belongs to a declared queue.</summary>
    public bool HasDeclaredQueue(string topic) => Read(() =>
        Topics.FindTopic(topic) is { Topic: var number } && Table.ReadersOf(number).Any(group => group.Queue?.Policy?.Topic == topic));

    /// <summary>In no particular order.</summary>
    public (string Queue, string Topic)[] ListDeclared() =>
        Read(() => Table.Queues.Where(each => each.Queue!.Policy is not null).Select(each => (each.Name, each.Queue!.Policy!.Topic)).ToArray());

    /// <summary>In no particular order.</summary>
    public string[] ListQueues() => Read(() => Table.Queues.Select(each => each.Name).ToArray());

    /// <summary>The queues that read a topic, in no particular order.</summary>
    public string[] ListQueues(string topic) => Read(() => Topics.FindTopic(topic) is { Topic: var number }
        ? Table.ReadersOf(number).Where(each => each.Queue is not null).Select(each => each.Name).ToArray()
        : []);

    /// <summary>
    /// The topics of a queue, that of its policy first. Only a queue of an earlier release can have several. It is empty for other
    /// groups, and for a limit or a pause that has outlasted the queue's topic.
    /// </summary>
    public string[] ListTopics(string queue) => Read<string[]>(() =>
    {
        if (Table.Find(queue) is not { Queue: { } jobs } group)
        {
            return [];
        }

        IEnumerable<string> read = group.Offsets.Keys.Select(each => each.Topic).Distinct().Select(Topics.FindName).OfType<string>()
            .Union(group.Members.Values.SelectMany(each => each.Topics)).Order(StringComparer.Ordinal);
        return jobs.Policy is { Topic: var own } ? [own, .. read.Where(topic => topic != own)] : [.. read];
    });

    public int FindMaxRunning(string queue) => Read(() => Table.Find(queue)?.Queue?.MaxRunning ?? 0);

    /// <summary>
    /// The entry of a queue's <see cref="JobQueue.LastLeave"/>, and whether its worker may be periodic. After a restart of the node, that
    /// applies to every queue that has finished a job.
    /// </summary>
    public (ulong Index, bool MayBePeriodic) FindLastLeave(string queue) => Read(() => Table.Find(queue) is { Queue.LastLeave: var leave } group
        ? (leave.Index, leave.Index > 0 ? leave.Reason == LeaveReason.Left : group.Totals.Done > 0)
        : default);

    /// <summary>The queues that are <see cref="ConsumerGroup.IsFailing"/>, by name. It scans no jobs.</summary>
    public QueueFailures[] ListFailing() =>
    [
        .. Read(() => Table.Queues.Where(group => group.IsFailing).Select(group => DescribeFailures(group.Name, group.Queue!)).ToArray())
            .OrderBy(each => each.Queue, StringComparer.Ordinal),
    ];

    /// <summary>The queues with letters from before cluster version 8, by name, each with the number of dead jobs that it forgot.</summary>
    public (string Queue, long ForgottenCount, OldLetters[] Letters)[] ListOldLetters() => Read(() => Table.Queues
        .Select(each => (each.Name, each.Queue!.DeadCount, Letters: each.Queue.ListOldLetters().ToArray()))
        .Where(each => each.Letters.Length > 0).OrderBy(each => each.Name, StringComparer.Ordinal).ToArray());

    /// <summary>Whether a queue has cancelled the job of a message.</summary>
    public bool IsCancelled(JobId id) => Read(() => FindJobs(id).Any(job => job.Status is JobStatus.Cancelling or JobStatus.Cancelled));

    /// <summary>The state of a message's job in each queue.</summary>
    public (string Queue, JobStatus Status)[] ListStates(JobId id) => Read(() =>
        Array.ConvertAll(Table.ListQueuesOf(id.Partition), each => (each.Name, new JobFinder(each, each.Queue!).Find(id).Status)));

    /// <summary>
    /// Whether a queue has yet to end the job of a message. Other groups count only if the topic has no queue, because they may just
    /// watch it. A message without any group waits for the first one.
    /// </summary>
    private bool IsUnfinished(JobId id) => Read(() =>
    {
        bool Exists(JobId job) => Topics.CountRetained(job.Partition, job.Offset, job.Offset + 1) > 0;

        return FindJobs(id).ToArray() is [_, ..] jobs
            ? jobs.Any(job => job.Status < JobStatus.Done && (job.State is not null || Exists(job.Id)))
            : Exists(id) && Table.ReadersOf(id.Partition.Topic)
                .Select(group => group.FindOffset(id.Partition)?.Offset ?? 0).DefaultIfEmpty().Any(offset => offset <= id.Offset);
    });

    private IEnumerable<FoundJob> FindJobs(JobId id) =>
        Table.ListQueuesOf(id.Partition).Select(each => new JobFinder(each, each.Queue!).Find(id));

    private static QueueFailures DescribeFailures(string name, JobQueue queue)
    {
        static FailedJobs Describe(long count, JobSpan? latest) =>
            latest is { } job
                ? new FailedJobs((int)Math.Min(count, int.MaxValue), new FoundJob(job.Id, JobFinder.StatusOf(job.State.Phase), job.State))
                : default;

        return new QueueFailures(
            name,
            Describe(queue.KnownDeadCount, queue.FindLastFailure(isDead: true)),
            Describe(queue.FailingCount, queue.FindLastFailure(isDead: false)));
    }

    private T Read<T>(Func<T> read)
    {
        lock (groups.Gate)
        {
            return read();
        }
    }
}

/// <summary>The dead jobs of a queue, and its unfinished jobs that keep failing.</summary>
internal sealed record QueueFailures(string Queue, FailedJobs Dead, FailedJobs Failing);

/// <summary>A number of jobs, and the one that failed last.</summary>
internal readonly record struct FailedJobs(int Count, FoundJob Latest);

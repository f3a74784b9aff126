using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

/// <summary>Connects runs with the jobs of queues. The groups must not change meanwhile.</summary>
internal sealed class RunFinder(GroupTable groups)
{
    private RunTable Table => groups.Runs;

    /// <summary>How a job counts, if it was last known with an outcome. A queue can forget an outcome, or be deleted.</summary>
    public static RunOutcome OutcomeOf(JobStatus? status, RunOutcome known) => status switch
    {
        JobStatus.Done => RunOutcome.Done,
        JobStatus.Dead => RunOutcome.Dead,
        JobStatus.Cancelled or JobStatus.Expired => RunOutcome.Cancelled,
        null or JobStatus.Unknown => known == RunOutcome.Done ? known : RunOutcome.Cancelled,
        _ => RunOutcome.Unfinished,
    };

    /// <summary>The position of a member for <see cref="ListMembers"/>.</summary>
    public static long PositionOf(RunMember member) => JobRows.Pack(member.Job);

    /// <inheritdoc cref="RunTable.Find(string)"/>
    public IEnumerable<StoredRun> Find(string id) => Table.Find(id);

    /// <summary>The current state of a run, or null if it was removed.</summary>
    public StoredRun? Refresh(StoredRun run) => Table.Find(run.Root, run.Number);

    /// <inheritdoc cref="RunTable.ListRunsOf"/>
    public IEnumerable<StoredRun> ListRunsOf(RunMember member) => Table.ListRunsOf(member);

    /// <inheritdoc cref="RunTable.FindParent"/>
    public StoredRun? FindParent(RunMember member) => Table.FindParent(member);

    public IEnumerable<StoredRun> ListPrefixed(StoredRun principal) => Table.ListPrefixed(principal);

    /// <inheritdoc cref="RunTable.ListMembers(StoredRun, RunOutcome, long, long)"/>
    public IEnumerable<RunMember> ListMembers(StoredRun run, RunOutcome outcome, long owner = 0, long position = 0) =>
        Table.ListMembers(run, outcome, owner, position);

    /// <inheritdoc cref="RunTable.ListOpen"/>
    public IEnumerable<StoredRun> ListOpen(StoredSchedule schedule, ITopicPartitions topics) =>
        topics.FindTopic(schedule.Definition.Topic) is { } topic ? Table.ListOpen(schedule.Name, topic.Topic) : [];

    public RunMember? FindMember(string queue, JobId job) =>
        groups.Find(queue)?.Queue?.FindRows(job.Partition.Topic) is { } rows ? Table.FindMember(rows.Owner, job) : null;

    /// <summary>The queue of a member, or null if it was deleted.</summary>
    public ConsumerGroup? FindQueue(RunMember member) =>
        groups.Find(member.Queue) is { } group && group.Queue?.FindRows(member.Job.Partition.Topic)?.Owner == member.Owner
            ? group
            : null;

    public FoundJob? FindJob(RunMember member) =>
        FindQueue(member) is { } group ? new JobFinder(group, group.Queue!).Find(member.Job) : null;

    public StoredRun? FindScheduled(RecentRun recent) =>
        Table.Find(recent.Id).FirstOrDefault(run => run.Kind == RunKind.Scheduled && run.First == recent.Job);

    /// <summary>The queues in which a run has unfinished members. It reads one member of each.</summary>
    public IEnumerable<string> ListAwaitedQueues(StoredRun run)
    {
        for (long owner = 0; Table.ListMembers(run, RunOutcome.Unfinished, owner).FirstOrDefault() is { } member;
            owner = member.Owner + 1)
        {
            yield return member.Queue;
        }
    }
}

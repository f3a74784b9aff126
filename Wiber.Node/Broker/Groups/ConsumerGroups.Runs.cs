using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

// Runs: a job, the jobs that name it as their parent, and theirs.
internal sealed partial class ConsumerGroups
{
    /// <summary>Called on the applying thread when a job has become due because the run that it waited for has ended.</summary>
    public Action? OnRunAwaited { get; set; }

    /// <summary>Whether any run exists. Without the lock, a reader can miss only an entry that is being applied.</summary>
    public bool HasRuns => _table.Runs.Count > 0;

    /// <inheritdoc cref="Jobs.Runs.RunTable.Hash"/>
    public DigestHash? RunsHash => _table.Runs.Hash;

    public T ReadRuns<T>(Func<RunFinder, T> read) => Read(_ => read(new RunFinder(_table)));

    /// <inheritdoc cref="ChildPlan"/>
    public ChildPlan PlanChildren(RunLink link, JobId first, IReadOnlyList<Child> children, LogIndex at) =>
        Read(_ => new ChildPlan(_table, _topics, link, first, children, at));

    /// <inheritdoc cref="RunApplier.AddChildren"/>
    public void AddChildren(ChildPlan plan, RecentRun? scheduled, LogEntry entry, GroupChanges changes) =>
        ChangeRuns(entry, changes, runs => runs.AddChildren(plan, scheduled));

    /// <summary>
    /// Starts the run of a schedule's message. Any reader can create a queue, so it counts only if none is declared.
    /// </summary>
    public void AddScheduled(RecentRun run, LogEntry entry, GroupChanges changes)
    {
        ConsumerGroup[] all = SortQueues(run.Job);
        ConsumerGroup[] declared =
            Array.FindAll(all, each => each.Queue!.Policy?.Topic == _topics.FindName(run.Job.Partition.Topic));
        if (all.Length > 0)
        {
            ChangeRuns(entry, changes, runs => runs.AddScheduled(run, declared.Length > 0 ? declared : all));
        }
    }

    /// <inheritdoc cref="RunApplier.AddPrefixed"/>
    public void AddPrefixed(RecentRun run, JobId[] jobs, LogEntry entry, GroupChanges changes) =>
        ChangeRuns(entry, changes, runs => runs.AddPrefixed(run, SortQueues(jobs[0]), jobs));

    /// <summary>Makes the retries of a schedule's unfinished runs due, if those wait for nothing else.</summary>
    public void EndBackoffs(StoredSchedule schedule, LogEntry entry, GroupChanges changes) => ChangeRuns(entry, changes, runs =>
    {
        var finder = new RunFinder(_table);
        IEnumerable<(ConsumerGroup Queue, FoundJob Job)> members =
            from run in ListOpen(schedule)
            from member in finder.Table.ListMembers(run, RunOutcome.Unfinished)
            let queue = finder.FindQueue(member)
            where queue is not null
            select (queue, finder.FindJob(member)!.Value);
        IEnumerable<(ConsumerGroup Queue, FoundJob Job)> recent =
            from run in schedule.RecentRuns
            from queue in SortQueues(run.Job)
            select (queue, new JobFinder(queue, queue.Queue!).Find(run.Job));
        runs.EndBackoffs(members.Concat(recent).Where(each => each.Job.Status < JobStatus.Done).Distinct());
    });

    /// <inheritdoc cref="RunApplier.Maintain"/>
    public void MaintainRuns(long nowUs, Func<StoredRun, bool> isRecent, LogEntry entry, GroupChanges changes) =>
        ChangeRuns(entry, changes, runs => runs.Maintain(nowUs, isRecent));

    /// <summary>
    /// The ids of a schedule's unfinished runs: the oldest ones, and the recent ones that began without a queue. One that was
    /// published before cluster version 7 has an empty id.
    /// </summary>
    public string[] ListUnfinishedRuns(StoredSchedule schedule) => Read(_ => ListOpen(schedule).Take(2).Select(run => run.Id)
        .Union(schedule.RecentRuns.Where(run => IsUnfinished(run.Job)).Select(run => run.Id))
        .Concat(schedule is { RecentRuns: [], LastJob: { } job } && IsUnfinished(job) ? [""] : []).ToArray());

    /// <summary>The queues that have yet to end a job of a schedule's runs.</summary>
    public IEnumerable<string> ListAwaitedQueues(StoredSchedule schedule) => schedule.RecentRuns
        .SelectMany(run => ListStates(run.Job)).Where(each => each.Status < JobStatus.Done).Select(each => each.Queue)
        .Union(ReadRuns(runs => ListOpen(schedule).Take(RecentRun.CountMax).SelectMany(runs.ListAwaitedQueues).ToArray()));

    private IEnumerable<StoredRun> ListOpen(StoredSchedule schedule) =>
        _topics.FindTopic(schedule.Definition.Topic) is { } topic ? _table.Runs.ListOpen(schedule.Name, topic.Topic) : [];

    private ConsumerGroup[] SortQueues(JobId job) => [.. FindQueues(job).OrderBy(each => each.Name, StringComparer.Ordinal)];

    private void ChangeRuns(LogEntry entry, GroupChanges changes, Action<RunApplier> change) =>
        Change(entry.Index, changes, applier => change(new RunApplier(applier.Step)), entry.Header.TimestampUs);
}

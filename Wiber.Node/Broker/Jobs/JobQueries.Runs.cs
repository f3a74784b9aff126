using System.Text;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Runs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

// Runs: a job, the jobs that name it as their parent, and theirs.
internal sealed partial class JobQueries
{
    /// <summary>Called on the applying thread when a job has become due because the run that it waited for has ended.</summary>
    public Action? OnRunAwaited { get; set; }

    /// <summary>Whether any run exists. Without the lock, a reader can miss only an entry that is being applied.</summary>
    public bool HasRuns => Table.Runs.Count > 0;

    /// <inheritdoc cref="RunTable.Hash"/>
    public DigestHash? RunsHash => Table.Runs.Hash;

    public T ReadRuns<T>(Func<RunFinder, T> read) => Read(() => read(new RunFinder(Table)));

    /// <summary>The run that begins with a parent, or null before its first child.</summary>
    public StoredRun? FindRun(RunLink parent) => ReadRuns(runs =>
        Table.Find(parent.Queue) is { Queue: { Policy: { } policy } queue } group && Topics.FindTopic(policy.Topic) is { } topic
        && new JobFinder(group, queue).Find(new JobId(new(topic.Topic, parent.Partition), parent.Offset)) is var job
        && runs.FindMember(parent.Queue, job.Id) is { IsFirst: true } first
            ? runs.ListRunsOf(first).First()
            : null);

    /// <summary>Whether the first job of a run has started a child with an id, even if the topic has forgotten that id.</summary>
    public bool HasChild(StoredRun run, string topic, string id) => Read(() =>
        Topics.FindTopic(topic) is { } found && Table.Runs.Find(run.Root, run.Root) is not null
        && Table.Runs.FindChild(run, KeyHash.Of(found.Topic, Encoding.UTF8.GetBytes(id))) is not null);

    /// <inheritdoc cref="RunTable.HasUpkeep"/>
    public bool HasUpkeep(MaintainRuns command) => Read(() => Table.Runs.HasUpkeep(command.NowUs));

    /// <summary>
    /// The ids of a schedule's unfinished runs: the oldest ones, and the recent ones that began without a queue. One that was
    /// published before cluster version 7 has an empty id.
    /// </summary>
    public string[] ListUnfinishedRuns(StoredSchedule schedule) => Read(() => ListOpen(schedule).Take(2).Select(run => run.Id)
        .Union(schedule.RecentRuns.Where(run => IsUnfinished(run.Job)).Select(run => run.Id))
        .Concat(schedule is { RecentRuns: [], LastJob: { } job } && IsUnfinished(job) ? [""] : []).ToArray());

    /// <summary>The queues that have yet to end a job of a schedule's runs.</summary>
    public IEnumerable<string> ListAwaitedQueues(StoredSchedule schedule) => schedule.RecentRuns
        .SelectMany(run => ListStates(run.Job)).Where(each => each.Status < JobStatus.Done).Select(each => each.Queue)
        .Union(ReadRuns(runs => ListOpen(schedule).Take(RecentRun.CountMax).SelectMany(runs.ListAwaitedQueues).ToArray()));

    private IEnumerable<StoredRun> ListOpen(StoredSchedule schedule) => new RunFinder(Table).ListOpen(schedule, Topics);
}

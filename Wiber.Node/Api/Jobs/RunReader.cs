using System.Globalization;
using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;

namespace Wiber.Node.Api.Jobs;

/// <summary>Finds and describes the runs that a caller may see: those whose first job it may read.</summary>
internal sealed class RunReader(MessageBroker broker, ClockSynchronizer clocks, Caller caller)
{
    public static ProblemException Unknown(string detail) =>
        new(new Problem(StatusCodes.Status404NotFound, WiberErrorCodes.UnknownJob, detail));

    /// <summary>
    /// Finds a run by <c>QUEUE/ID</c> of its first job, by <c>SCHEDULE@TIME</c>, or by a schedule's name for its latest.
    /// </summary>
    public StoredRun? Find(string name)
    {
        name = RemoveLease(name, out _);
        if (name.Split('/', 2) is [var queue, var id] && FindJob(queue, id) is var (job, _))
        {
            return broker.Jobs.ReadRuns(
                runs => runs.FindMember(queue, job) is { IsFirst: true } first ? runs.ListRunsOf(first).First() : null);
        }

        return broker.Jobs.ReadRuns(runs => (broker.Schedules.Find(name)?.RecentRuns is [var latest, ..]
            ? [runs.FindScheduled(latest)]
            : runs.Find(name).Cast<StoredRun?>()).FirstOrDefault(run => run is not null && MayRead(run)));
    }

    /// <summary>
    /// Rejects a caller that may see the queue or schedule in a run's name, but may not read its jobs. The result does not depend on
    /// whether the run exists, and names only a topic that the caller may describe.
    /// </summary>
    /// <exception cref="ProblemException">The caller lacks a right.</exception>
    public void RequireRights(string name)
    {
        string? queue = RemoveLease(name, out _).Split('/', 2) is [[_, ..] first, _] ? first : null;
        string? topic = queue is null ? broker.Schedules.Find(name.Split('@')[0])?.Definition.Topic
            : caller.May(ClientAction.DescribeGroup, queue) ? broker.Jobs.FindPolicy(queue)?.Topic
            : queue;
        if (topic is not null && caller.May(ClientAction.DescribeTopic, topic))
        {
            caller.Require(ClientAction.ReadTopic, topic);
            if (queue is not null)
            {
                caller.Require(ClientAction.DescribeGroup, queue);
            }
        }
    }

    /// <summary>
    /// Resolves <c>QUEUE/ID</c>. A child can keep its parent's run from ending, so the caller needs the rights of a worker.
    /// </summary>
    /// <exception cref="ProblemException">There is no such job, or the caller may not use it.</exception>
    public JobParent FindParent(string name, bool waits)
    {
        name = RemoveLease(name, out ulong lease);
        if (name.Split('/', 2) is not [[_, ..] queue, [_, ..] id])
        {
            throw new ProblemException(GroupProblems.Invalid($"\"{name}\" does not name a job; specify QUEUE/ID"));
        }

        caller.Require(ClientAction.Consume, queue);
        string topic = broker.Jobs.FindPolicy(queue)?.Topic ?? throw Unknown(
            $"the parent must be a job of a queue: {QueueRules.NoPolicy(broker, caller, queue).Detail}");
        caller.Require(ClientAction.ReadTopic, topic);

        // A run outlasts the message of its first job.
        (JobId job, string ownId) = FindJob(queue, id)
            ?? ((Find(name) ?? Find(id)) is { } run && (run.Id == name || run.Id == id)
                && broker.FindTopicName(run.First.Partition.Topic) == topic
                ? (run.First, id)
                : throw Unknown($"queue \"{queue}\" has no job with the id \"{id}\", so nothing was started"));
        return new JobParent(
            broker, new RunLink($"{queue}/{ownId}", job.Partition.Partition, job.Offset, waits) { Lease = lease });
    }

    /// <summary>Turns <c>QUEUE:LEASE/ID</c>, which names an attempt, into the name of its job.</summary>
    public string RemoveLease(string name, out ulong lease)
    {
        lease = 0;
        return name.Split('/', 2) is [var first, var id] && first.LastIndexOf(':') is > 0 and var colon
            && broker.Jobs.FindPolicy(first) is null
            && ulong.TryParse(first.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out lease)
                ? ParentJob.NameOf(first[..colon], id)
                : name;
    }

    /// <summary>The run of a schedule's message, or null.</summary>
    public RunSummary? Describe(RecentRun recent) =>
        broker.Jobs.ReadRuns(runs => runs.FindScheduled(recent) is { } run ? Describe(runs, run) : null);

    public RunSummary? Describe(StoredRun run) =>
        broker.Jobs.ReadRuns(runs => runs.Refresh(run) is { } current ? Describe(runs, current) : null);

    /// <summary>Read it after the job's state: a job that has ended has started all its children.</summary>
    public (string? Parent, RunSummary? Run, int? FollowUpLevel) DescribeMember(string queue, JobId job) => !broker.Jobs.HasRuns
        ? default
        : broker.Jobs.ReadRuns(runs => runs.FindMember(queue, job) is { } member
            ? (runs.FindParent(member)?.Id,
                member.IsFirst ? Describe(runs, runs.ListRunsOf(member).First()) : null,
                member.IsFollowUp ? runs.ListRunsOf(member).Count() - (member.IsFirst ? 1 : 0) : null)
            : default((string?, RunSummary?, int?)));

    /// <summary>For each job, the run that it waited for as it was when the wait ended; null if none waited.</summary>
    public RunSummary?[]? DescribeAwaited(string queue, IEnumerable<JobId> jobs)
    {
        RunSummary? Describe(RunFinder runs, JobId job) =>
            runs.FindMember(queue, job) is { Awaited: { } counts } member && runs.FindParent(member) is { } run
                ? Summarize(run, [run with { Counts = counts, FormerlyDead = run.Died - counts.Dead }])
                : null;

        RunSummary?[] found =
            broker.Jobs.HasRuns ? broker.Jobs.ReadRuns(runs => jobs.Select(job => Describe(runs, job)).ToArray()) : [];
        return Array.Exists(found, run => run is not null) ? found : null;
    }

    /// <summary>Whether a job belongs to a run at any depth.</summary>
    public bool Contains(string run, string queue, JobId job) => broker.Jobs.ReadRuns(
        runs => runs.FindMember(queue, job) is { } member && runs.ListRunsOf(member).Any(each => each.Id == run));

    /// <summary>
    /// A run, and its jobs with an id prefix in the queues that the caller may read, so that no other team can add one.
    /// </summary>
    public StoredRun[] ListParts(RunFinder runs, StoredRun run) =>
        [run, .. runs.ListPrefixed(run).Where(part => MayRead(part.Queue, part.First))];

    /// <summary>After its topic is deleted, a job has the rights of the topic that its queue would create.</summary>
    public bool MayRead(string queue, JobId job) => caller.May(ClientAction.DescribeGroup, queue)
        && caller.May(ClientAction.ReadTopic, broker.FindTopicName(job.Partition.Topic) ?? queue);

    /// <summary>A schedule's run can begin in several queues, so only its topic counts.</summary>
    private bool MayRead(StoredRun run) => run.Kind == RunKind.Scheduled
        ? caller.May(ClientAction.ReadTopic, broker.FindTopicName(run.First.Partition.Topic) ?? run.Queue)
        : MayRead(run.Queue, run.First);

    private RunSummary Describe(RunFinder runs, StoredRun run) => Summarize(run, ListParts(runs, run));

    private RunSummary Summarize(StoredRun run, StoredRun[] parts) => new()
    {
        Id = run.Id,
        Unfinished = parts.Sum(part => part.Counts.Unfinished),
        Done = parts.Sum(part => part.Counts.Done),
        Dead = parts.Sum(part => part.Counts.Dead),
        Cancelled = parts.Sum(part => part.Counts.Cancelled),
        Died = parts.Sum(part => part.Died),
        StartedAt = clocks.FindDate(new Timestamp(run.StartedUs)).Date,
        EndedAt = Array.TrueForAll(parts, part => part.EndedUs > 0)
            ? clocks.FindDate(new Timestamp(parts.Max(part => part.EndedUs))).Date
            : null,
    };

    /// <summary>
    /// The current position of a queue's job, and its own id, which the copy of a dead letter has in a header.
    /// </summary>
    public (JobId Job, string Id)? FindJob(string queue, string id)
    {
        if (broker.Jobs.FindPolicy(queue)?.Topic is not { } topic || !caller.May(ClientAction.ReadTopic, topic)
            || !caller.May(ClientAction.DescribeGroup, queue))
        {
            return null;
        }

        var read = new TopicRead
        {
            Topic = topic,
            Filter = new ReadFilter { Id = Encoding.UTF8.GetBytes(id) },
            MessagesMax = 1,
            BytesMax = 1,
        };
        TopicReadResult result = broker.Read(read, TopicCursor.Start);
        if (result.Messages is not [var stored])
        {
            return null;
        }

        var position = new JobId(new TopicPartition(result.Next.TopicNumber!.Value, stored.Partition), stored.Offset);
        return broker.Jobs.TryFindJobs(queue, jobs => jobs.Find(position), out FoundJob job)
            ? (job.Id, SentBackMark.FindProducerId(stored.Open(), topic) is { Length: <= MessageId.BytesMax } own ? own : id)
            : null;
    }
}

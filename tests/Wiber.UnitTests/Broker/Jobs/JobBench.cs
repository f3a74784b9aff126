using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.UnitTests.Broker.Jobs.Model;

namespace Wiber.UnitTests.Broker.Jobs;

/// <summary>One declared queue with two attempts and no backoff, and one worker. Jobs are named by their payloads.</summary>
internal sealed class JobBench : IDisposable
{
    private const string Worker = "w";

    private readonly Dictionary<string, JobId> _jobs = [];
    private LogIndex _after;

    public JobBench(int version = ClusterVersion.Newest, int rowsPerEntry = 1_000)
    {
        Node = new ModelNode(usesSqlite: false, new JobBounds { RowsPerEntry = rowsPerEntry });
        Node.Apply(new RaiseVersion(version, LogIndex.Zero));
        Node.Apply(new CreateTopic(ModelWorld.Topic, TopicDefaults.Of(ModelWorld.Topic, partitions: 1)));
        Node.Apply(new DeclareQueue(ModelWorld.Queue, new StoredPolicy(ModelWorld.Topic, 2, new(0, 0), TimeLimitMs: 0, KeepsOutput: false)));
        Join();
    }

    public ModelNode Node { get; }

    public TopicMetadata Topic => Node.Broker.FindTopic(ModelWorld.Topic)!;

    public QueueCounts Counts => Node.Broker.Groups.DescribeGroup(ModelWorld.Queue)!.Jobs!;

    private ExchangeJobs Poll => new(ModelWorld.Queue, Worker, LogIndex.Zero, _after) { UsesPolicy = true };

    public void Join() => Node.Complete(new JoinGroup(ModelWorld.Queue, Worker, "", 10_000, [ModelWorld.Topic]) { IsQueue = true });

    public void Alter(Func<StoredPolicy, StoredPolicy> change) =>
        Node.Apply(new DeclareQueue(ModelWorld.Queue, change(Node.Broker.Jobs.FindPolicy(ModelWorld.Queue)!)));

    public void Wait(long ms) => Node.Log.TimestampUs += ms * 1_000;

    public void Start(string name, int? delayMs = null, string? parent = null, bool waits = false, string? key = null)
    {
        RunLink? link = parent is null ? null : new($"{ModelWorld.Queue}/{parent}", 0, _jobs[parent].Offset, waits);
        _jobs[name] = new JobId(new(Topic.Number, 0), Node.Start(0, [new TestMessage(name, Key: key)], delayMs, link)[0].Offset);
    }

    /// <summary>Leases every job that may run, by default after the leader's background work, and returns their names in order.</summary>
    public string LeaseAll(bool maintains = true)
    {
        var leased = new List<JobId>();
        for (int count = -1; count < Node.Log.Count;)
        {
            count = Node.Log.Count;
            if (maintains)
            {
                Maintain();
            }

            QueueOutlook outlook = Node.Broker.Jobs.Foresee(Poll, Node.Clocks.Timestamp, out _)!;
            JobScan? scan = outlook.Backlogs is [var backlog] ? Node.Broker.ScanJobs(ModelWorld.Queue, backlog, 100) : null;
            if (scan is not null || outlook.AvailableCount > 0)
            {
                leased.AddRange(Send(Poll with { Max = 100, Scan = scan }).Jobs.Select(job => job.Id));
            }
        }

        return string.Join(' ', _jobs.Where(job => leased.Contains(job.Value)).Select(job => job.Key));
    }

    /// <summary>Requests jobs through the leader's dispatcher, and returns their names in order.</summary>
    public string[] Lease(int max)
    {
        ExchangeJobs? command = new QueueDispatcher(Node.Broker).TryBegin(Poll with { Max = max }, Foresee(), isRepeated: true, random: 0);
        JobId[] leased = command is null ? [] : [.. Send(command).Jobs.Select(job => job.Id)];
        return [.. _jobs.Where(job => leased.Contains(job.Value)).Select(job => job.Key)];
    }

    /// <summary>Sends a request for jobs whose response is lost, and returns the number of jobs in it.</summary>
    public int LoseLease() => Node.Apply(Poll with { Max = 100 }).Group!.Queue!.Jobs.Count;

    public QueueOutlook Foresee() => Node.Broker.Jobs.Foresee(Poll with { Max = 1 }, new(Node.WallUs), out _)!;

    public void ExpireSession() => Node.Complete(new LeaveGroup(ModelWorld.Queue, Worker, LogIndex.Zero, LeaveReason.Expired));

    public void Scan(int count) => Send(Poll with
    {
        Scan = Node.Broker.ScanJobs(ModelWorld.Queue, Node.Broker.Jobs.Foresee(Poll, default, out _)!.Backlogs[0], count),
    });

    public void Maintain()
    {
        var queue = new MaintainQueue(ModelWorld.Queue) { CalendarUs = Node.WallUs, ExpiredUs = 1 };
        var runs = new MaintainRuns(0);
        while (Node.Broker.Jobs.HasUpkeep(runs) || Node.Broker.Jobs.HasUpkeep(queue))
        {
            Node.Apply(Node.Broker.Jobs.HasUpkeep(runs) ? runs : queue);
        }
    }

    public void Report(JobResultKind kind, params string[] names) =>
        Assert.Empty(Send(Poll with { Results = Array.ConvertAll(names, name => new JobResult(_jobs[name], 1, kind)) }).Rejected);

    public void Acknowledge(params string[] names) => Report(JobResultKind.Acknowledged, names);

    public void Fail(string name) => Send(Poll with { Failures = [new FailedAttempt(_jobs[name], 0) { Error = "failed" }] });

    public void Kill(string name, JobId? letter = null) => Assert.Empty(
        Send(Poll with { Results = [new JobResult(_jobs[name], 1, JobResultKind.DeadLettered) { Letter = letter }] }).Rejected);

    public void Retry(string name) => Node.Apply(new SteerJobs(ModelWorld.Queue) { Retried = [_jobs[name]] });

    public void Cancel(string name) => Node.Apply(new SteerJobs(ModelWorld.Queue) { Cancelled = [_jobs[name]] });

    public void Reset(long offset, bool skips = false)
    {
        Node.Complete(new LeaveGroup(ModelWorld.Queue, Worker, LogIndex.Zero, LeaveReason.Left));
        var reset = new ResetOffsets(ModelWorld.Queue, [new PartitionOffset(new(Topic.Number, 0), offset)]) { SkipsJobs = skips };
        while (Node.Apply(reset).Group!.Status == GroupStatus.Incomplete)
        {
            Node.AdvanceCheckpoint();
        }

        Join();
    }

    /// <summary>Continues from a backup of the current state. The restore removes the worker, which joins again.</summary>
    public void Restore()
    {
        Node.AdvanceCheckpoint();
        Node.AdvanceCheckpoint();
        Node.Restore();
        Node.Apply(new RaiseVersion(Node.Broker.ClusterVersion, Node.Log.LastIndex));
        Join();
    }

    public FoundJob Find(string name) =>
        Node.Broker.Jobs.TryFindJobs(ModelWorld.Queue, jobs => jobs.Find(_jobs[name]), out FoundJob job) ? job : default;

    /// <summary>The counts that a follow-up receives.</summary>
    public RunCounts? FindAwaited(string name) => Node.Broker.Jobs.ReadRuns(runs => runs.FindMember(ModelWorld.Queue, _jobs[name])?.Awaited);

    public StoredRun FindRun(string name) => Node.Broker.Jobs.ReadRuns(runs => runs.Find($"{ModelWorld.Queue}/{name}").Single());

    public void Dispose() => Node.Dispose();

    private QueueOutcome Send(ExchangeJobs command)
    {
        QueueOutcome outcome = Node.Apply(command).Group!.Queue!;
        _after = LogIndex.Max(_after, outcome.Lease);
        return outcome;
    }
}

using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;
using Wiber.Simulation.Storage;

namespace Wiber.UnitTests.Background.Delays;

/// <summary>
/// The real delivery job and state machine on a log in memory, with a clock that the test sets. Each scheduled message is
/// trimmed at once, so that deduplication by id cannot hide a second run.
/// </summary>
internal sealed class DeliveryBench
{
    public const string Topic = "jobs";

    private readonly IBrokerStore _store;
    private readonly SimulatedDisk _disk = new();
    private readonly List<(string Name, DateTimeOffset Time)> _runs = [];
    private DelayedDeliveryJob _job = null!;

    public DeliveryBench(IBrokerStore? store = null)
    {
        _store = store ?? new MemoryBrokerStore();
        Log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        Log.AppendTopic(Topic);
        ReplaceLeader();
    }

    public TestLog Log { get; } = new();

    public MessageBroker Broker { get; private set; } = null!;

    public DateTimeOffset Now { get; set; } = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public DelayedDelivery Delays { get; private set; } = null!;

    public StoredSchedule[] Blocked => Broker.Schedules.FindBlocked(Delays.Now, Delays.SchedulesAhead, new Dictionary<string, long>());

    public long ElapsedMs { get; set; }

    public bool IsOverQuota { get; set; }

    /// <summary>Sets the option of new schedules, and keeps their messages.</summary>
    public bool SkipsIfUnfinished { get; init; }

    public static long ToUs(DateTimeOffset time) => (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public static DateTimeOffset ToTime(long us) => DateTimeOffset.UnixEpoch.AddTicks(us * TimeSpan.TicksPerMicrosecond);

    public DateTimeOffset[] RunsOf(string name) => [.. _runs.Where(run => run.Name == name).Select(run => run.Time)];

    public ApplyStatus Put(string name, string cron, string zone = "UTC", MissedRuns missed = MissedRuns.Once)
    {
        var writer = new MessageBatchWriter();
        writer.Begin(Topic);
        Assert.True(writer.TryAdd(new MessageContent { Payload = "start" }, out _));
        return Apply(new PutSchedule(
            name,
            Broker.Schedules.Find(name)?.Version ?? LogIndex.Zero,
            ScheduleState.Active,
            new CronCalendar(cron, zone).FindNext(ToUs(Now)),
            new ScheduleDefinition(cron, zone, missed, Topic, writer.Body.ToArray(), "ana") { SkipsIfUnfinished = SkipsIfUnfinished }));
    }

    public ApplyStatus Apply(BrokerCommand command) => Broker.Apply(Log.AppendCommand(command)).Status;

    /// <summary>Returns what the leader would propose next.</summary>
    public Proposal[] Plan() => _job.Run(ElapsedMs).FirstOrDefault()?.Proposals ?? [];

    public ApplyOutcome Commit(Proposal proposal)
    {
        ApplyOutcome outcome = Broker.Apply(Log.Append(proposal));
        MessageBatchReader batch = outcome.StoredCount > 0 ? outcome.OpenBatch() : default;
        if (outcome.StoredCount > 0 && batch.MoveNext() && batch.Current.Headers.ToArray() is [var name, var header])
        {
            var time = DateTimeOffset.Parse(header.FindText()!, CultureInfo.InvariantCulture);
            Assert.True(time <= Now, $"the run of {time} was published at {Now}");
            _runs.Add((name.FindText()!, time));
            TopicMetadata topic = Broker.FindTopic(Topic)!;
            Apply(new TrimPartitions([new PartitionBeginning(topic.Number, 0, SkipsIfUnfinished ? 0 : topic.Partitions[0].EndOffset)]));
        }

        return outcome;
    }

    /// <summary>Runs the job until nothing is due.</summary>
    public void Run()
    {
        int rounds = 0;
        do
        {
            Assert.True(++rounds < 1_000, "the job does not come to rest");
            foreach (ProposalBatch batch in _job.Run(ElapsedMs))
            {
                batch.Submit(CommitAll, () => { });
            }
        }
        while (_job.IntervalMs == 0);
    }

    public void Checkpoint()
    {
        if (Broker.TryFreeze() is { } delta)
        {
            _store.Write(delta);
            Broker.Written();
        }
    }

    /// <summary>Starts a leader of the next term from the last checkpoint and the log.</summary>
    public void ReplaceLeader()
    {
        Log.Term = new Term(Log.Term.Value + 1);
        Log.AppendNoOp();
        Broker = TestBroker.Open(_store, Log);
        Broker.ApplyAll(Log);
        Delays = new DelayedDelivery(() => new CalendarReading(new(ToUs(Now)), IsAgreed: true), () => { }) { Late = new LateDelays(_disk) };
        _job = new DelayedDeliveryJob(
            Broker,
            () => new ReplicaStatus(Role.Leader, Log.Term, null, default, Log.LastIndex, default, 0, [], Membership.Unknown, default, false),
            Delays,
            new DiskBudget(),
            NullLogger.Instance,
            _ => IsOverQuota);
    }

    private bool CommitAll(IReadOnlyList<PendingProposal> group)
    {
        foreach (PendingProposal pending in group)
        {
            pending.End(new ProposalResult(ProposalStatus.Applied, Commit(pending.Proposal)));
        }

        return true;
    }
}

using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Broker;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>
/// A broker that checkpoints, restarts and is restored, beside a witness that does none of these. Both must have the same state after
/// the same entries.
/// </summary>
internal sealed class ModelNode : IClockSource, IDisposable
{
    private static readonly JsonSerializerOptions RequestJson =
        new(JsonSerializerDefaults.Web) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private readonly DirectoryInfo? _folder;
    private readonly MessageBroker _witness;
    private readonly EntryBudget _budget;
    private IBrokerStore _store;
    private BrokerDelta? _frozen;
    private int _generation;

    public ModelNode(bool usesSqlite, JobBounds bounds)
    {
        Bounds = bounds;
        _folder = usesSqlite ? Directory.CreateTempSubdirectory("wiber-jobs-") : null;
        _store = OpenStore();
        (Broker, _witness) = (OpenBroker(_store), OpenBroker(new MemoryBrokerStore()));
        _budget = new EntryBudget(Log, bounds);
        var clock = new SynchronizedClock(this, new DriftLimit(50));
        Clocks = new ClockSynchronizer(
            new NodeId("n1"), epoch: 1, clock, new HybridClock(clock.Read, () => default), new ClockOptions(),
            peers: null!, NullLogger.Instance);
    }

    public TestLog Log { get; } = new() { TimestampUs = 1_800_000_000_000_000 };

    public JobBounds Bounds { get; }

    public MessageBroker Broker { get; private set; }

    public ClockSynchronizer Clocks { get; }

    /// <summary>The timestamp of the last entry, unless time has passed since.</summary>
    public long WallUs => Log.TimestampUs - 1;

    public long MonotonicUs => WallUs;

    public ApplyOutcome Apply(BrokerCommand command) => Apply(Log.AppendCommand(command));

    /// <summary>Repeats a command until it is complete. The state between its entries must survive a restart.</summary>
    public GroupOutcome Complete(GroupCommand command)
    {
        GroupOutcome outcome;
        while ((outcome = Apply(command).Group!).Status == GroupStatus.Incomplete)
        {
            AdvanceCheckpoint();
            AdvanceCheckpoint();
            Restart();
        }

        return outcome;
    }

    public ApplyOutcome Publish(string topic, int partition, params TestMessage[] messages) =>
        Apply(Log.AppendBatch(topic, partition, producerId: 0, sequence: 0, messages));

    /// <summary>Starts jobs with the code of <c>POST /v1/queues/{queue}/jobs</c>.</summary>
    /// <param name="partition">Their partition.</param>
    /// <param name="jobs">The jobs.</param>
    /// <param name="delayMs">Their delay, or null.</param>
    /// <param name="parent">Their parent, or null.</param>
    /// <param name="sequence">Identifies the request, so that it can be repeated; or null.</param>
    public ApplyOutcome Start(int partition, TestMessage[] jobs, int? delayMs = null, RunLink? parent = null, ulong? sequence = null)
    {
        TopicConfig config = Broker.FindConfig(ModelWorld.Topic)!;
        var batch = new RoutedBatch(
            ModelWorld.Topic, new PartitionRoute(config.Partitions, partition, 0), sequence is { } number ? (1, number) : null,
            config.MessageBytesMax)
        {
            Calendar = () => new CalendarTime(WallUs),
            DelaysInPlace = true,
            Parent = parent is null ? null : new JobParent(Broker, parent),
        };
        var request = jobs.Select(job => new
        {
            job.Payload,
            job.Id,
            job.Key,
            delayMs,
            Headers = job.Headers.Length == 0 ? null : job.Headers.ToDictionary(each => each.Name, each => each.FindText()),
        });
        MessageJsonReader.ReadDocument(JsonSerializer.SerializeToUtf8Bytes(request, RequestJson), batch);
        return Apply(Log.Append(batch.Seal(Broker.FindTopic(ModelWorld.Topic)!)[0].Batch.Proposal));
    }

    /// <summary>Removes all messages of a topic, with the entries that the route proposes.</summary>
    public void Empty(TopicMetadata topic)
    {
        foreach (TrimPartitions part in Broker.Jobs.Split(new TrimPartitions(
            [.. topic.Partitions.Select(each => new PartitionBeginning(topic.Number, each.Partition, each.EndOffset))])))
        {
            Apply(part);
        }
    }

    /// <summary>Does the next half of a checkpoint, so that entries are also applied while one is being written.</summary>
    public void AdvanceCheckpoint()
    {
        if (_frozen is null)
        {
            _frozen = Broker.TryFreeze();
            return;
        }

        _store.Write(_frozen);
        Broker.Written();
        _frozen = null;
    }

    /// <summary>Restarts from the last checkpoint that was written, and applies the later entries again.</summary>
    public void Restart()
    {
        if (_folder is not null)
        {
            _store.Dispose();
            _store = OpenStore();
        }

        CatchUp(OpenBroker(_store));
    }

    /// <summary>Continues on a new store, from a snapshot of the last checkpoint. A backup has the same content.</summary>
    public void Restore()
    {
        if (_store.Load().Applied.Index == LogIndex.Zero)
        {
            return;
        }

        byte[] snapshot = _store.TakeSnapshot();
        _store.Dispose();
        _generation++;
        _store = OpenStore();
        MessageBroker restored = OpenBroker(_store);
        Assert.True(restored.Install(snapshot));
        CatchUp(restored);
    }

    public void AssertSameState() =>
        Assert.Equal(_witness.TryDigest(Log.LastIndex, turn: 0)!.Hash, Broker.TryDigest(Log.LastIndex, turn: 0)!.Hash);

    public void Dispose()
    {
        _store.Dispose();
        _folder?.Delete(recursive: true);
    }

    public ApplyOutcome Apply(LogEntry entry)
    {
        _budget.Check(entry);
        _witness.Apply(entry);
        ApplyOutcome outcome = Broker.Apply(entry);
        Assert.Equal(_witness.Applied, Broker.Applied);
        return outcome;
    }

    private void CatchUp(MessageBroker broker)
    {
        (Broker, _frozen) = (broker, null);
        broker.ApplyAll(Log);
        AssertSameState();
    }

    private MessageBroker OpenBroker(IBrokerStore store) => new(store, Log, Bounds);

    private IBrokerStore OpenStore() => _folder is null
        ? new MemoryBrokerStore()
        : SqliteBrokerStore.Open(
            Path.Combine(_folder.CreateSubdirectory($"{_generation}").FullName, "broker.db"),
            new("wiber", "n1"), Log.LastIndex, NullLogger.Instance);
}

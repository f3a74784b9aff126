using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.Commands;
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
    private readonly DirectoryInfo? _folder;
    private readonly MessageBroker _witness;
    private IBrokerStore _store;
    private BrokerDelta? _frozen;
    private int _generation;

    public ModelNode(bool usesSqlite, JobBounds bounds)
    {
        Bounds = bounds;
        _folder = usesSqlite ? Directory.CreateTempSubdirectory("wiber-jobs-") : null;
        _store = OpenStore();
        (Broker, _witness) = (OpenBroker(_store), OpenBroker(new MemoryBrokerStore()));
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

    public ApplyOutcome Apply(BrokerCommand command)
    {
        Assert.Null(command.FindMissingFeature(Broker.ClusterVersion));
        return Apply(Log.AppendCommand(command));
    }

    public ApplyOutcome Publish(string topic, int partition, params TestMessage[] messages) =>
        Apply(Log.AppendBatch(topic, partition, producerId: 0, sequence: 0, messages));

    public ApplyOutcome Publish(string topic, int partition, RunLink link, ulong sequence, TestMessage[] messages)
    {
        LogEntry plain = new TestLog().AppendBatch(
            topic, partition, producerId: 1, sequence, [.. messages.Select(each => each with { Headers = [.. link.Headers] })]);
        return Apply(Log.Append(Proposal.Of(EntryKind.Messages, link.AddTo(plain.Body.Span))));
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

    private ApplyOutcome Apply(LogEntry entry)
    {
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

using System.Text;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Api;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>A delayed message stays at its offset, and state and disk use follow the messages that still wait.</summary>
public sealed class WaitingPartitionTests
{
    private const string Waiting = PlannedDelivery.WaitingTopic;
    private const int BatchCount = 100;

    private readonly TestLog _log = new();
    private readonly Random _random = new(1);

    [Fact]
    public void Retention_of_the_waiting_topic_removes_nothing()
    {
        var broker = new MessageBroker(new MemoryBrokerStore(), _log);
        broker.Apply(_log.AppendTopic(Waiting, TopicConfig.Default with { RetentionMessages = 1, RetentionMs = 1 }));
        broker.Apply(AppendBatch());

        Assert.Null(broker.PlanRetention(_ => new Timestamp(long.MaxValue - 1)));
    }

    [Fact]
    public void State_does_not_grow_with_the_deliveries_after_a_waiting_message()
    {
        var store = new MemoryBrokerStore();
        var broker = new MessageBroker(store, _log);
        broker.Apply(_log.AppendTopic(Waiting));
        Deliver(entry => broker.Apply(entry), 0, 200);
        Save(broker, store);
        broker.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));

        Deliver(entry => broker.Apply(entry), 200, 12_400);
        BrokerState state = Save(broker, store);

        // The holes are from before the upgrade.
        Assert.Equal((199, 2), (state.Holes.Count, state.LiveBlocks.Count));
        Assert.InRange(state.OffsetIndex.Count + state.Skipped.Count, 1, 6);
        var restarted = new MessageBroker(store, _log);
        Assert.Equal([0, 6_000], EveryRead.Forward(restarted, Waiting).Select(message => message.Offset));
        Assert.Equal((2, 6_000), (restarted.FindTopic(Waiting)!.Partitions[0].MessageCount, restarted.FindWaiting(1)));
    }

    [Fact]
    public void The_archive_keeps_only_the_waiting_messages()
    {
        var node = new ArchivingNode();
        node.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Archive, LogIndex.Zero)));
        node.Apply(_log.AppendTopic(Waiting));
        Deliver(node.Apply, 0, 8_300);
        string[] waiting = Read(node.Broker);

        node.Settle();
        node.Restart(losesState: true);

        Assert.Equal(2, waiting.Length);
        Assert.Equal(waiting, Read(node.Broker));
        Assert.InRange(node.MessageBytes, 0, 4 * ArchivingNode.SegmentBytes);
    }

    private static string[] Read(MessageBroker broker) =>
        [.. EveryRead.Forward(broker, Waiting).Select(each => $"{each.Offset} {Encoding.UTF8.GetString(each.Open().Payload)}")];

    private static BrokerState Save(MessageBroker broker, MemoryBrokerStore store)
    {
        store.Write(broker.TryFreeze()!);
        broker.Written();
        return store.Load();
    }

    /// <summary>Stores a range of offsets, and removes all but offsets 0 and 6,000.</summary>
    private void Deliver(Action<LogEntry> apply, int from, int to)
    {
        for (int offset = from; offset < to; offset++)
        {
            if (offset % BatchCount == 0)
            {
                apply(AppendBatch());
            }

            if (offset is not (0 or 6_000))
            {
                apply(_log.AppendCommand(new DeleteMessage(0, 0, offset)));
            }
        }
    }

    private LogEntry AppendBatch() => _log.AppendMessages(
        Waiting, [.. Enumerable.Range(0, BatchCount).Select(_ => new TestMessage(_random.GetHexString(200)))]);
}

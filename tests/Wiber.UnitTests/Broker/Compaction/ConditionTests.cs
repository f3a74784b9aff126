using System.Text;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Compaction;

/// <summary>Conditional entries and reads of current values in the state machine, with restarts from its store.</summary>
public sealed class ConditionTests
{
    private const ApplyStatus Failed = ApplyStatus.ConditionFailed;
    private const ApplyStatus Stored = ApplyStatus.Stored;

    private static readonly TestMessage Value = new("value", Key: "k");
    private static readonly TestMessage Tombstone = new("", Key: "k") { IsTombstone = true };

    private readonly TestLog _log = new();
    private readonly MemoryBrokerStore _store = new();
    private MessageBroker _broker;

    public ConditionTests()
    {
        _broker = new MessageBroker(_store, _log);
        Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        Apply(new CreateTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default with { HasRetention = true } }));
    }

    [Fact]
    public void A_key_has_no_value_after_a_tombstone_a_delete_or_retention()
    {
        Assert.Equal([Failed, Stored, Failed, Stored, Failed], [Put(0), Put(-1), Put(-1), Put(0), Put(0)]);
        Assert.Equal([Stored, Failed, Stored], [Put(1, Tombstone), Put(1), Put(-1)]);
        Assert.Equal([Stored, Stored], [Put(3, Tombstone), Put(4)]);

        Apply(new DeleteMessage(0, 0, 5));
        Assert.Equal([Failed, Failed, Stored], [Put(5), Put(3), Put(-1)]);

        Apply(new TrimPartitions([new(0, 0, 7)]));
        Restart();
        Assert.Equal([Failed, Stored], [Put(6), Put(-1)]);

        Apply(new DeleteTopic("t"));
        _broker.CreateTopics(_log, "t");
        Assert.Equal(ApplyStatus.NotCompacted, Put(-1));
    }

    [Fact]
    public void A_retry_has_the_outcome_of_the_first_attempt_even_if_the_key_has_changed()
    {
        Assert.Equal([Stored, Failed], [Put(-1, sequence: 1), Put(-1, sequence: 2)]);
        Restart();
        Assert.Equal(ApplyStatus.DuplicateBatch, Put(-1, sequence: 1));

        Publish(Tombstone);
        Apply(new Reclaim());
        Restart();

        Assert.Equal([ApplyStatus.DuplicateBatch, Failed], [Put(-1, sequence: 1), Put(-1, sequence: 2)]);
        Assert.Equal([ApplyStatus.SequenceReused, ApplyStatus.SequenceReused], [Put(1, sequence: 1), Put(1, sequence: 2)]);
        Assert.Empty(ReadCurrent());
    }

    [Fact]
    public void A_conflict_leaves_its_id_unused_and_a_stored_id_is_a_duplicate()
    {
        TestMessage named = Value with { Id = "once" };

        Assert.Equal([Failed, Stored, Stored], [Put(5, named), Put(-1, named), Put(-1, named)]);
        Assert.Equal(1, _broker.FindTopic("t")!.Partitions[0].EndOffset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_open_transaction_blocks_only_its_own_keys(bool commits)
    {
        TestMessage other = Value with { Key = "other" };
        Publish(Value);
        ProducerEpoch producer = Apply(new InitTransactions("p", ProducerEpoch.None, 1_000)).Transaction!.Producer;
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true);
        _broker.Apply(_log.AppendNumbered("t", numbers, Value));

        Assert.Equal([Failed, Failed, Failed, Stored], [Put(-1), Put(0), Put(1), Put(-1, other)]);
        Restart();
        Assert.Equal([Failed, Stored], [Put(-1, other), Put(2, other)]);
        Assert.Equal([0], ReadCurrent());

        Apply(new EndTransaction("p", producer, commits, RaisesEpoch: true));
        Assert.Equal([Failed, Stored], [Put(commits ? 0 : 1), Put(commits ? 1 : 0)]);
    }

    [Fact]
    public void Conflicts_alone_do_not_grow_the_state_indefinitely()
    {
        Publish(Value);
        Assert.All(Enumerable.Range(0, 5_000), _ => Assert.Equal(Failed, Put(-1)));

        Apply(Assert.Single(_broker.PlanCompaction(_ => new Timestamp(0), LogIndex.Zero)));
        Assert.Empty(_broker.PlanCompaction(_ => new Timestamp(0), LogIndex.Zero));
        Restart();

        Assert.InRange(_store.Load().Skipped.Count, 0, 2 * BrokerLimits.EntriesPerIndexItem);
        Assert.Equal(Stored, Put(0));
        Assert.Equal(["value", "value"], _broker.Read("t", 0, 0, 10, 10_000).Payloads());
    }

    [Fact]
    public void Current_values_omit_superseded_messages_and_tombstones_before_compaction()
    {
        Publish(new("old", "first", "a"), Value, new("new", Key: "a"), Tombstone, new("", Key: "empty"));

        Assert.Equal([2, 4], ReadCurrent());
        Assert.Equal([2], ReadCurrent(key: "a"));
        Assert.Empty(ReadCurrent(key: "k"));
        Assert.Empty(ReadCurrent(id: "first"));
        Assert.Empty(ReadCurrent(key: "a", id: "first"));
        Assert.Empty(_broker.Read(Query(new ReadFilter { Current = true, Key = "a"u8.ToArray() }), TopicCursor.At(0, 3)).Messages);
    }

    [Fact]
    public void A_key_that_is_overwritten_during_a_read_is_not_missed()
    {
        Publish(Value with { Key = "first" }, Value);
        var filter = new ReadFilter { Current = true, IsVisible = (in MessageView _) => Publish(Value).IsStored };

        TopicReadResult page = _broker.Read(Query(filter), TopicCursor.Start);

        Assert.Equal([0, 1], page.Messages.Select(message => message.Offset));
        Assert.Equal(2, page.Next[0]);
    }

    [Fact]
    public void The_value_of_one_key_is_found_without_a_scan()
    {
        Assert.All(Enumerable.Range(0, 3_000), _ => Publish(Value));

        Assert.Equal([2_999], ReadCurrent(key: "k"));
        Assert.InRange(_log.EntriesRead, 1, 2 * BrokerLimits.EntriesPerIndexItem);
    }

    private static TopicRead Query(ReadFilter filter) => new() { Topic = "t", MessagesMax = 100, BytesMax = 10_000, Filter = filter };

    private long[] ReadCurrent(string? key = null, string? id = null)
    {
        TopicRead read = Query(new ReadFilter
        {
            Current = true,
            Key = key is null ? null : Encoding.UTF8.GetBytes(key),
            Id = id is null ? null : Encoding.UTF8.GetBytes(id),
        });
        long[] offsets = [.. _broker.Read(read, TopicCursor.Start).Messages.Select(message => message.Offset)];
        Assert.Equal(offsets, _broker.ReadLast(read, LogPlace.End).Messages.Select(message => message.Offset));
        return offsets;
    }

    private ApplyStatus Put(long expectedOffset, TestMessage? message = null, ulong sequence = 0)
    {
        LogEntry plain = new TestLog().AppendBatch("t", sequence == 0 ? 0UL : 7UL, sequence, message ?? Value);
        return _broker.Apply(_log.Append(Proposal.Of(EntryKind.Messages, BatchCondition.Add(plain.Body.Span, expectedOffset)))).Status;
    }

    private ApplyOutcome Publish(params TestMessage[] messages) => _broker.Apply(_log.AppendMessages("t", messages));

    private ApplyOutcome Apply(BrokerCommand command) => _broker.Apply(_log.AppendCommand(command));

    private void Restart()
    {
        _broker.Checkpoint(_store);
        _broker = new MessageBroker(_store, _log);
    }
}

using System.Text;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Transactions;

/// <summary>
/// Goal: every kind of read, and compaction and retention, respect undecided and aborted messages. Method: entries are applied to
/// a broker, which restarts from its store in between. The simulator compares random transactions with a model.
/// </summary>
public sealed class TransactionStateTests
{
    private readonly TestLog _log = new();
    private readonly MemoryBrokerStore _store = new();
    private MessageBroker _broker;
    private ProducerEpoch _producer;
    private int _sequence;

    public TransactionStateTests()
    {
        _broker = new MessageBroker(_store, _log);
        Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        _producer = Apply(new InitTransactions("p", ProducerEpoch.None, 1_000)).Transaction!.Producer;
    }

    [Fact]
    public void No_read_returns_an_undecided_or_aborted_message()
    {
        _broker.CreateTopics(_log, "t");
        Publish(new TestMessage("before", Key: "k"));
        Write(new TestMessage("aborted", Id: "id", Key: "k"));
        Publish(new TestMessage("after"));
        AssertReads("before");
        Assert.Equal(1, _broker.FindEnd("t", 0)[0]);

        End(isCommit: false);
        Write(new TestMessage("undecided", Key: "k"));

        AssertReads("before", "after");
        Apply(new ResetOffsets("g", [new PartitionOffset(default, 1)]));
        GroupPartitionDescription described = _broker.Groups.DescribeGroup("g")!.Partitions[0];
        Assert.Equal((4L, 2L, 1L), (described.EndOffset, described.Lag, described.Blocked));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_id_deduplicates_only_after_its_commit(bool isCompacted)
    {
        Apply(new CreateTopic("t", TopicConfig.Default with { Compaction = isCompacted ? CompactionConfig.Default : null }));
        Write(new TestMessage("aborted", Id: "a", Key: "1"), new TestMessage("aborted", Id: "b", Key: "2"));
        Assert.Equal(1, Publish(new TestMessage("acknowledged", Id: "a", Key: "1")).StoredCount);
        End(isCommit: false);
        Restart();
        Write(new TestMessage("resent", Id: "b", Key: "2"));
        End(isCommit: true);

        Assert.Equal(0, Publish(new TestMessage("duplicate", Id: "b", Key: "2")).StoredCount);
        Assert.Equal(["acknowledged", "resent"], Read());
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, false, true)]
    [InlineData(false, true, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, false)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(true, true, true)]
    public void No_message_is_a_duplicate_of_an_undecided_one(bool isCompacted, bool commitsFirst, bool commitsSecond)
    {
        Apply(new CreateTopic("t", TopicConfig.Default with { Compaction = isCompacted ? CompactionConfig.Default : null }));
        ProducerEpoch second = Apply(new InitTransactions("second", ProducerEpoch.None, 1_000)).Transaction!.Producer;
        Write(new TestMessage("first", Id: "a", Key: "1"), new TestMessage("first", Id: "b", Key: "2"));
        _broker.Apply(_log.AppendNumbered(
            "t",
            TransactionMark.Add(new RecordNumbers(second.ProducerId, second.Epoch, 0), mayOpen: true),
            new TestMessage("second", Id: "a", Key: "3"),
            new TestMessage("second", Id: "b", Key: "4")));
        Restart();

        // The first transaction ends while the id refers to the undecided copy.
        End(commitsFirst);
        Publish(new TestMessage("plain", Id: "b", Key: "5"));
        Apply(new EndTransaction("second", second, commitsSecond, RaisesEpoch: true));
        Restart();

        Assert.Equal(
            [.. Enumerable.Repeat("first", commitsFirst ? 2 : 0), .. Enumerable.Repeat("second", commitsSecond ? 2 : 0), "plain"],
            Read());
        Assert.Equal(0, Publish(new TestMessage("resent", Id: "b", Key: "6")).StoredCount);
        Assert.Equal(commitsSecond ? 0 : 1, Publish(new TestMessage("resent", Id: "a", Key: "7")).StoredCount);
    }

    [Fact]
    public void Ranges_count_against_the_limit_until_they_are_committed_or_removed()
    {
        void AssertRanges(int expected)
        {
            Assert.Equal(expected, _broker.Transactions.Ranges.Count);
            Restart();
            Assert.Equal(expected, _broker.Transactions.Ranges.Count);
        }

        _broker.CreateTopics(_log, "t");
        Write(new TestMessage("0"));
        Publish(new TestMessage("1"));
        Write(new TestMessage("2"));
        AssertRanges(2);
        End(isCommit: false);
        Write(new TestMessage("3, which extends the last range"));
        End(isCommit: false);
        AssertRanges(2);
        Write(new TestMessage("4"));
        AssertRanges(3);
        End(isCommit: true);
        AssertRanges(2);

        Apply(new TrimPartitions([new PartitionBeginning(0, 0, 1)]));
        AssertRanges(1);
        Write(new TestMessage("5"));
        Apply(new DeleteTopic("t"));
        End(isCommit: false);
        AssertRanges(0);
    }

    [Fact]
    public void Only_a_readable_message_supersedes_a_value()
    {
        Apply(new CreateTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default }));
        Publish(new TestMessage("a1", Key: "a"), new TestMessage("b1", Key: "b"));
        Write(new TestMessage("aborted", Key: "a"));
        Publish(new TestMessage("b2", Key: "b"));
        Assert.Single(new TransactionTimeouts().FindDue(_broker.Transactions, now: default, heldKeysMax: 1));
        Apply(new Reclaim());
        Assert.Equal(["a1", "b1"], Read());
        Assert.Equal(["b1"], ReadKey("b"));

        Restart();
        End(isCommit: false);
        Write(new TestMessage("b3", Key: "b"));
        Publish(new TestMessage("b4", Key: "b"));
        End(isCommit: true);
        Apply(new Reclaim());

        Assert.Equal(["a1", "b4"], Read());
        Assert.Equal(["a1"], ReadKey("a"));
    }

    [Fact]
    public void Retention_counts_and_removes_only_decided_messages()
    {
        Apply(new CreateTopic("t", TopicConfig.Default with { RetentionMessages = 1 }));
        Publish(new TestMessage("old"), new TestMessage("kept"));
        Write(new TestMessage("1"), new TestMessage("2"));
        Apply(_broker.PlanRetention(_ => new Timestamp(0))!);
        Assert.Equal(["kept"], Read());

        Apply(new TrimPartitions([new PartitionBeginning(0, 0, 4)]));
        End(isCommit: true);

        Assert.Equal(["1", "2"], Read());
    }

    [Fact]
    public void The_last_epoch_is_followed_by_a_new_producer_id()
    {
        _broker.CreateTopics(_log, "t");
        ProducerEpoch last = _producer;
        while (_producer.ProducerId == last.ProducerId)
        {
            last = _producer;
            End(isCommit: false);
        }

        Restart();
        Assert.Equal((short.MaxValue - 1, 0), ((int)last.Epoch, (int)_producer.Epoch));
        Assert.Equal(_producer, Apply(new EndTransaction("p", last, IsCommit: false, RaisesEpoch: true)).Transaction!.Producer);
        Write(new TestMessage("m"));
        End(isCommit: true);
        Assert.Equal(["m"], Read());
    }

    [Fact]
    public void Idle_ids_and_deleted_topics_leave_no_rows()
    {
        _broker.CreateTopics(_log, "t");
        Write(new TestMessage("aborted"));
        End(isCommit: false);
        Write(new TestMessage("aborted too"));
        End(isCommit: false);
        Write(new TestMessage("open"));
        Restart();
        Assert.Single(_store.Load().Transactions, row => row.Key.Kind == TransactionRowKind.Aborted);
        Apply(new DeleteTopic("t"));
        Restart();
        End(isCommit: true);

        _log.TimestampUs += TransactionLimits.IdleUs + 1_000;
        Apply(new InitTransactions("other", ProducerEpoch.None, 1_000));
        Assert.Equal(2, _broker.Transactions.Producers.Count);
        Apply(_broker.PlanProducerExpiry(ageMs => new Timestamp(_log.TimestampUs - (ageMs * 1_000)))!);
        Restart();

        Assert.Equal("other", Assert.Single(_broker.Transactions.DescribeAll()).Id);
        Assert.Single(_store.Load().Transactions);
    }

    private static string[] Payloads(TopicReadResult result) =>
        [.. result.Messages.Select(message => Encoding.UTF8.GetString(message.Open().Payload))];

    private void AssertReads(params string[] expected)
    {
        Restart();
        var all = new TopicRead { Topic = "t", MessagesMax = 100, BytesMax = 10_000 };
        Assert.Equal(expected, Read());
        Assert.Equal(expected, Payloads(_broker.Read(all, TopicCursor.Start)));
        Assert.Equal(expected, Payloads(_broker.ReadLast(all, LogPlace.End)));
        Assert.Equal(["before"], ReadKey("k"));
        Assert.Empty(_broker.Read(all with { Filter = new ReadFilter { Id = "id"u8.ToArray() } }, TopicCursor.Start).Messages);
        Assert.Null(_broker.FindMessage("t", 0, 1));
        Assert.Equal(expected.Length, _broker.FindTopic("t")!.Partitions[0].MessageCount);
        Assert.Equal(expected.Length, _broker.ScanJobs("queue", new TopicBacklog("t", 0, [0], 0), 100)!.Runs.Sum(run => run.Count));
        using BatchReadResult batches = _broker.ReadBatches("t", 0, 0, 10_000);
        Assert.Equal(expected.Length, batches.Batches.Count);
    }

    private ApplyOutcome Apply(BrokerCommand command) => _broker.Apply(_log.AppendCommand(command));

    private ApplyOutcome Publish(params TestMessage[] messages) => _broker.Apply(_log.AppendMessages("t", messages));

    private void Write(params TestMessage[] messages)
    {
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(_producer.ProducerId, _producer.Epoch, _sequence), mayOpen: true);
        Assert.Equal(messages.Length, _broker.Apply(_log.AppendNumbered("t", numbers, messages)).StoredCount);
        _sequence += messages.Length;
    }

    private void End(bool isCommit)
    {
        TransactionOutcome outcome = Apply(new EndTransaction("p", _producer, isCommit, RaisesEpoch: true)).Transaction!;
        Assert.Equal(TransactionStatus.Done, outcome.Status);
        (_producer, _sequence) = (outcome.Producer, 0);
    }

    private string[] Read() => _broker.Read("t", 0, 0, 100, 10_000).Payloads();

    private string[] ReadKey(string key) => Payloads(_broker.ReadLast(
        new TopicRead { Topic = "t", MessagesMax = 1, BytesMax = 1, Filter = new ReadFilter { Key = Encoding.UTF8.GetBytes(key) } },
        LogPlace.End));

    private void Restart()
    {
        _broker.Checkpoint(_store);
        _broker = new MessageBroker(_store, _log);
    }
}

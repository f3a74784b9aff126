using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Duplicates;

/// <summary>
/// Goal: what a producer sends that numbers its messages is stored once and in order, and nobody who did nothing wrong is
/// refused. Method: batches with chosen numbers; the answers are those of Kafka's brokers. Five messages are in a batch, unless
/// it says otherwise.
/// </summary>
public sealed class NumberedMessagesTests : IDisposable
{
    private const int Highest = int.MaxValue;
    private const long DayUs = 24L * 60 * 60 * 1_000_000;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-numbers-");
    private readonly TestLog _log = new();
    private MessageBroker _broker;

    public NumberedMessagesTests()
    {
        _broker = new MessageBroker(new MemoryBrokerStore(), _log);
        Raise();
        _broker.CreateTopics(_log, "t");
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void What_follows_is_stored_and_what_comes_again_is_where_it_was()
    {
        long id = NewId();
        for (int batch = 0; batch < 8; batch++)
        {
            AssertStored(batch * 5, Send(id, batch * 5));
        }

        // Out of the last five, in any order.
        foreach (int first in (int[])[15, 35, 20, 15])
        {
            ApplyOutcome again = Send(id, first);
            Assert.Equal(ApplyStatus.DuplicateBatch, again.Status);
            Assert.Equal((first, 0), (again.BaseOffset, again.StoredCount));
            Assert.Equal([first, first + 1, first + 2, first + 3, first + 4], again.Offsets());
            Assert.Equal([true, true, true, true, true], again.Duplicates());
        }

        AssertStored(40, Send(id, 40));
    }

    [Theory]
    [InlineData(0, 5, true)] // Before the last five.
    [InlineData(10, 5, true)]
    [InlineData(16, 3, true)] // A part of a batch: all of it is stored.
    [InlineData(35, 6, false)] // Its last message is new.
    [InlineData(41, 5, false)] // One is missing.
    [InlineData(1_000_000_000, 5, false)]
    [InlineData(Highest - 4, 5, false)]
    [InlineData(-5, 5, false)]
    public void What_does_not_follow_is_refused(int first, int count, bool isStored)
    {
        long id = NewId();
        for (int batch = 0; batch < 8; batch++)
        {
            Send(id, batch * 5);
        }

        ApplyOutcome refused = Send(id, first, count: count);

        Assert.Equal(isStored ? ApplyStatus.ForgottenDuplicate : ApplyStatus.OutOfOrder, refused.Status);
        Assert.Equal(0, refused.StoredCount);
        AssertStored(40, Send(id, 40));
    }

    [Fact]
    public void After_the_highest_number_comes_0()
    {
        // Of before this cluster, so it may begin anywhere.
        const long Id = 7;
        AssertStored(0, Send(Id, Highest - 6));
        AssertStored(5, Send(Id, Highest - 1));
        AssertStored(10, Send(Id, 3));

        Assert.Equal(5, Send(Id, Highest - 1).BaseOffset);
        Assert.Equal(ApplyStatus.ForgottenDuplicate, Send(Id, Highest - 3).Status);
        Assert.Equal(ApplyStatus.ForgottenDuplicate, Send(Id, Highest, count: 1).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(Id, Highest - 7).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(Id, 9).Status);

        AssertStored(15, Send(Id, 8));
        AssertStored(20, Send(8, Highest));
        AssertStored(25, Send(8, 4));
        AssertStored(30, Send(9, Highest - 4));
        AssertStored(35, Send(9, 0));
    }

    [Fact]
    public void An_epoch_begins_with_0_and_ends_the_one_before()
    {
        long id = NewId();
        Send(id, 0);
        Send(id, 5);

        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 10, epoch: 1).Status);
        AssertStored(10, Send(id, 10));
        AssertStored(15, Send(id, 0, epoch: 1));

        Assert.Equal(ApplyStatus.FencedProducer, Send(id, 0).Status);
        Assert.Equal(ApplyStatus.FencedProducer, Send(id, 15).Status);
        Assert.Equal(15, Send(id, 0, epoch: 1).BaseOffset);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 10, epoch: 1).Status);
        AssertStored(20, Send(id, 5, epoch: 1));
        AssertStored(25, Send(id, 0, epoch: short.MaxValue));
    }

    /// <summary>A leader that falls takes the first batch with it, and the next one gets the second before it.</summary>
    [Fact]
    public void A_new_producer_must_begin_with_0()
    {
        long id = NewId();
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 5).Status);

        AssertStored(0, Send(id, 0));
        AssertStored(5, Send(id, 5));
    }

    [Fact]
    public void What_is_too_large_is_refused_with_all_that_follows_until_its_numbers_come()
    {
        long id = NewId();
        _broker.Apply(_log.AppendCommand(new AlterTopic("t", TopicConfig.Default with { MessageBytesMax = 10 })));
        Send(id, 0);

        TestMessage large = new("01234567890");
        Assert.Equal(
            ApplyStatus.MessageTooLarge, _broker.Apply(_log.AppendNumbered("t", new RecordNumbers(id, 0, 5), large)).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 6).Status);
        AssertStored(5, Send(id, 5));

        _broker.Apply(_log.AppendCommand(new AlterTopic("t", TopicConfig.Default with { MessageBytesMax = 1 })));
        Assert.Equal(ApplyStatus.DuplicateBatch, Send(id, 5).Status);
    }

    [Fact]
    public void Producers_and_partitions_have_nothing_to_do_with_each_other()
    {
        long one = NewId();
        long two = NewId();
        _broker.CreateTopics(_log, "u");
        AssertStored(0, Send(one, 0));
        AssertStored(5, Send(two, 0));
        AssertStored(0, Send(one, 0, topic: "u"));
        AssertStored(10, Send(one, 5));

        // Wiber's own kind, under the same number.
        Assert.Equal(ApplyStatus.Stored, _broker.Apply(_log.AppendBatch("t", (ulong)one, 0, new TestMessage("m"))).Status);
        Assert.Equal(0, Send(one, 0).BaseOffset);
    }

    [Fact]
    public void A_topic_that_is_made_again_takes_producers_as_they_are()
    {
        long old = NewId();
        Send(old, 0);
        _broker.Apply(_log.AppendCommand(new DeleteTopic("t")));
        long young = NewId();
        _broker.CreateTopics(_log, "t");

        AssertStored(0, Send(old, 5));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(young, 5).Status);
        AssertStored(5, Send(young, 0));
        AssertStored(10, Send(old, 10));
    }

    [Fact]
    public void What_was_meant_for_the_topic_before_is_not_stored_in_the_next_one()
    {
        long id = NewId();
        int before = _broker.FindTopic("t")!.Number;
        _broker.Apply(_log.AppendCommand(new DeleteTopic("t")));
        _broker.CreateTopics(_log, "t");

        Assert.Equal(ApplyStatus.TopicReplaced, Send(new RecordNumbers(id, 0, 5) { TopicMark = RecordNumbers.MarkOf(before) }).Status);
        AssertStored(0, Send(id, 0));
    }

    /// <summary>Of three batches the answers to the first were lost, and that to the second was not; then the topic was made again.</summary>
    [Fact]
    public void What_was_answered_in_the_topic_before_leaves_no_gap()
    {
        long id = NewId();
        _broker.Apply(_log.AppendCommand(new DeleteTopic("t")));
        long young = NewId();
        _broker.CreateTopics(_log, "t");

        AssertStored(0, Send(id, 100));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 110).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(new RecordNumbers(id, 0, 110) { SettledFrom = 107 }).Status);
        AssertStored(5, Send(new RecordNumbers(id, 0, 110) { SettledFrom = 105 }));
        AssertStored(10, Send(new RecordNumbers(id, 0, 200) { SettledFrom = 201 }));

        Assert.Equal(0, Send(id, 100).BaseOffset);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 105).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(new RecordNumbers(id, 0, 50) { SettledFrom = 51 }).Status);

        // Of a producer that began in this topic nothing can be elsewhere.
        AssertStored(15, Send(young, 0));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(new RecordNumbers(young, 0, 10) { SettledFrom = 5 }).Status);
    }

    [Theory]
    [InlineData("t", DeletedTopics.CountMax - 1, true)]
    [InlineData("t", DeletedTopics.CountMax, false)]
    [InlineData("other", 0, false)]
    public void A_gap_is_accepted_only_in_a_recently_recreated_topic(string topic, int laterDeletions, bool isAccepted)
    {
        long id = NewId();
        _log.AppendCommand(new DeleteTopic("t"));
        for (int i = 0; i < laterDeletions; i++)
        {
            _log.AppendTopic("scratch", TopicConfig.Default);
            _log.AppendCommand(new DeleteTopic("scratch"));
        }

        using SqliteBrokerStore store = Open("n1");
        _broker = new MessageBroker(store, _log);
        _broker.ApplyAll(_log);
        _broker.Checkpoint(store);
        _broker = new MessageBroker(store, _log);
        _broker.CreateTopics(_log, topic);
        AssertStored(0, Send(id, 0, topic: topic));

        ApplyOutcome outcome = Send(new RecordNumbers(id, 0, 10) { SettledFrom = 5 }, topic: topic);

        Assert.Equal(isAccepted ? ApplyStatus.Stored : ApplyStatus.OutOfOrder, outcome.Status);
    }

    [Fact]
    public void Who_stored_nothing_for_a_day_is_forgotten_and_may_go_on()
    {
        long id = NewId();
        long other = NewId();
        Send(id, 0);
        _log.TimestampUs += DayUs - 100;
        Send(other, 0);
        Assert.Equal(0, Send(id, 0).BaseOffset);

        Assert.Null(PlanExpiry());
        _log.TimestampUs += 200;
        Send(other, 5);

        // The day may have been a gap, so only the leader's command removes the producer.
        Assert.Equal(0, Send(id, 0).BaseOffset);
        _broker.Apply(_log.AppendCommand(PlanExpiry()!));

        AssertStored(15, Send(id, 100));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 0).Status);
        AssertStored(20, Send(id, 105));
        Assert.Equal(5, Send(other, 0).BaseOffset);
    }

    [Fact]
    public void Of_too_many_the_one_that_was_silent_the_longest_is_forgotten_and_may_go_on()
    {
        long id = NewId();
        long active = NewId();
        Send(id, 0);
        Send(active, 0);
        for (int other = 1; other < BrokerLimits.ProducersPerPartition; other++)
        {
            Send(NewId(), 0, count: 1);
            if (other == 5000)
            {
                Assert.Equal(5, Send(active, 0).BaseOffset);
                Send(active, 5);
            }
        }

        AssertStored(_broker.FindTopic("t")!.Partitions[0].EndOffset, Send(id, 50));
        Assert.Equal(5, Send(active, 0).BaseOffset);
    }

    /// <summary>Producers that still run have stored more than the backup knows.</summary>
    [Fact]
    public void A_cluster_that_was_restored_takes_producers_as_they_are()
    {
        long known = NewId();
        long unknown = NewId();
        Send(known, 0);
        LogIndex end = _broker.AppliedIndex;
        _broker = new MessageBroker(new MemoryBrokerStore(), _log) { RestoredTo = end };
        _broker.ApplyAll(_log);
        Assert.Equal(ClusterVersion.First, _broker.ClusterVersion);

        Raise();

        Assert.Equal(ClusterVersion.Newest, _broker.ClusterVersion);
        Assert.Equal(0, Send(known, 0).BaseOffset);
        AssertStored(5, Send(known, 70, epoch: 1));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(known, 100, epoch: 1).Status);
        AssertStored(10, Send(known, 75, epoch: 1));
        AssertStored(15, Send(unknown, 30));
        Assert.Equal(ApplyStatus.OutOfOrder, Send(NewId(), 30).Status);
    }

    [Fact]
    public void Two_leaders_may_raise_the_version_and_producers_begin_in_between()
    {
        long id = NewId();
        Send(id, 0);

        Raise();

        Assert.Equal(ApplyStatus.OutOfOrder, Send(id, 10).Status);
        Assert.Equal(ApplyStatus.OutOfOrder, Send(NewId(), 5).Status);
    }

    [Fact]
    public void Nothing_is_forgotten_by_a_restart_or_a_snapshot()
    {
        long[] ids = [NewId(), NewId()];
        long late = NewId();
        using (SqliteBrokerStore store = Open("n1"))
        {
            _broker = new MessageBroker(store, _log);
            _broker.ApplyAll(_log);
            for (int batch = 0; batch < 7; batch++)
            {
                Array.ForEach(ids, id => Send(id, batch * 5));
                _broker.Checkpoint(store);
            }
        }

        using SqliteBrokerStore reopened = Open("n1");
        _broker = new MessageBroker(reopened, _log);
        AssertKnown(35);
        _broker.Checkpoint(reopened);
        byte[] snapshot = reopened.TakeSnapshot();
        using SqliteBrokerStore other = Open("n2");
        _broker = new MessageBroker(other, _log);
        Assert.True(_broker.Install(snapshot));
        AssertKnown(40);

        void AssertKnown(int next)
        {
            Assert.Equal((next * 2) - 50, Send(ids[0], next - 25).BaseOffset);
            Assert.Equal((next * 2) - 5, Send(ids[1], next - 5).BaseOffset);
            Assert.Equal(ApplyStatus.ForgottenDuplicate, Send(ids[1], 0).Status);
            Assert.Equal(ApplyStatus.OutOfOrder, Send(ids[1], next + 5).Status);
            Assert.Equal(ApplyStatus.OutOfOrder, Send(late, 5).Status);
            Array.ForEach(ids, id => Assert.Equal(ApplyStatus.Stored, Send(id, next).Status));
        }
    }

    private static void AssertStored(long offset, ApplyOutcome outcome) =>
        Assert.Equal((ApplyStatus.Stored, offset), (outcome.Status, outcome.BaseOffset));

    private void Raise() => _broker.Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, _broker.RestoredTo)));

    private ExpireProducers? PlanExpiry() => _broker.PlanProducerExpiry(ageMs => new(_log.TimestampUs - (ageMs * 1_000)));

    private long NewId()
    {
        LogEntry entry = _log.AppendCommand(new ReserveProducerIds());
        Assert.Equal(ApplyStatus.ProducerIdsReserved, _broker.Apply(entry).Status);
        return (long)ProducerIdBlock.Of(entry).First;
    }

    private ApplyOutcome Send(long id, int first, short epoch = 0, int count = 5, string topic = "t") =>
        Send(new RecordNumbers(id, epoch, first), count, topic);

    private ApplyOutcome Send(RecordNumbers numbers, int count = 5, string topic = "t") => _broker.Apply(
        _log.AppendNumbered(
            topic, numbers, [.. Enumerable.Range(0, count).Select(_ => new TestMessage("text"))]));

    private SqliteBrokerStore Open(string node)
    {
        string folder = _folder.CreateSubdirectory(node).FullName;
        return SqliteBrokerStore.Open(
            Path.Combine(folder, "broker.db"), new("wiber", node), _log.LastIndex, NullLogger.Instance);
    }
}

using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Broker.Compaction;

/// <summary>Compaction is enabled and disabled for a topic with messages.</summary>
public sealed class PolicyChangeTests : IDisposable
{
    private static readonly AlterTopic Enable = new("t", TopicConfig.Default with { Compaction = CompactionConfig.Default });
    private static readonly AlterTopic Disable = new("t", TopicConfig.Default);

    private readonly SqliteBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void Existing_messages_are_compacted_while_new_ones_keep_arriving()
    {
        _bench.Publish(new TestMessage("keyless"), new TestMessage("keyless"));
        Publish("abcab");
        _bench.Apply(new DeleteMessage(0, 0, 6));
        _bench.Apply(Enable);
        Assert.Equal(0, _bench.Log.EntriesRead);
        Assert.Equal(ApplyStatus.MissingKey, _bench.Publish(new TestMessage("keyless")).Status);

        for (int chunks = 0; chunks < 4; chunks++)
        {
            IndexKeys chunk = Plan(2)!;
            Publish("c");
            _bench.Apply(chunk);
            _bench.Apply(chunk);
            _bench.Restart();
        }

        Assert.Equal([0, 1, 3, 5, 10], Compact());
    }

    [Fact]
    public void Disabling_revives_nothing_and_enabling_again_resumes()
    {
        _bench.Apply(Enable);
        Publish("aab");
        Assert.Equal([1, 2], Compact());

        _bench.Apply(Disable);
        Publish("aacc");
        _bench.Apply(new DeleteMessage(0, 0, 5));
        Assert.Equal([1, 2, 3, 4, 6], Compact());

        _bench.Apply(Enable);
        IndexAll();
        Assert.Equal([2, 4, 6], Compact());
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(3, 3)]
    [InlineData(4, 1)]
    public void Retention_counts_the_messages_from_before_and_after_disabling(int count, long firstOffset)
    {
        _bench.Apply(Enable);
        Publish("abcc");
        Compact();
        _bench.Apply(new AlterTopic("t", TopicConfig.Default with { RetentionMessages = count }));
        Publish("aa");

        Assert.Equal(5 - count, _bench.Apply(_bench.Broker.PlanRetention(_ => new Timestamp(0))!).RemovedCount);
        Assert.Equal(firstOffset, Compact()[0]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_committed_transaction_supersedes_an_existing_message(bool commits)
    {
        Publish("ab");
        _bench.Apply(Enable);
        _bench.Apply(Plan(1)!);
        ProducerEpoch producer = _bench.Apply(new InitTransactions("p", ProducerEpoch.None, 1_000)).Transaction!.Producer;
        RecordNumbers numbers = TransactionMark.Add(new RecordNumbers(producer.ProducerId, producer.Epoch, 0), mayOpen: true);
        _bench.Broker.Apply(_bench.Log.AppendNumbered("t", numbers, new TestMessage("", Key: "a")));
        IndexAll();
        Assert.Equal([0, 1], Compact());

        _bench.Apply(new EndTransaction("p", producer, commits, RaisesEpoch: true));
        Assert.Equal(commits ? [1L, 2L] : [0L, 1L], Compact());
    }

    [Fact]
    public void A_dead_letter_that_was_sent_back_does_not_replace_a_newer_value()
    {
        Publish("a");
        _bench.Publish(new TestMessage("old", Key: "a") { Headers = [new(Wiber.Client.Api.DeadLetterHeaders.SentBackTo, "g")] });
        _bench.Apply(Enable);
        IndexAll();

        Assert.Equal([0], Compact());
    }

    [Fact]
    public void A_chunk_that_omits_a_message_has_no_effect()
    {
        Publish("ab");
        _bench.Apply(Enable);

        _bench.Apply(Plan(1)! with { To = 2 });

        Assert.Equal([0, 1], Compact());
    }

    [Fact]
    public void Too_many_held_keys_are_dropped_and_read_again()
    {
        Publish("ab");
        _bench.Apply(Enable);
        _bench.Apply(Plan(1)!);
        while (_bench.Partition.EndOffset <= UnindexedTail.HeldKeysMax + 2)
        {
            Publish(new string('a', 1_000));
        }

        Assert.Equal(0, _bench.Broker.ListUnindexed().Single().HeldKeyCount);
        IndexAll();
        Assert.Equal([1, _bench.Partition.EndOffset - 1], Compact());
    }

    [Fact]
    public void An_earlier_cluster_version_still_rejects_the_change()
    {
        using var old = new SqliteBench(ClusterVersion.Conditions);
        old.Publish(new TestMessage("", Key: "a"));

        Assert.Equal(ApplyStatus.CompactionFixed, old.Apply(Enable).Status);
    }

    private void Publish(string keys) => _bench.Publish([.. keys.Select(key => new TestMessage("value", Key: $"{key}"))]);

    private IndexKeys? Plan(int count) =>
        _bench.Broker.ListUnindexed().Select(each => _bench.Broker.PlanIndexing(each, count)).SingleOrDefault();

    private void IndexAll()
    {
        while (Plan(IndexKeys.MessagesMax) is { } chunk)
        {
            _bench.Apply(chunk);
        }

        Assert.Equal(0, _bench.Broker.CountUnindexed("t"));
    }

    /// <summary>Returns the offsets that remain.</summary>
    private long[] Compact()
    {
        _bench.Restart();
        _bench.Apply(new Reclaim());
        long[] offsets = [.. _bench.Broker.Read("t", 0, 0, 100, 10_000).Messages.Select(message => message.Offset)];
        Assert.Equal(offsets.Length, _bench.Partition.MessageCount);
        return offsets;
    }
}

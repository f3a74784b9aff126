using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.UnitTests.Broker.Compaction;

/// <summary>A key as a lock: it expires on time, and its condition covers every partition.</summary>
public sealed class LockTests : IDisposable
{
    private const string Topic = "locks";

    private static readonly TestMessage Value = new("holder", Key: "k");
    private static readonly TestMessage Tombstone = new("", Key: "k") { IsTombstone = true };
    private static readonly TopicConfig Config = TopicConfig.Default with
    {
        Partitions = 3,
        RetentionMs = 3_000,
        Compaction = CompactionConfig.Default with { HasRetention = true },
    };

    private readonly SqliteBench _bench = new();

    public LockTests() => _bench.Apply(new CreateTopic(Topic, Config));

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void A_value_expires_at_its_age_while_other_keys_are_written()
    {
        long takenUs = Write(0, Value);
        Write(0, Value with { Key = "other" });

        Assert.Null(_bench.Broker.PlanRetention(_ => new Timestamp(takenUs - 500_000)));
        long reads = _bench.Log.EntriesRead;
        Assert.Null(_bench.Broker.PlanRetention(_ => new Timestamp(takenUs - 1)));
        Assert.Equal(reads, _bench.Log.EntriesRead);

        Assert.NotNull(_bench.Broker.PlanRetention(_ => new Timestamp(takenUs)));
        Assert.Null(_bench.Broker.PlanRetention(_ => new Timestamp(takenUs - 500_000)));
        Assert.Equal(1, _bench.Apply(_bench.Broker.PlanRetention(_ => new Timestamp(takenUs))!).RemovedCount);
        Assert.True(Put(0, -1));
    }

    [Fact]
    public void Expiry_keeps_the_ids_of_younger_messages_that_compaction_removed()
    {
        long expiredUs = Write(0, Value with { Key = "old" });
        Write(0, Value with { Id = "superseded" });
        Write(0, Value);
        _bench.Apply(new Reclaim());

        Assert.Equal(1, Assert.Single(_bench.Broker.PlanRetention(_ => new Timestamp(expiredUs))!.Beginnings).FirstOffset);
    }

    [Fact]
    public void The_newest_message_of_all_partitions_decides()
    {
        Write(1, Value);
        Assert.Equal([false, false, true], [Put(0, -1), Put(0, 0), Put(1, 0)]);

        Write(2, Value);
        _bench.Restart();
        Assert.Equal([false, true], [Put(1, 1), Put(2, 0)]);

        Write(0, Tombstone);
        Assert.Equal([false, true, false], [Put(2, 1), Put(1, -1), Put(0, -1)]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Of_two_conditions_in_flight_for_different_partitions_one_succeeds(bool wasDeleted)
    {
        Write(2, wasDeleted ? Tombstone : Value with { Key = "other" });
        byte[][] inFlight = [_bench.Broker.AddCondition(Encode(0), -1), _bench.Broker.AddCondition(Encode(1), -1)];

        Assert.Equal([true, false], inFlight.Select(Commit).ToArray());
    }

    [Fact]
    public void An_entry_of_an_older_cluster_keeps_its_outcome()
    {
        Write(1, Value);

        Assert.True(Commit(BatchCondition.Add(Encode(0), -1)));
    }

    private static byte[] Encode(int partition) => new TestLog().AppendBatch(Topic, partition, 0, 0, Value).Body.ToArray();

    private bool Put(int partition, long expectedOffset) => Commit(_bench.Broker.AddCondition(Encode(partition), expectedOffset));

    private bool Commit(byte[] body) => _bench.Broker.Apply(_bench.Log.Append(Proposal.Of(EntryKind.Messages, body))).IsStored;

    private long Write(int partition, TestMessage message)
    {
        _bench.Log.TimestampUs += 1_000_000;
        return _bench.Broker.Apply(_bench.Log.AppendBatch(Topic, partition, 0, 0, message)).Entry.Header.TimestampUs;
    }
}

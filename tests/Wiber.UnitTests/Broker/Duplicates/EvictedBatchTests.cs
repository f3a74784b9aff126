using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Duplicates;

/// <summary>Batches that only the state store has are deduplicated like those in memory.</summary>
public sealed class EvictedBatchTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-evicted-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Only_batches_far_before_the_newest_leave_memory()
    {
        var window = new ProducerWindow();
        foreach (ulong sequence in (ulong[])[1, 2, 5_000, 5_001])
        {
            window.Add(new ProducedBatch(sequence, new LogIndex(sequence), 0, 1, 1, 0));
        }

        window.Evict();
        Assert.Equal((2, 4), (window.EvictedCount, window.Count));
    }

    [Fact]
    public void A_new_producer_evicts_the_batches_of_idle_ones()
    {
        var table = new ProducerTable();
        ProducerWindow Use(ulong producer, ulong index)
        {
            ProducerWindow window = table.Use(null!, producer, new LogIndex(index), out _).Window;
            window.Add(new ProducedBatch((ulong)window.Count + 1, new LogIndex(index), 0, 1, 1, 0));
            return window;
        }

        (ProducerWindow active, ProducerWindow idle) = (Use(1, 1), Use(2, 2));
        Use(2, 3);
        Use(1, 5_000);
        Use(3, 5_001);
        Assert.Equal((0, 1), (active.EvictedCount, idle.EvictedCount));

        Use(2, 5_002);
        Use(4, 10_000);
        Assert.Equal((1, 2), (active.EvictedCount, idle.EvictedCount));
    }

    [Theory]
    [InlineData(0UL, false)]
    [InlineData(0UL, true)]
    [InlineData(1_200UL, false)]
    [InlineData(1_200UL, true)]
    [InlineData(1_500UL, true)]
    public void An_idle_producer_keeps_its_whole_window(ulong checkpointAfter, bool restarts)
    {
        using IBrokerStore store = SqliteBrokerStore.Open(
            Path.Combine(_folder.FullName, "broker.db"), new BrokerStoreIdentity("test", "n1"), LogIndex.Zero, NullLogger.Instance);
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(store, log);
        ApplyStatus Publish(ulong producer, ulong sequence) =>
            broker.Apply(log.AppendBatch("t", producer, sequence, new TestMessage("m"))).Status;
        broker.Apply(log.AppendTopic("t"));
        for (ulong sequence = 1; sequence <= 1_500 + ProducerTable.IdleEntries; sequence++)
        {
            Publish(sequence <= 1_500 ? 1UL : 2UL, sequence);
            if (sequence == checkpointAfter)
            {
                broker.Checkpoint(store);
            }
        }

        Publish(3, 1);
        if (restarts)
        {
            broker.Checkpoint(store);
            broker = TestBroker.Open(store, log);
        }

        Publish(1, 1_501);

        Assert.Equal(ApplyStatus.SequenceTooOld, Publish(1, 477));
        Assert.All(Enumerable.Range(478, 1_024), sequence => Assert.Equal(ApplyStatus.DuplicateBatch, Publish(1, (ulong)sequence)));
    }

    [Fact]
    public void A_forgotten_producer_that_returns_does_not_load_its_former_batches()
    {
        var log = new TestLog();
        using var store = new MemoryBrokerStore();
        MessageBroker broker = TestBroker.Open(store, log);
        ApplyOutcome Publish(ulong producer, ulong sequence) => broker.Apply(log.AppendBatch("t", producer, sequence, new TestMessage("m")));
        broker.Apply(log.AppendTopic("t"));
        Publish(1, 2);
        broker.Checkpoint(store);
        for (ulong other = 0; other < BrokerLimits.ProducersPerPartition; other++)
        {
            Publish(2 + other, 1);
        }

        Publish(1, 1);
        Publish(1, 3);
        Publish(1, 5_000);
        broker.TryFreeze();
        Array.ForEach<ulong>([7_000, 9_000, 11_000, 13_000], sequence => Publish(1, sequence));

        Assert.Equal(ApplyStatus.DuplicateBatch, Publish(1, 7_000).Status);
        Assert.Equal(ApplyStatus.DuplicateBatch, Publish(1, 1).Status);
        Assert.NotEqual(ApplyStatus.DuplicateBatch, Publish(1, 2).Status);
    }

    [Fact]
    public void Admission_recognizes_the_retry_of_an_evicted_batch()
    {
        var log = new TestLog();
        using var store = new MemoryBrokerStore();
        MessageBroker broker = TestBroker.Open(store, log);
        broker.Apply(log.AppendTopic("t"));
        LogEntry first = log.AppendBatch("t", 7, 1, new TestMessage("m"));
        broker.Apply(first);
        broker.Apply(log.AppendBatch("t", 7, 5_000, new TestMessage("m")));
        broker.Checkpoint(store);

        Assert.True(MessageBatchReader.TryOpen(first.Body.Span, out MessageBatchReader retry, out _));
        Assert.True(broker.IsRetry(retry));
    }

    [Theory]
    [InlineData(true, 100L)]
    [InlineData(false, 100L)]
    [InlineData(true, 1_000L)]
    public void Checkpoints_and_restarts_change_no_outcome(bool isSqlite, long stride)
    {
        using IBrokerStore store = !isSqlite ? new MemoryBrokerStore() : SqliteBrokerStore.Open(
            Path.Combine(_folder.FullName, "broker.db"), new BrokerStoreIdentity("test", "n1"), LogIndex.Zero, NullLogger.Instance);
        var log = new TestLog();
        var random = new Random(1);
        MessageBroker inMemory = TestBroker.Open(new MemoryBrokerStore(), log);
        MessageBroker broker = TestBroker.Open(store, log);
        HashSet<ApplyStatus> seen = [];
        void Apply(LogEntry entry)
        {
            seen.Add(inMemory.Apply(entry).Status);
            broker.Apply(entry);
            Assert.Equal(inMemory.Applied, broker.Applied);
        }

        void Publish()
        {
            for (int i = 0; i < 10; i++)
            {
                // Half of the earlier sequences are retries, and half arrive late.
                long sequence = (random.Next(40) == 0 ? random.Next(1, 2 * log.Count) : 2 * log.Count) * stride;
                Apply(log.AppendBatch("t", 7, (ulong)sequence, new TestMessage("m")));
            }
        }

        Apply(log.AppendTopic("t"));
        for (int round = 1; round <= 100; round++)
        {
            BrokerDelta delta = broker.TryFreeze()!;
            Publish();
            store.Write(delta);
            Publish();
            broker.Written();
            Publish();
            if (round % 25 == 0)
            {
                broker.Checkpoint(store);
                ProducerRow loaded = Assert.Single(store.Load().Producers);
                Assert.InRange(loaded.Batches.Count + loaded.EvictedCount, 1, BrokerLimits.SequencesPerProducer);
                Assert.True(!isSqlite || loaded.Batches.Count <= 11, "startup loaded batches that it evicts");
                broker = TestBroker.Open(store, log);
                Publish();
            }
        }

        Assert.Superset(new HashSet<ApplyStatus> { ApplyStatus.DuplicateBatch, ApplyStatus.SequenceTooOld }, seen);
        Assert.Equal(inMemory.TryDigest(log.LastIndex, 0)!.Hash, broker.TryDigest(log.LastIndex, 0)!.Hash);
    }
}

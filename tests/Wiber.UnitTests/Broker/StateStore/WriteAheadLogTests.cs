using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>Goal: SQLite's write-ahead log stays within its limit under a steady load of messages with ids.</summary>
public sealed class WriteAheadLogTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-wal-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(ClusterVersion.Newest)]
    [InlineData(ClusterVersion.Kafka)]
    public void The_log_stays_small_on_a_tight_disk_although_a_lookup_is_open_at_every_write(int version)
    {
        string path = Path.Combine(_folder.FullName, "broker.db");
        using SqliteBrokerStore store = SqliteBrokerStore.Open(path, new BrokerStoreIdentity("wiber", "n1"), LogIndex.Zero, NullLogger.Instance);
        store.Space = new SpaceLedger(() => new Volume(20_000_000, 100_000_000), () => null);
        var log = new TestLog { InitialVersion = version };
        MessageBroker broker = TestBroker.Open(store, log);
        broker.CreateTopics(log, "t");

        for (int i = 0; i < 100; i++)
        {
            Assert.False(store.TryFindMessageId(1, "absent"u8, out _));
            broker.Apply(log.AppendMessages("t", new TestMessage($"p{i}", $"id{i}")));
            broker.Checkpoint(store);
        }

        Assert.InRange(new FileInfo(path + "-wal").Length, 1, 256 * 1024);
    }
}

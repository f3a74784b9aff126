using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>The state store on a disk that is short of space.</summary>
public sealed class StateStoreSpaceTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-state-");
    private readonly TestLog _log = new();
    private long _freeBytes = 2_000_000;
    private int _ids;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Snapshots_of_a_full_disk_take_no_space_and_ignore_later_changes()
    {
        using SqliteBrokerStore store = Open("n1");
        MessageBroker broker = TestBroker.Open(store, _log);
        broker.CreateTopics(_log, "t");
        List<(IBrokerSnapshot Snapshot, string State)> taken = [];
        for (int round = 0; round < 3; round++)
        {
            Publish(broker, store, "t", 3_000);

            // This change stays in the write-ahead log.
            Publish(broker, store, "t", 1);
            taken.Add((store.CreateSnapshot(), broker.Describe()));
        }

        Assert.Empty(_folder.GetFiles("made-*", SearchOption.AllDirectories));
        Assert.All(taken, each => Assert.Null(((ISqliteSnapshot)each.Snapshot).FindProblem("wiber")));
        Assert.All(taken, each => Assert.Equal(each.State, Install(each.Snapshot)));
    }

    [Fact]
    public void A_snapshot_of_a_full_disk_reports_a_corrupt_page_instead_of_serving_it()
    {
        using SqliteBrokerStore store = Open("n1");
        MessageBroker broker = TestBroker.Open(store, _log);
        broker.CreateTopics(_log, "t");
        Publish(broker, store, "t", 5_000);
        store.Flush();
        using IBrokerSnapshot snapshot = store.CreateSnapshot();
        using (FileStream file = LiveFile.Open(PathOf("n1"), FileAccess.Write))
        {
            file.Position = file.Length - 100;
            file.Write("corrupt"u8);
        }

        Exception? reported = null;
        store.OnCorruption = exception => reported = exception;

        Assert.True(Assert.Throws<BrokerStoreException>(() => SnapshotHeader.Of(snapshot)).IsCorrupt);
        Assert.NotNull(reported);
    }

    [Fact]
    public void A_transfer_starts_again_when_its_snapshot_needs_too_much_memory()
    {
        using SqliteBrokerStore store = Open("n1");
        MessageBroker broker = TestBroker.Open(store, _log);
        broker.CreateTopics(_log, "t");
        Publish(broker, store, "t", 5_000);
        store.Flush();
        store.ViewMemoryBytesMax = 16 * 1024;
        ulong id = 0;
        using var source = new SnapshotSource(_log, store, () => ++id);
        source.Read(0, 0, 100);

        Publish(broker, store, "t", 5_000);
        store.Flush();

        Assert.Throws<BrokerStoreFullException>(() => source.Read(1, 100, 100));
        Assert.Equal(broker.AppliedIndex, source.Read(1, 100, 100).StateIndex);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(true, "PRAGMA auto_vacuum = NONE; VACUUM")]
    public void An_idle_store_shrinks_after_messages_were_removed(bool deletesTopic, string olderFormat)
    {
        Open("n1").Dispose();
        using (SqliteConnection connection = SqliteSession.Connect(PathOf("n1"), SqliteOpenMode.ReadWrite))
        {
            Assert.NotEqual(0, connection.ReadPragma("auto_vacuum"));
            connection.Execute($"SELECT 1; {olderFormat}");
        }

        using SqliteBrokerStore store = Open("n1");
        MessageBroker broker = TestBroker.Open(store, _log);
        broker.CreateTopics(_log, "large", "kept");
        _freeBytes = 15_000_000;
        Publish(broker, store, "large", 60_000);
        Publish(broker, store, "kept", 1);
        _freeBytes = 0;
        using IBrokerSnapshot snapshot = store.CreateSnapshot();
        (long bytes, SnapshotHeader header) = (store.DiskBytes, SnapshotHeader.Of(snapshot));

        _freeBytes = 15_000_000;
        broker.Apply(_log.AppendCommand(
            deletesTopic ? new DeleteTopic("large") : new TrimPartitions([new PartitionBeginning(0, 0, 60_000)])));
        broker.Checkpoint(store);
        for (int step = 0; step < 20; step++)
        {
            store.Shrink();
        }

        Assert.InRange(store.DiskBytes, 1, bytes / 3);
        Assert.Equal(header, SnapshotHeader.Of(snapshot));
        Assert.Equal([true], broker.Apply(_log.AppendMessages("kept", new TestMessage("m", "id60000"))).Duplicates());
        broker.Checkpoint(store);
    }

    private string PathOf(string node) => Path.Combine(_folder.CreateSubdirectory(node).FullName, StorageLayout.Broker);

    private SqliteBrokerStore Open(string node)
    {
        var store = SqliteBrokerStore.Open(PathOf(node), new BrokerStoreIdentity("wiber", node), _log.LastIndex, NullLogger.Instance);
        store.Space = new SpaceLedger(() => new Volume(_freeBytes, 100_000_000), () => null);
        return store;
    }

    private void Publish(MessageBroker broker, SqliteBrokerStore store, string topic, int count)
    {
        foreach (TestMessage[] batch in Enumerable.Range(0, count).Select(_ => new TestMessage("m", $"id{_ids++}")).Chunk(1_000))
        {
            broker.Apply(_log.AppendMessages(topic, batch));
        }

        broker.Checkpoint(store);
    }

    /// <summary>Reads the snapshot in chunks that are not aligned with its pages.</summary>
    private string Install(IBrokerSnapshot snapshot)
    {
        byte[] content = new byte[SnapshotHeader.Bytes + snapshot.Length];
        SnapshotHeader.Of(snapshot).Write(content);
        for (int offset = 0; offset < snapshot.Length;)
        {
            offset += snapshot.Read(offset, content.AsSpan(SnapshotHeader.Bytes + offset, (int)Math.Min(5_000, snapshot.Length - offset)));
        }

        using SqliteBrokerStore store = Open("n2");
        MessageBroker broker = TestBroker.Open(store, _log);
        Assert.True(broker.Install(content));
        return broker.Describe();
    }
}

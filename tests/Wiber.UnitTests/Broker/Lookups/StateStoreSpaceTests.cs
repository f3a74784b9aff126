using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Lookups;
using Wiber.Node.Broker.Snapshots;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Broker.Lookups;

/// <summary>The state store on a disk that is short of space.</summary>
public sealed class StateStoreSpaceTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-state-");
    private readonly TestLog _log = new();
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

    private string PathOf(string node) => Path.Combine(_folder.CreateSubdirectory(node).FullName, StorageLayout.Broker);

    private SqliteBrokerStore Open(string node)
    {
        var store = SqliteBrokerStore.Open(PathOf(node), new BrokerStoreIdentity("wiber", node), _log.LastIndex, NullLogger.Instance);
        store.Space = new DiskSpace(_folder.FullName, () => [], () => null, _ => new Volume(2_000_000, 100_000_000));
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

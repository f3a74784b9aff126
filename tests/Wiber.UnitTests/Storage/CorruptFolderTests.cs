using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

public sealed class CorruptFolderTests : IDisposable
{
    private readonly PhysicalDisk _disk = new(Directory.CreateTempSubdirectory("wiber-corrupt-").FullName);

    public void Dispose() => Directory.Delete(_disk.Root, recursive: true);

    [Fact]
    public void An_interrupted_move_continues_and_the_next_corruption_replaces_its_files()
    {
        Open(newDisk: 1);
        File.WriteAllText(Path.Combine(_disk.Root, "broker.db-wal"), "state");
        _disk.CreateFolder("corrupt");
        File.Move(Path.Combine(_disk.Root, "vote"), Path.Combine(_disk.Root, "corrupt", "vote"));
        Assert.True(Assert.Throws<StorageException>(() => Open(newDisk: 2)).IsCorruption);

        CorruptFolder.SetAside(_disk);

        Assert.Equal(["broker.db-wal", "identity", "members", "vote"], _disk.List("corrupt").Order());
        Assert.Single(_disk.List("corrupt/log"));
        Assert.Equal(2ul, Open(newDisk: 2));

        _disk.Delete("identity");
        CorruptFolder.SetAside(_disk);

        Assert.Equal(["identity", "members", "vote"], _disk.List("corrupt").Order());
    }

    private ulong Open(ulong newDisk)
    {
        using LogStore log = LogStore.Open(
            _disk, new LogStoreOptions { ClusterName = "c", NodeId = new NodeId("n1"), NewDisk = newDisk, Group = 1, SegmentBytes = 4096 });
        return log.Recovered.Disk;
    }
}

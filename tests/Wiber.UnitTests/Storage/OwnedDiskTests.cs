using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.Storage;
using Wiber.Testing;

namespace Wiber.UnitTests.Storage;

/// <summary>A node changes no file in a folder that it has not claimed.</summary>
public sealed class OwnedDiskTests : IDisposable
{
    private static readonly NodeIdentity Identity = new("wiber", "n1", 1, Disk: 1);

    private readonly SimulatedDisk _disk = new();
    private readonly OwnedDisk _owned;

    public OwnedDiskTests()
    {
        Identity.Create(_disk);
        _owned = OwnedDisk.Claim(_disk, token: 7);
        _owned.CreateFolder("log");
        _owned.Create("log/a", 1).Dispose();
    }

    public void Dispose() => _owned.Dispose();

    [Theory]
    [InlineData("owner", true)]
    [InlineData("owner", false)]
    [InlineData("log/.owner", true)]
    [InlineData("log/.owner", false)]
    public void Every_operation_fails_in_another_folder_and_keeps_failing(string marker, bool hasMarker)
    {
        byte[] token = _disk.ReadAll(marker);
        _disk.Delete(marker);
        if (hasMarker)
        {
            _disk.WriteAll(marker, [1]);
        }

        Action[] operations =
        [
            () => _owned.Create("log/a", 0), () => _owned.Open("log/a"), () => _owned.Exists("log/a"), () => _owned.List("log"),
            () => _owned.Rename("log/a", "log/b"), () => _owned.Delete("log/a"), () => _owned.DeleteWithoutWaiting("log/a"),
            () => _owned.CreateFolder("log"), () => _owned.SyncFolder("log"),
        ];
        Assert.All(operations, operation => Assert.False(Assert.Throws<ForeignFolderException>(operation).IsCorruption));

        _disk.WriteAll(marker, token);
        Assert.False(_owned.TryVerify());
    }

    [Fact]
    public void Corrupt_files_and_an_emptied_subfolder_are_not_a_swap()
    {
        using IDiskFile marker = _disk.Open("owner");
        marker.Write([new byte[100]], 0);
        _disk.Flip("identity", 30, 1);
        _disk.Delete("log/a");
        _disk.Delete("log/.owner");

        _owned.Create("log/b", 1).Dispose();

        Assert.Equal(["b"], _owned.List("log"));
    }

    [Fact]
    public void Only_the_node_can_change_its_identity()
    {
        _owned.Rename("identity", "identity.old");
        (Identity with { Disk = 2 }).Create(_owned);
        _owned.Verify();

        Identity.Create(_disk);

        Assert.Throws<ForeignFolderException>(_owned.Verify);
    }

    [Fact]
    public void A_read_error_is_transient_and_does_not_fail_a_sync()
    {
        _disk.OnRead = () => throw StorageException.Unreadable("EIO");
        Assert.Null(Assert.Throws<FileAccessException>(() => _owned.Delete("log/a")).InnerException);
        _owned.SyncFolder("log");

        _disk.OnRead = null;
        Assert.True(_owned.Exists("log/a"));
    }

    [UnixFact("Windows locks open files")]
    public void The_state_store_leaves_a_swapped_folder_unchanged()
    {
        DirectoryInfo parent = Directory.CreateTempSubdirectory("wiber-owned-");
        try
        {
            using OwnedDisk disk = OwnedDisk.Claim(new PhysicalDisk(Path.Combine(parent.FullName, "n1")), token: 7);
            string path = Path.Combine(disk.Root, "broker.db");
            string[] files = [path, path + "-wal", path + ".unusable"];
            using (var store = SqliteBrokerStore.Open(path, new("wiber", "n1"), LogIndex.Zero, NullLogger.Instance, disk.Verify))
            {
                Directory.Move(disk.Root, disk.Root + ".hidden");
                Directory.CreateDirectory(disk.Root);
                Array.ForEach(files, file => File.WriteAllText(file, file));

                Assert.False(Assert.Throws<BrokerStoreException>(() => store.Scrub(1)).IsCorrupt);
                Assert.Throws<BrokerStoreException>(store.CreateSnapshot);
            }

            Assert.Equal(files, Directory.GetFileSystemEntries(disk.Root).Order(StringComparer.Ordinal).Select(File.ReadAllText));
        }
        finally
        {
            parent.Delete(recursive: true);
        }
    }
}

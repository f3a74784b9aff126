using Wiber.Node.Background;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Background;

// Goal: a file that another program has locked only delays background work.
// Method: each create, open, rename and delete of the work fails in turn, and the same process must then finish the work.
public sealed class LockedFileTests
{
    /// <summary>The second failure in a row hits the cleanup after the first.</summary>
    [Theory]
    [InlineData("archiving", 1)]
    [InlineData("archiving", 3)]
    [InlineData("rewriting", 3)]
    [InlineData("removing", 1)]
    public void A_lock_at_any_operation_loses_no_message_and_leaks_no_file(string work, int failures)
    {
        var script = new ArchiveScript(work);
        for (int first = 0, accesses = 1; first < accesses; first++)
        {
            ArchivingNode node = script.Start();
            accesses = 0;
            node.Disk.IsLocked = _ => ++accesses > first && accesses <= first + failures;
            Exception? failure = Record.Exception(() => script.Run(node));
            Assert.True(failure is null || FailurePolicy.IsTransient(failure), failure?.ToString());

            node.Disk.IsLocked = null;
            node.Settle();

            Assert.Single(node.Disk.List(StorageLayout.LogFolder));
            Assert.Equal(
                node.Archive.View.Files.Select(file => file.Listed.Path).Append(ArchiveManifest.Path).Order(),
                node.Paths.Where(path => StorageLayout.FolderOf(path) == StorageLayout.ArchiveFolder).Order());
            node.RestartMachine(Survival.Nothing, losesState: true);
            Assert.Equal(script.Messages, ArchiveScript.ReadMessages(node.Broker));
        }
    }

    [Fact]
    public void A_locked_segment_is_reported_and_stays_in_the_log_until_it_can_be_deleted()
    {
        ArchivingNode node = new ArchiveScript("archiving").Start();
        LogIndex first = node.Log.Segments[1].First;
        node.Disk.IsLocked = path => path == StorageLayout.SegmentPath(first);

        node.Settle();

        Assert.NotNull(node.Log.RemovalFailure);
        Assert.Equal(first.Previous, node.Log.PreviousIndex);
        Assert.Single(node.Log.Read(first, first, 1));
        node.Disk.IsLocked = null;
        node.Settle();
        Assert.Null(node.Log.RemovalFailure);
        Assert.Single(node.Log.Segments);
    }

    [Fact]
    public void A_locked_checkpoint_keeps_the_log_and_is_reported_while_archiving_continues()
    {
        ArchivingNode node = new ArchiveScript("archiving").Start();
        node.Disk.IsLocked = path => path.StartsWith(StorageLayout.Checkpoint, StringComparison.Ordinal);

        node.Settle();

        Assert.True(node.Archive.View.Through >= node.Log.Segments[0].Last);
        Assert.Equal(LogIndex.Zero, node.Log.PreviousIndex);
        node.Archiver.Run(nowMs: 1L << 40);
        Assert.True(node.Archiver.KeepsFailing);

        node.Disk.IsLocked = _ => false;
        node.Archiver.Run(nowMs: 1L << 41);
        Assert.False(node.Archiver.KeepsFailing);
    }

    /// <summary>EIO, EROFS, and the I/O device error of Windows.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(30)]
    [InlineData(unchecked((int)0x8007045D))]
    public void A_device_error_is_not_retried(int code)
    {
        var error = new IOException("failed", code);

        Assert.False(FailurePolicy.IsTransient(error));
        Assert.False(FailurePolicy.IsTransient(PhysicalErrors.OfAccess("file", error)));
    }

    [Fact]
    public void A_locked_copy_of_the_state_store_is_deleted_with_the_next_one()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-");
        try
        {
            var files = new SqliteFiles(Path.Combine(folder.FullName, "broker.db"));
            string copy = files.NextSnapshot();
            Directory.CreateDirectory(copy);
            files.DeleteSnapshot(copy);
            Directory.Delete(copy);
            File.WriteAllText(copy, "unlocked");

            files.DeleteSnapshot(files.NextSnapshot());

            Assert.False(File.Exists(copy));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void Denied_access_on_a_real_disk_is_transient()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-");
        try
        {
            // A directory in place of the file denies access on every system, even to root.
            var disk = new PhysicalDisk(folder.FullName);
            disk.CreateFolder("taken");
            disk.Create("new", 1).Dispose();

            Assert.Throws<FileAccessException>(() => disk.Create("taken", 1));
            Assert.Throws<FileAccessException>(() => disk.Open("taken"));
            Assert.Throws<FileAccessException>(() => disk.Rename("new", "taken"));
            Assert.Throws<FileAccessException>(() => disk.DeleteWithoutWaiting("taken"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

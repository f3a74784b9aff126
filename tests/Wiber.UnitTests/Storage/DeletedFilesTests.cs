using System.Diagnostics;
using Wiber.Node.Background.Retention;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Testing;

namespace Wiber.UnitTests.Storage;

// Goal: a deletion removes the name immediately and frees the space in steps, and never shortens a file that is still in use.
// Method: real files, and /proc/self/fd for those that are open without a name.
public sealed class DeletedFilesTests : IDisposable
{
    private const long Step = DeletedFiles.StepBytesMin;
    private const string Reason = "only Linux defers deletions";

    private readonly PhysicalDisk _disk = new(Directory.CreateTempSubdirectory("wiber-deleted-").FullName);

    public DeletedFilesTests() => _disk.Deleted.BytesMax = () => long.MaxValue;

    public void Dispose()
    {
        _disk.Deleted.Stop();
        Directory.Delete(_disk.Root, recursive: true);
    }

    [LinuxFact(Reason)]
    public void Deleted_and_replaced_files_shrink_by_one_step_at_a_time()
    {
        _disk.Delete(Create("a", 3 * Step));
        _disk.DeleteWithoutWaiting(Create("b", 2 * Step));
        _disk.Rename(Create("new", 1), Create("c", 2 * Step));
        Assert.Equal(["c"], _disk.List(""));

        for (long left = 7 * Step; left >= 0; left -= Step)
        {
            Assert.Equal((left, left), (_disk.Deleted.Bytes, MeasureUnlinked()));
            _disk.Deleted.Release();
        }
    }

    [LinuxFact(Reason)]
    public void A_reader_and_links_keep_the_whole_file()
    {
        using IDiskFile reader = _disk.Open(Create("read", 3 * Step));
        Run("ln", Create("linked", 3 * Step), "hard");
        Run("ln", "-s", Create("target", 3 * Step), "symbolic");

        Array.ForEach(["read", "linked", "symbolic"], _disk.Delete);
        _disk.Deleted.Release();
        _disk.Deleted.Release();

        Assert.Equal((0, 3 * Step), (_disk.Deleted.Bytes, reader.Length));
        Assert.Equal([3 * Step, 3 * Step], new DirectoryInfo(_disk.Root).GetFiles().Select(file => file.Length));
    }

    [LinuxFact(Reason)]
    public void A_low_disk_gets_its_space_immediately()
    {
        var usage = new DiskUsage(FreeBytes: 500 * Step, TotalBytes: 1_000 * Step, ReserveBytes: 0, Nodes: 1);
        _disk.Deleted.BytesMax = () => SpaceReleaseJob.BytesMaxOf(usage);
        _disk.Delete(Create("a", 5 * Step));

        usage = usage with { FreeBytes = 99 * Step };
        _disk.Delete(Create("b", 5 * Step));
        Assert.Equal(5 * Step, MeasureUnlinked());

        Assert.Empty(new SpaceReleaseJob(_disk.Deleted).Run(nowMs: 0));
        Assert.Equal(0, MeasureUnlinked());
    }

    [LinuxFact(Reason)]
    public void A_failed_rename_keeps_its_target()
    {
        Assert.Throws<StorageException>(() => _disk.Rename("missing", Create("a", 3 * Step)));

        Assert.Equal(0, _disk.Deleted.Bytes);
    }

    /// <summary>Uses another process, because a child that a concurrent test forks would briefly inherit a handle of this one.</summary>
    private string Create(string name, long bytes)
    {
        Run("truncate", "-s", $"{bytes}", name);
        return name;
    }

    private long MeasureUnlinked() =>
        Run("find", $"/proc/{Environment.ProcessId}/fd", "-lname", $"{_disk.Root}/* (deleted)", "-exec", "stat", "-Lc%s", "{}", "+")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Sum(long.Parse);

    private string Run(string program, params string[] arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _disk.Root,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }
}

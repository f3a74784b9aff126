namespace Wiber.Testing.Disks;

/// <summary>A file system of a fixed size, under a folder. Needs root and Linux.</summary>
public sealed class SmallDisk : IDisposable
{
    /// <summary>One in memory.</summary>
    public const string Memory = "tmpfs";

    /// <summary>One that reserves no space for files.</summary>
    public const string Unreserving = "ext3";

    /// <summary>What most machines have.</summary>
    public const string Usual = "ext4";

    private const string Filler = "filler";

    private readonly string _folder;
    private readonly string? _image;

    private SmallDisk(string folder, string? image)
    {
        _folder = folder;
        _image = image;
    }

    /// <summary>Bytes that are free.</summary>
    public long FreeBytes => new DriveInfo(_folder).AvailableFreeSpace;

    /// <summary>Why there can be none here; null if there can.</summary>
    public static string? FindObstacle(string kind = Memory)
    {
        string folder = Directory.CreateTempSubdirectory("wiber-disk-").FullName;
        try
        {
            Mount(folder, megabytes: 4, kind).Dispose();
            return null;
        }
        catch (InvalidOperationException problem)
        {
            return $"no {kind} can be mounted here: {problem.Message}";
        }
        finally
        {
            Directory.Delete(folder);
        }
    }

    /// <summary>Puts one under a folder, which is made.</summary>
    public static SmallDisk Mount(string folder, int megabytes, string kind = Memory)
    {
        Directory.CreateDirectory(folder);
        if (kind == Memory)
        {
            SystemCommand.Run("mount", "-t", kind, "-o", $"size={megabytes}m", kind, folder);
            return new SmallDisk(folder, null);
        }

        string image = Path.GetTempFileName();
        try
        {
            using (FileStream file = File.OpenWrite(image))
            {
                file.SetLength(megabytes * 1024L * 1024);
            }

            SystemCommand.Run("mke2fs", "-q", "-F", "-t", kind, image);
            return MountImage(image, folder);
        }
        catch
        {
            File.Delete(image);
            throw;
        }
    }

    /// <summary>Takes all the room that is left.</summary>
    public void Fill()
    {
        byte[] piece = new byte[64 * 1024];
        using FileStream file = File.Open(Path.Combine(_folder, Filler), FileMode.Append);
        try
        {
            while (true)
            {
                file.Write(piece);
                file.Flush();
            }
        }
        catch (IOException)
        {
            // No room is left: that is what it was for.
        }
    }

    /// <summary>Fills an ext4 disk at once, because it allocates most of the space without writing it.</summary>
    public void FillByAllocating()
    {
        // The command fails at the end of the disk, but the file keeps what it has got.
        SystemCommand.TryRun("fallocate", "--length", $"{new DriveInfo(_folder).TotalSize}", Path.Combine(_folder, Filler));
        Fill();
    }

    /// <summary>Blocks all writes until <see cref="Thaw"/>. A process that is blocked cannot even be killed.</summary>
    public void Freeze() => SystemCommand.Run("fsfreeze", "--freeze", _folder);

    public void Thaw() => SystemCommand.Run("fsfreeze", "--unfreeze", _folder);

    /// <summary>Gives the room back.</summary>
    public void Free() => File.Delete(Path.Combine(_folder, Filler));

    /// <summary>Puts under another folder what would be left if the power went now: what is on the medium by then.</summary>
    public SmallDisk LosePower(string folder)
    {
        string image = Path.GetTempFileName();
        File.Copy(_image ?? throw new InvalidOperationException("memory would lose everything"), image, overwrite: true);
        Directory.CreateDirectory(folder);
        return MountImage(image, folder);
    }

    /// <summary>The folder is the one below again, and empty. Lazily: a process that has files there keeps them.</summary>
    public void Dispose()
    {
        SystemCommand.Run("umount", "-l", _folder);
        if (_image is not null)
        {
            File.Delete(_image);
        }
    }

    private static SmallDisk MountImage(string image, string folder)
    {
        SystemCommand.Run("mount", "-o", "loop", image, folder);
        return new SmallDisk(folder, image);
    }
}

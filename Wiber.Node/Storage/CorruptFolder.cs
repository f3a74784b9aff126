using Wiber.Client.Files;

namespace Wiber.Node.Storage;

/// <summary>The subfolder that keeps a node's data after corruption, so that the node starts like one with a lost disk.</summary>
internal static class CorruptFolder
{
    public const string Name = "corrupt";

    private static readonly string[] Folders = [StorageLayout.LogFolder, StorageLayout.ArchiveFolder, StorageLayout.SnapshotFolder];

    /// <summary>These are prefixes, which also cover temporary files and those of SQLite.</summary>
    private static readonly string[] Files =
    [
        StorageLayout.Members, StorageLayout.Restored, StorageLayout.Ages, StorageLayout.CommitMark, StorageLayout.Broker,
        StorageLayout.Checkpoint, StorageLayout.Terms,
    ];

    /// <summary>
    /// Moves the data there, and replaces that of an earlier corruption. The vote goes first and the identity last: after a crash
    /// in between, the data folder is still corrupt, and the next call continues.
    /// </summary>
    public static void SetAside(PhysicalDisk disk)
    {
        if (disk.Exists($"{Name}/{StorageLayout.Identity}"))
        {
            Directory.Delete(Path.Combine(disk.Root, Name), recursive: true);
        }

        if (!disk.Exists(StorageLayout.Identity))
        {
            // An invalid identity keeps a half-moved folder from passing for a new one.
            disk.Create(StorageLayout.Identity, 1).Dispose();
            disk.SyncFolder("");
        }

        Move(disk, "", name => name == StorageLayout.Vote);
        foreach (string folder in Folders.Where(folder => Directory.Exists(Path.Combine(disk.Root, folder))))
        {
            Move(disk, folder, _ => true);
        }

        Move(disk, "", name => Files.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)));
        Move(disk, "", name => name == StorageLayout.Identity);
    }

    private static void Move(PhysicalDisk disk, string folder, Func<string, bool> isSelected)
    {
        var target = new PhysicalDisk(Path.Combine(disk.Root, Name, folder));
        foreach (string name in disk.List(folder).Where(isSelected))
        {
            SharedFile.Move(Path.Combine(disk.Root, folder, name), Path.Combine(target.Root, name), overwrite: true);
        }

        target.SyncFolder("");
        disk.SyncFolder(folder);
    }
}

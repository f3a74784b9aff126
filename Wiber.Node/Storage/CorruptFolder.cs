using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Storage;

/// <summary>The subfolder that keeps a node's data after corruption, so that the node starts like one with a lost disk.</summary>
internal static class CorruptFolder
{
    public const string Name = "corrupt";

    private static readonly string[] Folders = [StorageLayout.LogFolder, StorageLayout.ArchiveFolder, StorageLayout.SnapshotFolder];

    /// <summary>These are prefixes, which also cover temporary files and those of SQLite.</summary>
    private static readonly string[] Files =
    [
        StorageLayout.TimeGaps, StorageLayout.LateDelays,
        StorageLayout.Members, StorageLayout.Restored, StorageLayout.Ages, StorageLayout.CommitMark, StorageLayout.Broker,
        StorageLayout.Checkpoint, StorageLayout.Terms, UncertainEnd.Prefix, ConflictMark.Prefix,
    ];

    /// <summary>
    /// Moves the data there, and replaces that of an earlier corruption. The vote goes first and the identity last: after a crash
    /// in between, the data folder is still corrupt, and the next call continues.
    /// </summary>
    /// <param name="disk">The data folder.</param>
    /// <param name="foreign">The files that go to <see cref="ForeignFiles"/> instead.</param>
    public static void SetAside(IDisk disk, params string[] foreign)
    {
        disk.CreateFolder(Name);
        if (disk.Exists($"{Name}/{StorageLayout.Identity}"))
        {
            DeleteEarlier(disk);
        }

        if (!disk.Exists(StorageLayout.Identity))
        {
            // An invalid identity keeps a half-moved folder from passing for a new one.
            disk.Create(StorageLayout.Identity, 1).Dispose();
            disk.SyncFolder("");
        }

        Move(disk, "", name => name == StorageLayout.Vote);
        Array.ForEach(foreign, path => ForeignFiles.Move(disk, path));
        foreach (string folder in Folders)
        {
            Move(disk, folder, _ => true);
        }

        Move(disk, "", IsDataFile);
        Move(disk, "", name => name == StorageLayout.Identity);
    }

    /// <summary>Whether a crash has interrupted <see cref="SetAside"/>, so that the data folder has only a part of its files.</summary>
    public static bool IsUnfinished(IDisk disk) => !disk.Exists($"{Name}/{StorageLayout.Identity}") && ListData(disk, $"{Name}/").Any();

    /// <summary>The size of the data, which a rebuild needs once more.</summary>
    public static long MeasureData(IDisk disk) => ListData(disk, "").Sum(path =>
    {
        // Closing a file of SQLite would release this process's locks on it, and the checkpoint has about the same size.
        using IDiskFile? file = path.StartsWith(StorageLayout.Broker, StringComparison.Ordinal) ? null : disk.Open(path);
        return (file?.FindUsedEnd() ?? 0) * (path == StorageLayout.Checkpoint ? 2 : 1);
    });

    private static bool IsDataFile(string name) => Files.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal));

    private static IEnumerable<string> ListData(IDisk disk, string prefix) => Folders
        .SelectMany(folder => disk.ListIfPresent(prefix + folder).Select(name => $"{folder}/{name}"))
        .Concat(disk.ListIfPresent(prefix.TrimEnd('/')).Where(name => IsDataFile(name) || name == StorageLayout.Vote))
        .Select(path => prefix + path);

    private static void DeleteEarlier(IDisk disk)
    {
        ListData(disk, $"{Name}/").Append($"{Name}/{StorageLayout.Identity}").ToList().ForEach(disk.Delete);
        disk.SyncFolder(Name);
    }

    private static void Move(IDisk disk, string folder, Func<string, bool> isSelected)
    {
        string target = $"{Name}/{folder}".TrimEnd('/');
        disk.CreateFolder(folder);
        disk.CreateFolder(target);
        disk.SyncFolder(StorageLayout.FolderOf(target));
        foreach (string name in disk.List(folder).Where(isSelected))
        {
            disk.Rename($"{folder}/{name}".TrimStart('/'), $"{target}/{name}");
        }

        disk.SyncFolder(target);
        disk.SyncFolder(folder);
    }
}

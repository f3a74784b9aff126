using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Salvaging;

/// <summary>Finds the files of an archive without its manifest.</summary>
internal static class ArchiveRecovery
{
    /// <summary>The value of <see cref="ArchiveMarks.OmittedAt"/> if it is unknown which messages the files omit.</summary>
    public static readonly LogIndex UnknownMark = new(ulong.MaxValue);

    /// <summary>The manifest can be lost or an older copy, so unlisted files, newest first, fill the ranges without a file.</summary>
    public static ArchiveManifest ReadManifest(IDisk disk)
    {
        ArchiveManifest stored = ArchiveManifest.ReadOrEmpty(disk);
        List<ListedFile> files = [.. stored.Files.Where(file => disk.Exists(file.Path))];
        int listedCount = files.Count;
        foreach (string name in disk.List(StorageLayout.ArchiveFolder).OrderDescending(StringComparer.Ordinal))
        {
            string path = $"{StorageLayout.ArchiveFolder}/{name}";
            if (!files.Exists(listed => listed.Path == path) && ArchiveFile.ReadFooter(disk, path) is { } file && !files.Exists(file.Overlaps))
            {
                files.Add(file);
            }
        }

        return files.Count == listedCount
            ? stored
            : new ArchiveManifest(
                LogIndex.Max(stored.Through, files.Max(file => file.Through)),
                [.. files.OrderBy(file => file.After)],
                stored.Marks with { OmittedAt = UnknownMark });
    }
}

using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Storage.Repair;

/// <summary>Derives a lost manifest from the footers of the archive's files.</summary>
internal static class ArchiveListing
{
    /// <summary>A range without a file may have had one, so it is listed as a lost file, which the archiver then repairs.</summary>
    /// <param name="disk">The data folder.</param>
    /// <param name="omittedAt">An upper bound of the lost <see cref="ArchiveMarks"/>.</param>
    public static ArchiveManifest Create(IDisk disk, LogIndex omittedAt)
    {
        string[] paths = [.. disk.List(StorageLayout.ArchiveFolder).Select(name => $"{StorageLayout.ArchiveFolder}/{name}")];
        ulong lastId = paths.Select(ListedFile.IdOf).DefaultIfEmpty().Max();
        List<ListedFile> files = [];
        LogIndex through = LogIndex.Zero;
        foreach (ListedFile file in Choose(disk, paths).OrderBy(file => file.After))
        {
            if (file.After > through)
            {
                files.Add(new ListedFile(++lastId, through, file.After, ArchiveFile.FooterBytes));
            }

            files.Add(file);
            through = file.Through;
        }

        return new ArchiveManifest(through, files, new ArchiveMarks(omittedAt, omittedAt));
    }

    /// <summary>A file replaces the older ones in its range, unless a crash has left it incomplete.</summary>
    private static List<ListedFile> Choose(IDisk disk, string[] paths)
    {
        List<ListedFile> found = [.. paths.Select(path => ArchiveFile.ReadFooter(disk, path)).OfType<ListedFile>()];
        List<ListedFile> chosen = [];
        foreach (ListedFile file in found.OrderByDescending(file => file.Id))
        {
            if (!chosen.Exists(file.Overlaps) && (!found.Exists(older => older.Id < file.Id && older.Overlaps(file)) || IsIntact(disk, file)))
            {
                chosen.Add(file);
            }
        }

        return chosen;
    }

    private static bool IsIntact(IDisk disk, ListedFile listed)
    {
        using var file = ArchiveFile.Open(disk, listed);
        try
        {
            for (int slot = 0; slot < file.Blocks.Length; slot++)
            {
                file.Verify(slot);
            }

            return !file.IsLost;
        }
        catch (ArchiveCorruptException)
        {
            return false;
        }
    }
}

using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Storage.Repair;

/// <summary>Derives a lost manifest from the footers of the archive's files.</summary>
internal sealed class ArchiveListing
{
    private readonly IDisk _disk;
    private readonly ulong _lastId;
    private readonly List<ListedFile> _found;
    private readonly List<ListedFile> _chosen = [];

    public ArchiveListing(IDisk disk)
    {
        _disk = disk;
        string[] paths = [.. disk.ListIfPresent(StorageLayout.ArchiveFolder).Select(name => $"{StorageLayout.ArchiveFolder}/{name}")];
        _lastId = paths.Select(ListedFile.IdOf).DefaultIfEmpty().Max();
        _found = [.. paths.Select(ReadFooter).OfType<ListedFile>()];

        // A file replaces the older ones in its range, unless a crash has left it incomplete.
        foreach (ListedFile file in _found.OrderByDescending(file => file.Id))
        {
            if (!_chosen.Exists(file.Overlaps) && (!_found.Exists(older => older.Id < file.Id && older.Overlaps(file)) || IsIntact(file)))
            {
                _chosen.Add(file);
            }
        }
    }

    /// <summary>Whether a read has failed, so that the listing may omit an intact file.</summary>
    public bool IsUnreadable { get; private set; }

    /// <summary>A range without a file may have had one, so it is listed as a lost file, which the archiver then repairs.</summary>
    /// <param name="omittedAt">An upper bound of the lost <see cref="ArchiveMarks"/>.</param>
    public void Save(LogIndex omittedAt)
    {
        // The chosen file may be another cluster's, and the archive deletes unlisted files.
        foreach (ListedFile file in _found.Except(_chosen).Where(file => _disk.Exists(file.Path)))
        {
            ForeignFiles.Move(_disk, file.Path);
        }

        ulong lastId = _lastId;
        List<ListedFile> files = [];
        LogIndex through = LogIndex.Zero;
        foreach (ListedFile file in _chosen.OrderBy(file => file.After))
        {
            if (file.After > through)
            {
                files.Add(new ListedFile(++lastId, through, file.After, ArchiveFile.FooterBytes));
            }

            files.Add(file);
            through = file.Through;
        }

        new ArchiveManifest(through, files, new ArchiveMarks(omittedAt, omittedAt)).Save(_disk);
    }

    private ListedFile? ReadFooter(string path)
    {
        try
        {
            return ArchiveFile.ReadFooter(_disk, path);
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            IsUnreadable = true;
            return null;
        }
    }

    private bool IsIntact(ListedFile listed)
    {
        using var file = ArchiveFile.Open(_disk, listed);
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
        finally
        {
            IsUnreadable |= file.IsUnreadable;
        }
    }
}

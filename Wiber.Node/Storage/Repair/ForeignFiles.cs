using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Storage.Repair;

/// <summary>
/// Keeps a valid segment or archive file that is in the way of a repair, and does not fit the node's data. Such a file
/// may be another cluster's last copy. The node never reads or empties the subfolder.
/// </summary>
internal static class ForeignFiles
{
    public const string Folder = "foreign";

    /// <summary>Moves the file at a listed path away if it has another owner, range or size. Returns whether it did.</summary>
    public static bool TryKeep(IDisk disk, ListedFile listed, ulong owner)
    {
        try
        {
            if (listed.Bytes == 0 || !(IsReplaced(disk, listed) || OwnerStamp.IsForeign(disk, listed.Path, owner)))
            {
                return false;
            }
        }
        catch (StorageException exception) when (exception.IsUnreadable)
        {
            // A file that was replaced because of a bad sector could otherwise never be deleted.
            return false;
        }

        Move(disk, listed.Path);
        return true;
    }

    /// <summary>Whether the file at a listed path has a valid footer, but another range or size.</summary>
    public static bool IsReplaced(IDisk disk, ListedFile listed) => ArchiveFile.ReadFooter(disk, listed.Path) is { } found && found != listed;

    /// <summary>Whether a segment of this name has been kept, so that one in another subfolder may be its original.</summary>
    public static bool HasCopyOf(IDisk disk, SegmentFile segment) =>
        disk.ListIfPresent(Folder).Any(name => name.StartsWith(Path.GetFileName(segment.Path), StringComparison.Ordinal));

    /// <summary>Moves the file at the path of an open segment away if it starts with another entry.</summary>
    public static void Keep(IDisk disk, Segment open)
    {
        if (!disk.Exists(open.Path))
        {
            return;
        }

        var segment = new SegmentFile(open.Path, open.First, open.First);
        LogLink? first;
        using (TolerantFile file = segment.Open(disk))
        {
            first = segment.Scan(file, open.Header.Group).FirstOrDefault()?.Link;
        }

        if (first is not null && first != segment.Scan(open.File, open.Header.Group).FirstOrDefault()?.Link)
        {
            Move(disk, open.Path);
        }
    }

    /// <summary>Copies the unlinked segments. Each original stays for the repair, because it may be the node's own after all.</summary>
    public static void CopyUnlinked(IDisk disk, SpaceLedger space, uint group, ulong diskNumber)
    {
        foreach ((string path, IDiskFile file, SegmentWalk walk) in OpenUnlinked(disk, group, diskNumber))
        {
            Copy(disk, space, file, walk.Position, $"{Folder}/{Path.GetFileName(path)}.{walk.Last.Checksum:x8}");
        }
    }

    public static string[] ListUnlinked(IDisk disk, uint group, ulong diskNumber) =>
        [.. OpenUnlinked(disk, group, diskNumber).Select(segment => segment.Path)];

    public static void Move(IDisk disk, string path)
    {
        disk.CreateFolder(Folder);
        disk.SyncFolder("");
        disk.Rename(path, Enumerable.InfiniteSequence(1, 1).Select(i => $"{Folder}/{Path.GetFileName(path)}.{i}").First(name => !disk.Exists(name)));
        disk.SyncFolder(Folder);
    }

    /// <summary>
    /// Opens, in turn, each intact segment of a closed log that neither lists the node, nor shares a checksum with another segment or the
    /// commit mark.
    /// </summary>
    private static IEnumerable<(string Path, IDiskFile File, SegmentWalk Walk)> OpenUnlinked(IDisk disk, uint group, ulong diskNumber)
    {
        LogLink? mark = CommitMark.ReadLink(disk, diskNumber);
        List<SegmentFile> segments = SegmentFile.List(disk, StorageLayout.LogFolder);
        List<uint?> starts = segments.ConvertAll(segment => segment.ReadHeader(disk)?.Previous.Checksum);
        bool continuesPrevious = false;
        foreach ((int i, SegmentFile segment) in segments.Index())
        {
            using TolerantFile file = segment.Open(disk);
            bool isOwn = continuesPrevious;
            continuesPrevious = false;
            foreach (ScannedRecord record in segment.Scan(file, group))
            {
                continuesPrevious |= record.Link.Checksum == starts.ElementAtOrDefault(i + 1);
                isOwn |= continuesPrevious || record.Link == mark || Lists(record, diskNumber);
            }

            if (!isOwn && segment.ReadHeader(disk) is { } header && WalkIntact(file, header) is { } walk)
            {
                yield return (segment.Path, file, walk);
            }
        }
    }

    private static bool Lists(ScannedRecord record, ulong diskNumber) => record.Header.Kind == EntryKind.Membership
        && record.Read() is { } entry && Membership.Of(entry).Members.Any(member => member.Id.Disk == diskNumber);

    private static SegmentWalk? WalkIntact(IDiskFile file, SegmentHeader header)
    {
        var window = new FileWindow(file);
        var walk = new SegmentWalk(header, window);
        while (walk.Next())
        {
        }

        return walk.Last != header.Previous && window.HasOnlyZerosFrom(walk.Position) ? walk : null;
    }

    private static void Copy(IDisk disk, SpaceLedger space, IDiskFile source, long bytes, string path)
    {
        if (disk.Exists(path))
        {
            return;
        }

        using IDisposable reservation = space.Reserve(SpacePurpose.Reclaim, bytes);
        disk.CreateFolder(Folder);
        disk.SyncFolder("");
        using (IDiskFile copy = disk.Create(path + StorageLayout.TemporarySuffix, bytes))
        {
            var window = new FileWindow(source);
            for (long at = 0; at < bytes && window.At(at, 1) is { IsEmpty: false } chunk; at += chunk.Length)
            {
                copy.Write([chunk[..(int)Math.Min(chunk.Length, bytes - at)]], at);
            }

            copy.Sync();
        }

        disk.Rename(path + StorageLayout.TemporarySuffix, path);
        disk.SyncFolder(Folder);
    }
}

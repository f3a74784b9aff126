using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Storage.Repair;

/// <summary>
/// Searches a data folder for intact entries of one partition. It reads by file name and needs no state store, so it also finds them in
/// files that are corrupt or set aside, and on a node that has not applied them.
/// </summary>
/// <param name="disk">The data folder.</param>
/// <param name="group">The Raft group.</param>
/// <param name="owner">The folder's disk number.</param>
/// <param name="isLogOpen">A closed log is not searched, because its segments may be another cluster's.</param>
internal sealed class IntactMessages(IDisk disk, uint group, ulong owner, bool isLogOpen)
{
    /// <summary>Returns the result of the next file that overlaps the range; null after the last one.</summary>
    public FoundMessages? Find(MessageSearch search)
    {
        foreach ((string path, Func<FoundMessages?> read) in ListFiles(search)
            .Where(file => string.CompareOrdinal(file.Path, search.AfterFile) > 0)
            .OrderBy(file => file.Path, StringComparer.Ordinal))
        {
            try
            {
                if (read() is { } found)
                {
                    return found with { File = path };
                }
            }
            catch (StorageException exception) when (exception.IsCorruption || exception is FileAccessException)
            {
                // The file is locked, or was removed meanwhile.
            }
        }

        return null;
    }

    private static List<ArchivedEntry> Decode(ArchiveBlock block, byte[] stored)
    {
        byte[] raw = block.IsCompressed ? new byte[block.RawBytes] : stored;
        return !block.IsCompressed || block.TryDecompress(stored, raw) ? ArchivedEntry.ReadAll(raw) ?? [] : [];
    }

    private static bool IsOfPartition(LogEntry entry, MessageSearch search) => entry.Kind == EntryKind.Messages
        && MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
        && batch.Partition == search.Partition.Partition
        && Ascii.Equals(batch.Topic, search.Topic);

    private IEnumerable<(string Path, Func<FoundMessages?> Read)> ListFiles(MessageSearch search)
    {
        // A conflicting history has other entries at the same indexes.
        if (HasConflict(""))
        {
            yield break;
        }

        ILookup<string, ListedFile> listed = ArchiveManifest.ReadOrEmpty(disk).Files.ToLookup(file => file.Path);
        bool IsForeign(string path) => OwnerStamp.IsForeign(disk, path, owner) || listed[path].Any(file => ForeignFiles.IsReplaced(disk, file));

        foreach (string path in ListedFile.ListPaths(disk).Where(path => listed[path].All(file => search.Overlaps(file.After.Next, file.Through))))
        {
            yield return (path, () => IsForeign(path) ? null : ReadArchiveFile(path, search, listed[path].Max(file => (long?)file.Bytes)));
        }

        List<SegmentFile> segments = [];
        if (!HasConflict(CorruptFolder.Name))
        {
            segments = [.. IntactEntries.SetAsideFolders.SelectMany(folder => SegmentFile.List(disk, folder))];
            segments.RemoveAll(segment => ForeignFiles.HasCopyOf(disk, segment));
            foreach (string path in ListedFile.ListPaths(disk, $"{CorruptFolder.Name}/{StorageLayout.ArchiveFolder}"))
            {
                yield return (path, () => ReadArchiveFile(path, search));
            }
        }

        segments.AddRange(isLogOpen ? SegmentFile.List(disk, StorageLayout.LogFolder) : []);
        foreach (SegmentFile segment in segments.Where(segment => search.Overlaps(segment.First, segment.Last)))
        {
            yield return (segment.Path, () => ReadSegment(segment with { Last = search.Last }, search));
        }
    }

    private bool HasConflict(string folder) => disk.ListIfPresent(folder).Any(name => name.StartsWith(ConflictMark.Prefix, StringComparison.Ordinal));

    private FoundMessages? ReadArchiveFile(string path, MessageSearch search, long? listedBytes = null)
    {
        using var file = new TolerantFile(disk.Open(path));
        ListedFile? footer = ArchiveFile.ReadFooter(file);
        if (footer is { } range && !search.Overlaps(range.After.Next, range.Through))
        {
            return null;
        }

        long bytes = 0;
        bool IsWanted(ArchiveBlock block) => block.Partition == search.Partition && search.Overlaps(block.FirstIndex, block.LastIndex);

        IEnumerable<ArchivedEntry> entries = IntactBlocks.Read(file, footer?.Bytes ?? listedBytes ?? file.Length, IsWanted)
            .SelectMany(each => Decode(each.Block, each.Stored))
            .Where(entry => search.Overlaps(entry.Entry.Index, entry.Entry.Index))
            .TakeWhile(entry => (bytes += entry.Bytes) - entry.Bytes < IntactEntries.PageBytes);
        return new FoundMessages([.. entries], [], []);
    }

    private FoundMessages ReadSegment(SegmentFile segment, MessageSearch search)
    {
        using TolerantFile file = segment.Open(disk);
        List<LogEntry> entries = [];
        List<TermRange> intact = [];
        long bytes = 0;
        foreach (LogEntry entry in segment.Scan(file, group)
            .Where(record => record.Header.Index >= search.First)
            .TakeWhile(_ => bytes < IntactEntries.PageBytes && intact.Count < TermHistory.RangesMax)
            .Select(record => record.Read())
            .OfType<LogEntry>())
        {
            if (intact is [.., var last] && last.Term == entry.Term && last.Last.Next == entry.Index)
            {
                intact[^1] = last with { Last = entry.Index };
            }
            else
            {
                intact.Add(new TermRange(entry.Term, entry.Index, entry.Index));
            }

            if (IsOfPartition(entry, search))
            {
                entries.Add(entry);
                bytes += entry.Record.Length;
            }
        }

        return new FoundMessages([], entries, intact);
    }
}

/// <summary>Searches the files of all nodes, including this one. It blocks.</summary>
internal delegate IEnumerable<FoundMessages> SearchFiles(MessageSearch search);

/// <summary>Selects a partition's entries in a range of the log. The archive knows a topic by its number, and the log by its name.</summary>
internal sealed record MessageSearch(ArchivedPartition Partition, string Topic, LogIndex First, LogIndex Last)
{
    /// <summary>The search continues after this <see cref="FoundMessages.File"/>.</summary>
    public string AfterFile { get; init; } = "";

    public bool Overlaps(LogIndex first, LogIndex last) => first <= Last && last >= First;
}

/// <summary>The result of a <see cref="MessageSearch"/> in one file.</summary>
/// <param name="Archived">The entries of an archive file, which are committed and have offsets.</param>
/// <param name="Logged">The entries of a segment, which have no offsets, and may never have been committed.</param>
/// <param name="Intact">The ranges in which the segment has no other entry of the partition.</param>
internal sealed record FoundMessages(IReadOnlyList<ArchivedEntry> Archived, IReadOnlyList<LogEntry> Logged, IReadOnlyList<TermRange> Intact)
{
    /// <summary>The path in the data folder.</summary>
    public string File { get; init; } = "";
}

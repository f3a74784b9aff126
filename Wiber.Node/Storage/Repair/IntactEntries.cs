using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>Reads the entries for a repair by file name, so that it works whether the log is open, corrupt or set aside.</summary>
internal static class IntactEntries
{
    /// <summary>Limits a result, except for its last entry.</summary>
    public const int PageBytes = 4 * 1024 * 1024;

    public static readonly IReadOnlyList<string> SetAsideFolders = [ReplacedFolder.Name, $"{CorruptFolder.Name}/{StorageLayout.LogFolder}"];

    /// <summary>Returns the entry with this index and checksum, and then its intact predecessors after an entry, newest first.</summary>
    public static List<LogEntry> Read(IDisk disk, uint group, LogIndex after, LogIndex last, uint checksum)
    {
        foreach (string folder in SetAsideFolders.Prepend(StorageLayout.LogFolder))
        {
            try
            {
                if (SegmentFile.List(disk, folder).FindLast(each => each.First <= last) is { } segment
                    && TakeChain(ReadPage(disk, group, segment with { Last = last }, after), last, checksum) is { Count: > 0 } entries)
                {
                    return entries;
                }
            }
            catch (StorageException exception) when (exception.IsCorruption || exception is FileAccessException)
            {
                // The file is locked, or was removed meanwhile.
            }
        }

        return [];
    }

    /// <summary>Takes entries, newest first, for as long as the checksum chain from the last entry confirms them.</summary>
    public static List<LogEntry> TakeChain(IEnumerable<LogEntry?> entries, LogIndex last, uint checksum)
    {
        var chain = new List<LogEntry>();
        foreach (LogEntry? entry in entries)
        {
            if (entry is null || entry.Index != last || entry.Header.Checksum != checksum)
            {
                break;
            }

            chain.Add(entry);
            (last, checksum) = (last.Previous, entry.Header.Chain);
        }

        return chain;
    }

    private static LogEntry?[] ReadPage(IDisk disk, uint group, SegmentFile segment, LogIndex after)
    {
        using TolerantFile file = segment.Open(disk);
        var page = new Queue<ScannedRecord>();
        foreach (ScannedRecord record in segment.Scan(file, group).Where(record => record.Header.Index > after))
        {
            page.Enqueue(record);
            while (record.Position - page.Peek().Position > PageBytes)
            {
                page.Dequeue();
            }
        }

        return [.. page.Select(record => record.Read()).Reverse()];
    }
}

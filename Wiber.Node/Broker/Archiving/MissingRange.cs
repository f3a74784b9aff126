using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Archiving;

/// <summary>Applied entries that the archive lacks. The blocks and log entries around them bound the offsets that they had.</summary>
internal sealed class MissingRange(ILogReader log, LogIndex after, LogIndex through)
{
    private const int ReadBytes = 64 * 1024;

    /// <summary>Returns false if the range may have a live message of the partition.</summary>
    public bool IsDeadIn(PartitionState partition)
    {
        (long first, long end) = (0, FindOffsetInLog(partition) ?? partition.EndOffset);
        ArchivedPartition key = partition.ArchiveKey;
        foreach (ArchiveFile file in log.Archive.Files)
        {
            if (file.Blocks[file.Seek(key, LogIndex.Zero, 0)..file.Seek(key, LogIndex.MaxValue, 0)] is { IsEmpty: false } blocks)
            {
                first = file.Listed.Through <= after ? blocks[^1].EndOffset : first;
                end = file.Listed.After >= through ? Math.Min(end, blocks[0].FirstOffset) : end;
            }
        }

        return first >= end || partition.CountRetained(first, end) == 0;
    }

    /// <summary>The offset of the log's first entry with a live message after the range; null if none can be read.</summary>
    private long? FindOffsetInLog(PartitionState partition)
    {
        var cursor = new PartitionCursor(partition, partition.StartAtFirst());
        cursor.SkipTo(LogIndex.Max(through, log.PreviousIndex).Next);
        var scanner = new LogScanner(log, [cursor], cursor.Bounds.LastIndex, ReadBytes) { IsForCopy = true };
        try
        {
            return scanner.MoveNext() ? scanner.Messages.BaseOffset : null;
        }
        catch (ArchiveCorruptException)
        {
            return null;
        }
    }
}

using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Archiving;

/// <summary>Finds the retained offsets of archived entries that are in no block. It reads only the files' indexes.</summary>
internal sealed class ArchiveAudit(ILogReader log)
{
    private readonly ArchiveView _archive = log.Archive;

    public IEnumerable<ArchiveGap> FindIn(PartitionState partition)
    {
        ArchivedPartition key = partition.ArchiveKey;
        (LogIndex after, long next) = (LogIndex.Zero, 0);
        foreach (ArchiveFile file in _archive.Files)
        {
            for (int slot = file.Seek(key, LogIndex.Zero, 0), stop = file.Seek(key, LogIndex.MaxValue, 0); slot < stop; slot++)
            {
                ArchiveBlock block = file.Blocks[slot];
                if (partition.CountRetained(next, block.FirstOffset) > 0)
                {
                    yield return new ArchiveGap(key, next, block.FirstOffset, after, block.FirstIndex.Previous);
                }

                (after, next) = (block.LastIndex, block.EndOffset);
            }
        }

        if (after < _archive.Through && FindArchivedEnd(partition) is { } end && partition.CountRetained(next, end) > 0)
        {
            yield return new ArchiveGap(key, next, end, after, _archive.Through);
        }
    }

    /// <summary>The offset after the partition's last archived entry; null if it cannot be read now.</summary>
    private long? FindArchivedEnd(PartitionState partition)
    {
        PartitionBounds bounds = partition.Bounds;
        try
        {
            return bounds.LastIndex <= _archive.Through
                ? bounds.HighWatermark
                : LogOffsets.Find(log, partition, _archive.Through.Next);
        }
        catch (StorageException)
        {
            return null;
        }
    }
}

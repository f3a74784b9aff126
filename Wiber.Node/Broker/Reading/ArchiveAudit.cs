using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Reading;

/// <summary>Finds the retained offsets of archived entries that are in no block. It reads only the files' indexes.</summary>
internal sealed class ArchiveAudit(ILogReader log, ArchiveView archive)
{
    public IEnumerable<ArchiveGap> FindIn(PartitionState partition)
    {
        ArchivedPartition key = partition.ArchiveKey;
        (LogIndex after, long next) = (LogIndex.Zero, 0);
        foreach (ArchiveFile file in archive.Files)
        {
            // A lost file fails its own reads, and its offsets are unknown.
            next = file.IsLost ? long.MaxValue : next;
            for (int slot = file.Seek(key, LogIndex.Zero, 0), stop = file.Seek(key, LogIndex.MaxValue, 0); slot < stop; slot++)
            {
                ArchiveBlock block = file.Blocks[slot];
                if (partition.CountRetained(next, block.FirstOffset) > 0)
                {
                    yield return new ArchiveGap(key, next, block.FirstOffset, after, block.FirstIndex.Previous);
                }

                // A merge can have put both sides of a gap into one block.
                if (partition.CountRetained(block.FirstOffset, block.EndOffset) > block.MessageCount)
                {
                    yield return new ArchiveGap(
                        key, block.FirstOffset, block.EndOffset, block.FirstIndex.Previous, block.LastIndex);
                }

                (after, next) = (block.LastIndex, block.EndOffset);
            }
        }

        if (after < archive.Through && FindArchivedEnd(partition) is { } end && partition.CountRetained(next, end) > 0)
        {
            yield return new ArchiveGap(key, next, end, after, archive.Through);
        }
    }

    /// <summary>The offset after the partition's last archived entry; null if it cannot be read now.</summary>
    private long? FindArchivedEnd(PartitionState partition)
    {
        PartitionBounds bounds = partition.Bounds;
        try
        {
            return bounds.LastIndex <= archive.Through
                ? bounds.HighWatermark
                : LogOffsets.Find(log, partition, archive.Through.Next);
        }
        catch (StorageException)
        {
            return null;
        }
    }
}

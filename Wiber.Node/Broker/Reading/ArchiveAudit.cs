using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Finds the retained offsets that the archive lacks. The files' indexes show the gaps between blocks. A merge can have put both
/// sides of a gap into one block, so each block that omits offsets is audited when it is first read.
/// </summary>
internal sealed class ArchiveAudit(ILogReader log, ArchiveView archive)
{
    /// <summary>Finds the gaps between the entries of a block. It reads the block only if that was not audited yet.</summary>
    public static ArchiveGap[] FindInBlock(
        PartitionState partition, BlockLocation location, Func<IReadOnlyList<ArchivedEntry>> read)
    {
        ArchiveBlock block = location.Block;
        ArchiveGap[]? known = location.File.Gaps[location.Slot];
        if (known is [] || block.MessageCount == block.EndOffset - block.FirstOffset)
        {
            return [];
        }

        // A removal is final, but an offset that is not applied yet will be retained.
        long end = partition.Bounds.HighWatermark;
        return location.File.Gaps[location.Slot] =
        [
            .. (known ?? ListOmitted(block.Partition, read()))
                .Where(gap => gap.EndOffset > end || partition.CountRetained(gap.FirstOffset, gap.EndOffset) > 0),
        ];
    }

    /// <summary>Finds the gaps between blocks, and those inside the audited blocks. It reads no block.</summary>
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

                foreach (ArchiveGap gap in file.Gaps[slot] ?? [])
                {
                    if (partition.CountRetained(gap.FirstOffset, gap.EndOffset) > 0)
                    {
                        yield return gap;
                    }
                }

                (after, next) = (block.LastIndex, block.EndOffset);
            }
        }

        if (after < archive.Through && FindArchivedEnd(partition) is { } end && partition.CountRetained(next, end) > 0)
        {
            yield return new ArchiveGap(key, next, end, after, archive.Through);
        }
    }

    private static IEnumerable<ArchiveGap> ListOmitted(ArchivedPartition key, IReadOnlyList<ArchivedEntry> entries) => entries
        .Zip(entries.Skip(1), (before, after) => new ArchiveGap(
            key, before.EndOffset, after.BaseOffset, before.Entry.Index, after.Entry.Index.Previous))
        .Where(gap => gap.FirstOffset < gap.EndOffset);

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

using Wiber.Client.Messages;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Background.Salvaging;

/// <summary>Determines the offsets of the applied entries of a salvaged log.</summary>
internal sealed class OffsetRecovery(AppliedState state, SalvagedLog log, ArchiveView archive)
{
    /// <summary>Returns the entries in log order.</summary>
    public IEnumerable<LocatedEntry> Run(CancellationToken cancellationToken) =>
        from entry in ReadEntries(cancellationToken)
        group entry by entry.Partition into partition
        let archiveEnd = FindArchiveEnd(partition.Key)
        from span in partition.GroupBy(entry => OffsetSpan.Around(partition.Key, entry.Record.Index))
        from located in Locate([.. span], span.Key.Start, archiveEnd, span.Key.End)
        orderby located.Record.Index
        select located;

    private List<LocatedEntry> ReadEntries(CancellationToken cancellationToken)
    {
        var entries = new List<LocatedEntry>();
        foreach (SalvagedRecord record in log.Records.TakeWhile(record => record.Index <= state.Applied.Index))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (record.Read() is { Kind: EntryKind.Messages } entry
                && MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
                && state.Topics.Find(batch.Topic)?.FindPartition(batch.Partition) is { } partition
                && partition.TryFindEntry(entry.Index, batch.Count, 0, out PartitionEntry found)
                && found.StoredCount > 0)
            {
                entries.Add(new LocatedEntry(record, partition, found.StoredCount, 0));
            }
        }

        return entries;
    }

    /// <summary>If the message after a partition's last block is live, an intact archive lacks it only because it is newer.</summary>
    private OffsetAnchor? FindArchiveEnd(PartitionState partition)
    {
        foreach (ArchiveFile file in archive.Files.Reverse().TakeWhile(file => !file.IsLost))
        {
            int slot = file.Seek(partition.ArchiveKey.Next, LogIndex.Zero, 0) - 1;
            if (slot >= 0 && file.Blocks[slot].Partition == partition.ArchiveKey)
            {
                long end = file.Blocks[slot].EndOffset;
                bool isExact = archive.Marks.OmittedAt <= state.Applied.Index && partition.CountRetained(end, end + 1) > 0;
                return new OffsetAnchor(archive.Through.Next, end, isExact);
            }
        }

        return null;
    }

    /// <summary>A span can start before the log does, so counting also starts at the end of the archive.</summary>
    private IEnumerable<LocatedEntry> Locate(LocatedEntry[] entries, OffsetAnchor start, OffsetAnchor? archiveEnd, OffsetAnchor end) =>
        archiveEnd is { } middle && middle.Index > start.Index
            ? Count(entries, start, end).UnionBy(
                Count([.. entries.Where(entry => entry.Record.Index >= middle.Index)], middle, end), entry => entry.Record.Index)
            : Count(entries, start, end);

    private IEnumerable<LocatedEntry> Count(LocatedEntry[] entries, OffsetAnchor start, OffsetAnchor end) => new OffsetSpan(start, end)
        .Locate([.. entries.Select(entry => (entry.Record.Index, entry.StoredCount))], log.IsIntact)
        .Select(each => entries[each.Position] with { BaseOffset = each.BaseOffset });
}

/// <summary>A log entry with its offsets.</summary>
internal sealed record LocatedEntry(SalvagedRecord Record, PartitionState Partition, int StoredCount, long BaseOffset);

using Wiber.Client.Backups;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Broker.StateMachine;

// What the archiver asks of the broker. All members are thread-safe.
internal sealed partial class MessageBroker
{
    /// <summary>
    /// Whether entries leave the log through the archive. Unlike <see cref="ClusterVersion"/>, this stays true after a restore.
    /// </summary>
    public bool HasArchive => _state.Has(ClusterFeature.Archive);

    /// <summary>The last <see cref="Commands.Reclaim"/> that was applied; 0 if there was none.</summary>
    public LogIndex ReclaimRequestedAt => _state.ReclaimRequestedAt;

    /// <summary>Encodes live messages as archive blocks, and stops after <paramref name="bytesMax"/> uncompressed bytes.</summary>
    public CopyResult Copy(CopyRequest request, BlockSink sink, long bytesMax = long.MaxValue)
    {
        AppliedState state = _state;
        return state.Applied.Index < request.Through
            ? new CopyResult(request.From, $"this node has not applied entry {request.Through}")
            : new MessageCopier(_log, sink, bytesMax).Copy(state.Topics, request);
    }

    /// <summary>
    /// Continues a copy that no single node can continue, by one span of the offset index. Returns the next position, or null if a live
    /// message was not found.
    /// </summary>
    /// <param name="request">The rest of the copy.</param>
    /// <param name="terms">The terms of the applied entries.</param>
    /// <param name="search">Searches the files of all nodes.</param>
    /// <param name="sink">Receives the blocks.</param>
    public CopyPosition? Assemble(CopyRequest request, TermHistory terms, SearchFiles search, BlockSink sink)
    {
        AppliedState state = _state;
        if (state.Applied.Index < LogIndex.Max(request.Through, request.AppliedMin))
        {
            return null;
        }

        (ArchivedPartition key, LogIndex after) = (request.From.Partition, LogIndex.Max(request.After, request.From.After));
        if (state.Topics.Find(key.Topic) is not { } topic
            || topic.FindPartition(key.Partition) is not { } partition
            || after >= LogIndex.Min(request.Through, partition.Bounds.LastIndex))
        {
            return new CopyPosition(key.Next, LogIndex.Zero);
        }

        var span = OffsetSpan.Around(partition, after.Next);
        var copies = new SpanCopies(partition, span, terms);
        if (partition.CountRetained(span.Start.Offset, span.End.Offset) > 0)
        {
            search(new MessageSearch(key, partition.TopicName, span.Start.Index, span.End.Index.Previous)).ToList().ForEach(copies.Add);
        }

        if (copies.Assemble(after, request.Through) is not { } entries)
        {
            return null;
        }

        var blocks = new BlockBuilder(sink);
        entries.ForEach(entry => blocks.Add(key, entry, MessageCopier.BlockBytesOf(topic)));
        blocks.Flush();
        return new CopyPosition(key, LogIndex.Min(request.Through, span.End.Index.Previous));
    }

    /// <summary>An upper bound of the size of the live records after one entry, up to and including another.</summary>
    public long CountLiveBytes(LogIndex after, LogIndex through) =>
        _state.Topics.ToArray().SelectMany(topic => topic.Partitions).Sum(partition => partition.CountBytes(after, through));

    /// <summary>Whether the entries of a range that the archive lacks are proven to have no live message.</summary>
    public bool IsDead(LogIndex after, LogIndex through)
    {
        AppliedState state = _state;
        var range = new MissingRange(_log, after, through);
        return state.Applied.Index >= through && state.Topics.ToArray().SelectMany(topic => topic.Partitions).All(range.IsDeadIn);
    }

    /// <summary>The offsets that would be lost with a block; null if all its messages are removed.</summary>
    public LostOffsets? FindLive(ArchiveBlock block) => FindLive(block.Partition, block.FirstOffset, block.EndOffset);

    /// <summary>Describes a range of offsets, without its end; null if all its messages are removed.</summary>
    public LostOffsets? FindLive(ArchivedPartition key, long first, long end) =>
        _state.Topics.Find(key.Topic)?.FindPartition(key.Partition) is { } partition
        && partition.CountRetained(first, end) is > 0 and var count
            ? new LostOffsets(partition.TopicName, partition.Partition, first, end - 1, count)
            : null;

    /// <summary>Compares an archive with the state. If that lags the archive, a later removal looks like a gap.</summary>
    public ArchiveGap[] FindGaps(ArchiveView archive) =>
        [.. _state.Topics.ToArray().SelectMany(topic => topic.Partitions).SelectMany(new ArchiveAudit(_log, archive).FindIn)];

    /// <summary>Records the gaps inside blocks for the next comparison. Returns false if a block is corrupt.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="readsAll">Whether to audit every block, and not only those whose message count shows a gap.</param>
    /// <param name="cancellationToken">Cancels the reads.</param>
    /// <exception cref="ObjectDisposedException">A file was deleted.</exception>
    public bool AuditBlocks(ArchiveView archive, bool readsAll, CancellationToken cancellationToken = default)
    {
        bool isIntact = true;
        foreach (ArchiveFile file in archive.Files)
        {
            for (int slot = 0; slot < file.Blocks.Length; slot++)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (readsAll || FindLive(file.Blocks[slot])?.Messages > file.Blocks[slot].MessageCount)
                {
                    isIntact &= Audit(new BlockLocation(file, slot));
                }
            }
        }

        return isIntact;
    }

    /// <summary>Records the gaps inside a block in its file. Returns false if the block is corrupt.</summary>
    public bool Audit(BlockLocation location)
    {
        ArchivedPartition key = location.Block.Partition;
        try
        {
            if (_state.Topics.Find(key.Topic)?.FindPartition(key.Partition) is { } partition)
            {
                using var memory = new RentedMemory();
                ArchiveAudit.FindInBlock(partition, location, () => location.File.ReadEntries(location.Slot, memory.Take));
            }

            return true;
        }
        catch (ArchiveCorruptException)
        {
            // The file has recorded it for the repair.
            return false;
        }
    }

    /// <summary>The last entry whose effects a read can have seen. It waits for an entry that is being applied.</summary>
    public LogIndex FindVisibleIndex()
    {
        lock (_applyGate)
        {
            return AppliedIndex;
        }
    }

    /// <summary>The copies that were made so far omit only messages that are dead at this entry.</summary>
    public LogIndex FindOmittedAt() => LogIndex.Max(FindVisibleIndex(), _log.Archive.Marks.OmittedAt);

    public ArchiveUsage MeasureArchive()
    {
        AppliedState state = _state;
        LogIndex applied = state.Applied.Index;
        return ArchiveUsage.Measure(_log.Archive, state.Topics, applied);
    }

    public StorageUsage MeasureTopics(LogUsage log, ArchiveUsage archive) =>
        StorageUsage.Measure(_state.Topics.ToArray(), log, archive);
}

using Wiber.Client.Messages;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Broker.Archiving;

/// <summary>
/// Encodes live messages as archive blocks, whichever tier they are in. Archiving, merging, reclaiming, repairing and serving
/// another node are all this one operation. It reads as a consumer would, so it copies no dead message, but it
/// does not stop at an open transaction.
/// </summary>
/// <param name="log">The log and the archive.</param>
/// <param name="sink">Receives the blocks.</param>
/// <param name="bytesMax">The copy stops after this many bytes, before compression.</param>
internal sealed class MessageCopier(ILogReader log, BlockSink sink, long bytesMax)
{
    private const int ReadBytes = 256 * 1024;
    private const int AttemptsMax = 5;
    private const int BlockBytesMin = 8 * 1024;
    private const int BlockBytesMax = 64 * 1024;

    /// <summary>A read of a whole topic needs one block of each partition, and those should fit the cache together.</summary>
    private const int BlockBytesPerTopic = 4 * 1024 * 1024;

    private readonly BlockBuilder _blocks = new(sink);
    private CopyPosition _position;

    private bool IsFull => _blocks.AddedBytes >= bytesMax;

    /// <param name="topics">The topics of a state that has applied the whole range.</param>
    /// <param name="request">What to copy.</param>
    public CopyResult Copy(TopicTable topics, CopyRequest request)
    {
        CopyResult result = CopyPartitions(topics, request);
        _blocks.Flush();
        return result;
    }

    public static int BlockBytesOf(TopicState topic) =>
        Math.Clamp(BlockBytesPerTopic / topic.Partitions.Count, BlockBytesMin, BlockBytesMax);

    /// <summary>Erases the messages that cannot be read. A duplicate that was not stored may repeat a deleted payload.</summary>
    public static ArchivedEntry ToArchived(LogEntry entry, in MessageBatchReader batch, PartitionEntry messages)
    {
        if (messages.Skipped is not null || !messages.IsWhole)
        {
            Proposal erased = Proposal.Of(entry.Kind, StoredBatch.Of(entry, batch, messages, rewinds: default).Body.Span);
            erased.Time = entry.Header.Time;
            entry = LogEntry.Seal(erased, entry.Index, entry.Term, entry.Header.Group, entry.Header.Chain);
        }

        byte[] removed = messages.IsWhole
            ? []
            : ArchivedEntry.MarkRemoved(messages.BaseOffset, messages.StoredCount, offset => !messages.IsReadable(offset));
        return new ArchivedEntry(entry, messages.BaseOffset, messages.StoredCount, removed);
    }

    private CopyResult CopyPartitions(TopicTable topics, CopyRequest request)
    {
        foreach (TopicState topic in topics.ToArray())
        {
            int blockBytes = BlockBytesOf(topic);
            foreach (PartitionState partition in topic.Partitions.Where(each => request.Includes(each.ArchiveKey)))
            {
                LogIndex done = partition.ArchiveKey == request.From.Partition ? request.From.After : LogIndex.Zero;
                _position = new CopyPosition(partition.ArchiveKey, LogIndex.Max(request.After, done));
                string? failure = CopyPartition(partition, request.Through, blockBytes);
                if (failure is not null || IsFull)
                {
                    return new CopyResult(_position, failure);
                }
            }
        }

        return default;
    }

    /// <summary>Returns why the partition cannot be read, or null.</summary>
    private string? CopyPartition(PartitionState partition, LogIndex through, int blockBytes)
    {
        try
        {
            for (int failures = 0; failures < AttemptsMax;)
            {
                CopyPosition before = _position;
                if (TryScan(partition, through, blockBytes))
                {
                    return null;
                }

                failures = _position == before ? failures + 1 : 0;
            }

            return $"this node lacks the entries of {partition.TopicName}/{partition.Partition} after entry {_position.After}";
        }
        catch (ArchiveCorruptException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>Returns false if entries were removed during the scan.</summary>
    private bool TryScan(PartitionState partition, LogIndex through, int blockBytes)
    {
        if (_position.After >= through || partition.Bounds.LastIndex <= _position.After)
        {
            return true;
        }

        var cursor = new PartitionCursor(partition, partition.StartAtFirst());
        cursor.SkipTo(_position.After.Next);
        using var memory = new RentedMemory();
        var scanner = new LogScanner(log, [cursor], LogIndex.Min(through, cursor.Bounds.LastIndex), ReadBytes, memory.Take)
        {
            IsForCopy = true,
        };
        while (!IsFull && scanner.MoveNext())
        {
            _blocks.Add(partition.ArchiveKey, ToArchived(scanner.Entry, scanner.OpenBatch(), scanner.Messages), blockBytes);
            _position = _position with { After = scanner.Entry.Index };
            cursor.Want(cursor.ScanOffset);
        }

        return !scanner.IsCutShort;
    }
}

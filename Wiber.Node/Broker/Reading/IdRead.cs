using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Reads the messages with one id without looking through the log: the one that its sender gave the id, and the one whose id is
/// made from its place in the log, if it has none of its own.
/// </summary>
internal sealed class IdRead(ILogReader log, TopicRead read, IReadOnlyList<PartitionState> partitions, LogIndex last)
{
    private const int ReadBytes = 64 * 1024;

    private readonly List<StoredMessage> _found = [];

    /// <summary>The messages in the order of the log.</summary>
    public IReadOnlyList<StoredMessage> Messages =>
        [.. _found.DistinctBy(message => message.Place).OrderBy(message => message.Place)];

    /// <summary>Runs; false if something was removed meanwhile.</summary>
    /// <param name="known">Where the message is whose sender gave it the id, if there is one.</param>
    public bool TryRun(MessagePlace? known)
    {
        if (known is { } place
            && partitions.FirstOrDefault(partition => partition.Partition == place.Partition) is { } itsPartition
            && !TryTakeFrom(itsPartition, place.Offset, place.Offset, LogIndex.Zero, last))
        {
            return false;
        }

        return !LogPlace.TryParse(read.Filter.Id, out LogPlace made)
            || FindPartitions(made.Index).All(partition => partition.FindAtOrBefore(made.Index) is not { } item
                || TryTakeFrom(partition, item.BaseOffset, long.MaxValue, made.Index, made.Index));
    }

    /// <summary>The partitions that an entry may belong to. The archive knows only which blocks span its index.</summary>
    private IEnumerable<PartitionState> FindPartitions(LogIndex index)
    {
        if (index > last || index == LogIndex.Zero)
        {
            return [];
        }

        if (log.Read(index, index, ReadBytes) is not [var entry])
        {
            return partitions.Where(partition => partition.FirstEntry <= index);
        }

        if (entry.Kind != EntryKind.Messages
            || !MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
            || Encoding.ASCII.GetString(batch.Topic) != read.Topic)
        {
            return [];
        }

        int number = batch.Partition;
        return partitions.Where(partition => partition.Partition == number);
    }

    /// <summary>Looks through the entries of a partition in a range of the log, from the one with an offset on.</summary>
    private bool TryTakeFrom(PartitionState partition, long offset, long lastOffset, LogIndex from, LogIndex through)
    {
        var cursor = new PartitionCursor(partition, partition.StartAtOffset(offset));
        cursor.SkipTo(from);
        var scanner = new LogScanner(log, [cursor], through, ReadBytes);
        var matcher = new EntryMatcher(read, new ReadBudget());
        while (cursor.Next <= lastOffset && scanner.MoveNext())
        {
            matcher.TakeAll(scanner, message =>
            {
                _found.Add(message);
                return true;
            });
            cursor.Want(cursor.ScanOffset);
        }

        return !scanner.IsCutShort;
    }
}

using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Finds a partition's offset at a log index. Log entries do not contain their offsets, and the archive omits dead entries, so a
/// scan that enters the log between two items of the offset index counts backwards from the later item.
/// </summary>
internal static class LogOffsets
{
    private const int ReadBytes = 128 * 1024;

    /// <summary>The offset of the first message stored at or after an entry; null if entries were removed meanwhile.</summary>
    public static long? Find(ILogReader log, PartitionState partition, LogIndex from)
    {
        byte[] topic = Encoding.ASCII.GetBytes(partition.TopicName);
        uint tag = EntryTag.Of(topic, partition.Partition);
        var memory = new ReusedMemory();
        (LogIndex last, long offset) = partition.FindSpanEnd(from);
        for (LogIndex next = from; next <= last;)
        {
            if (log.Read(next, last, new TagRange(tag, tag), ReadBytes, memory.Take) is not { } read)
            {
                return null;
            }

            foreach (LogEntry entry in read.Entries)
            {
                if (MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _)
                    && batch.Partition == partition.Partition
                    && batch.Topic.SequenceEqual(topic))
                {
                    if (!partition.TryFindSkipped(entry.Index, out SkippedPositions? skipped))
                    {
                        return null;
                    }

                    offset -= skipped?.StoredCount(batch.Count) ?? batch.Count;
                }
            }

            next = read.Through.Next;
        }

        return offset;
    }
}

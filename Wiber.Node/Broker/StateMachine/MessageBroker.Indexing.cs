using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.StateMachine;

// The keys of messages that were stored before compaction was enabled. All members are thread-safe.
internal sealed partial class MessageBroker
{
    private const int IndexReadBytesMax = 4 * 1024 * 1024;

    /// <summary>The partitions of compacted topics whose key index is incomplete.</summary>
    public IEnumerable<PartitionState> ListUnindexed() => _state.Topics.ToArray()
        .Where(topic => topic.Config.Compaction is not null)
        .SelectMany(topic => topic.Partitions)
        .Where(partition => !partition.HasKeyIndex);

    /// <summary>The number of offsets that the key index of a compacted topic lacks.</summary>
    public long CountUnindexed(string topic) => _state.Topics.Find(topic)?.Partitions
        .Sum(each => each.HasKeyIndex ? 0 : Math.Max(1, each.EndOffset - Math.Max(0, each.PlainFrom))) ?? 0;

    /// <summary>Reads the next chunk of a partition's keys; null if there is none, or if this node cannot read all of it.</summary>
    public IndexKeys? PlanIndexing(PartitionState partition, int messagesMax)
    {
        if (_state.Topics.Find(partition.Topic)?.Config.Compaction is null || partition.FindUnindexed() is not { } range)
        {
            return null;
        }

        var read = new TopicRead
        {
            Topic = partition.TopicName, Partition = partition.Partition, MessagesMax = messagesMax, BytesMax = IndexReadBytesMax,
        };
        TopicReadResult page = _reader.Read(read, [partition], TopicCursor.At(partition.Partition, range.Start));
        long to = Math.Min(range.End, page.Next[partition.Partition]);
        var chunk = new IndexKeys(
            partition.Topic,
            partition.Partition,
            range.Start,
            to,
            [.. page.Messages.Where(message => message.Offset < to).Select(message => DescribeKey(partition, message))]);
        return to > range.Start && partition.IsNextChunk(chunk) ? chunk : null;
    }

    private (KeyHash Key, KeyPlace Place) DescribeKey(PartitionState partition, StoredMessage stored)
    {
        MessageView message = stored.Open();
        bool hasKey = message.Has(MessageFields.Key);
        int bytes = hasKey && message.IsPayloadNull ? KeyIndex.EncodeTombstone(stored.Bytes, _state) : stored.Bytes;
        return (
            hasKey && SentBackMark.FindAddressee(message, partition.TopicName) is null
                ? KeyHash.Of(partition.Topic, partition.Partition, message.Key)
                : new KeyHash(partition.Topic, 0, hasKey ? IndexKeys.SupersededMark : IndexKeys.KeylessMark),
            new KeyPlace(partition.Partition, stored.Offset, bytes));
    }
}

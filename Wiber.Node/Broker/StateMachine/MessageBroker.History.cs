using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    /// <summary>About the distance between two items of an offset index.</summary>
    private const int SharedEndPageBytes = (int)BrokerLimits.PartitionBytesPerIndexItem;

    public ClusterHistory History => _state.Horizon.History;

    /// <summary>Null if the broker is not part of a running node.</summary>
    public LogOrigin? Origin { private get; init; }

    /// <summary>
    /// The id of the cluster's history; null until the history has begun, and while the state may still be
    /// that of a backup.
    /// </summary>
    public ulong? HistoryId => Origin is not { HasJoined: false } && Supports(ClusterFeature.Histories) ? _state.Horizon.RaisedId : null;

    /// <summary>
    /// The offset of the first message that a partition has received since the cluster was restored, or its end. A reader of the
    /// parent history skips no message if it continues at or before this offset.
    /// </summary>
    public long FindRestoredEnd(string topic, int partition) => FindOffsetAfter(topic, partition, History.RestoredTo);

    /// <summary>The offset of a partition's first message after a log entry, or its end.</summary>
    public long FindOffsetAfter(string topic, int partition, LogIndex index)
    {
        long offset = _state.Topics.Find(topic)?.FindPartition(partition)?.FindFirstOffsetAfter(index) ?? 0;
        var read = new TopicRead
        {
            Topic = topic,
            Partition = partition,
            MessagesMax = BrokerLimits.ReadMessagesMax,
            BytesMax = SharedEndPageBytes,
        };
        while (true)
        {
            TopicReadResult page = Find(read, TopicCursor.At(partition, offset));
            if (page.Messages.SkipWhile(message => message.Entry.Index <= index).ToArray() is [var first, ..])
            {
                return first.Offset;
            }

            if (page.Next[partition] <= offset)
            {
                return offset;
            }

            offset = page.Next[partition];
        }
    }
}

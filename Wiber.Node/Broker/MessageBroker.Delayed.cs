using Wiber.Client.Api;
using Wiber.Node.Broker.Reading;

namespace Wiber.Node.Broker;

internal sealed partial class MessageBroker
{
    /// <summary>
    /// The first offset, at or after one, of a delayed message that is still waiting; or the end of their partition.
    /// </summary>
    public long FindWaiting(long offset) =>
        _state.Topics.Find(PlannedDelivery.WaitingTopic)?.Partitions[0].SkipDeleted(offset) ?? offset;

    /// <summary>
    /// Whether the topic that a delayed message was sent to was deleted. A topic that was created after the message is another
    /// topic.
    /// </summary>
    public bool HasLostTarget(StoredMessage waiting, PlannedDelivery planned) =>
        _state.Topics.Find(planned.Topic) is not { } topic
        || topic.Partitions[0].CreatedAt > waiting.Entry.Index
        || planned.Partition >= topic.Partitions.Count;
}

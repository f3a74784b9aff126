using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Schedules;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    /// <summary>The schedules, as of the last entry applied.</summary>
    public ScheduleTable Schedules => _state.Schedules;

    /// <summary>A value that changes after each deletion of a topic.</summary>
    public ulong TopicDeletionMark => _state.Horizon.DeletionId;

    /// <summary>
    /// The first offset, at or after one, of a delayed message that is still waiting; or the end of their partition.
    /// </summary>
    public long FindWaiting(long offset) =>
        _state.Topics.Find(PlannedDelivery.WaitingTopic)?.Partitions[0].SkipDeleted(offset) ?? offset;

    /// <summary>
    /// The id with which a delayed message is delivered if its sender gave it none. The log position alone recurs in other
    /// clusters, whose messages a mirror may bring, so the time is added.
    /// </summary>
    public string GenerateDelayedId(in MessageView message, LogIndex index, int position, long? timestampUs) =>
        message.Has(MessageFields.Id)
            ? MessageId.ToString(message, index, position)
            : string.Create(CultureInfo.InvariantCulture, $"{MessageId.ToString(message, index, position)}-{timestampUs:x}");

    /// <summary>Whether an entry can date from a cluster version without histories, whose first epoch is 0.</summary>
    public bool MayPredateHistories(LogIndex index) => History.FirstEpoch == 0 || index <= _state.Horizon.RaisedAt;

    public StoredMessage? FindMessageById(string topic, string id) =>
        _state.Topics.Find(topic) is { } found && FindId(found.Number, Encoding.UTF8.GetBytes(id)) is { } place
            ? FindMessage(topic, place.Partition, place.Offset)
            : null;

    /// <summary>
    /// The number of the topic that a delayed message was sent to, or null if that topic was deleted. A topic that was created
    /// after the message is another topic.
    /// </summary>
    public int? FindTarget(StoredMessage waiting, PlannedDelivery planned) =>
        _state.Topics.Find(planned.Topic) is { } topic
        && topic.Partitions[0].CreatedAt <= waiting.Entry.Index
        && (planned.Partition ?? 0) < topic.Partitions.Count
            ? topic.Number
            : null;

    public bool HasLostTarget(StoredMessage waiting, PlannedDelivery planned) => FindTarget(waiting, planned) is null;
}

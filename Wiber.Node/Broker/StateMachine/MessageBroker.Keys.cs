using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.StateMachine;

// A key across the partitions of a compacted topic. All members are thread-safe.
internal sealed partial class MessageBroker
{
    /// <summary>
    /// Lists the latest message of a key in each partition, newest first. Of several, it omits those that an open transaction hides.
    /// </summary>
    public List<KeyPlace> ListLatest(string topic, ReadOnlySpan<byte> key)
    {
        List<KeyPlace> latest = FindLatest(_state.Topics.Find(topic), key);
        if (latest.Count < 2)
        {
            return latest;
        }

        // Only the log has the order of messages in different partitions.
        return
        [
            .. latest.Select(place => (Place: place, Entry: FindMessage(topic, place.Partition, place.Offset)?.Entry.Index.Value))
                .Where(each => each.Entry is not null)
                .OrderByDescending(each => each.Entry)
                .Select(each => each.Place),
        ];
    }

    /// <summary>
    /// Returns the deletions of the values that the keys of a stored batch still have in other partitions than their newest message.
    /// A tombstone there would not do: it would become the key's newest message.
    /// </summary>
    public List<DeleteMessage> PlanOutdated(ApplyOutcome? outcome)
    {
        var deletions = new HashSet<DeleteMessage>();
        if (outcome is { IsStored: true } && _state.Topics.Find(outcome.Topic) is { Config.FollowsKeys: true } topic)
        {
            for (MessageBatchReader batch = outcome.OpenBatch(); batch.MoveNext();)
            {
                deletions.UnionWith(ListLatest(topic.Name, batch.Current.Key).Skip(1)
                    .Where(place => !place.IsTombstone)
                    .Select(place => new DeleteMessage(topic.Number, place.Partition, place.Offset)));
            }
        }

        return [.. deletions];
    }

    /// <summary>Lists the partitions that know a producer's sequence number.</summary>
    public int[] FindSequence(string topic, ulong producerId, ulong sequence)
    {
        lock (_applyGate)
        {
            return
            [
                .. (_state.Topics.Find(topic)?.Partitions ?? [])
                    .Where(each => each.Producers.Find(producerId)?.Find(sequence, _state.Store, _state.Batches, out _) == SequenceMatch.Seen)
                    .Select(each => each.Partition),
            ];
        }
    }

    private List<KeyPlace> FindLatest(TopicState? topic, ReadOnlySpan<byte> key)
    {
        lock (_applyGate)
        {
            // A snapshot may have replaced the topic, or an entry disabled compaction.
            bool isIndexed = topic is not null && _state.Topics.Find(topic.Number) == topic && topic.Partitions.All(each => each.HasKeyIndex);
            return isIndexed ? _state.Keys.FindAll(topic!.Partitions, key) : [];
        }
    }
}

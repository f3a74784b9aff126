using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Broker.StateMachine;

// A key across the partitions of a compacted topic. All members are thread-safe.
internal sealed partial class MessageBroker
{
    /// <summary>Lists the latest message of a key in each partition, newest first. Of several, it omits the undecided ones.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="key">The key.</param>
    /// <param name="isBlocked">
    /// Whether an open transaction keeps a write from replacing the key in all partitions: an undecided message can mask a value,
    /// and a value past the stable offset cannot be deleted.
    /// </param>
    public List<KeyPlace> ListLatest(string topic, ReadOnlySpan<byte> key, out bool isBlocked)
    {
        isBlocked = false;
        TopicState? found = _state.Topics.Find(topic);
        List<KeyPlace> latest;
        List<KeyPlace> unstable;
        lock (_applyGate)
        {
            latest = FindLatest(found, key);
            if (latest.Count < 2)
            {
                return latest;
            }

            unstable = latest.FindAll(place => place.Offset >= found!.Partitions[place.Partition].StableOffset);
        }

        // Only the log has the order of messages in different partitions.
        List<KeyPlace> ordered =
        [
            .. latest.Select(place => (Place: place, Entry: FindCommittedEntry(topic, place)))
                .Where(each => each.Entry is not null)
                .OrderByDescending(each => each.Entry)
                .Select(each => each.Place),
        ];
        isBlocked = unstable.Exists(place => !ordered.Contains(place) || (place != ordered[0] && !place.IsTombstone));
        return ordered;
    }

    /// <summary>Whether a write of a key must wait for an open transaction. See <see cref="ListLatest"/>.</summary>
    public bool IsKeyBlocked(string topic, ReadOnlySpan<byte> key)
    {
        bool isBlocked = false;
        if (_state.Topics.Find(topic) is { Config.FollowsKeys: true } found && found.Partitions.Any(each => each.HasOpenTransaction))
        {
            ListLatest(topic, key, out isBlocked);
        }

        return isBlocked;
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

    private ulong? FindCommittedEntry(string topic, KeyPlace place)
    {
        var read = new TopicRead { Topic = topic, Partition = place.Partition, MessagesMax = 1, BytesMax = 1, SkipsTransactions = true };
        return Find(read, TopicCursor.At(place.Partition, place.Offset)).Messages is [var found] && found.Offset == place.Offset
            ? found.Entry.Index.Value
            : null;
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

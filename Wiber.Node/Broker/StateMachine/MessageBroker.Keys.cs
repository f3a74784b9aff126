using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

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
            .. latest.Select(place => (Place: place, Entry: FindCommittedEntry(found!.Partitions[place.Partition], place.Offset)))
                .Where(each => each.Entry is not null)
                .OrderByDescending(each => each.Entry!.Value.Value)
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

    private LogIndex? FindCommittedEntry(PartitionState partition, long offset)
    {
        if (partition.EntryRanges.Find(offset) is { } cached)
        {
            return cached;
        }

        var read = new TopicRead { Topic = partition.TopicName, Partition = partition.Partition, MessagesMax = 1, BytesMax = 1, SkipsTransactions = true };
        if (Find(read, TopicCursor.At(partition.Partition, offset)).Messages is not [var found] || found.Offset != offset)
        {
            return null;
        }

        // An entry is committed as a whole, and its messages have consecutive offsets unless it has duplicates.
        LogIndex entry = found.Entry.Index;
        if (partition.TryFindSkipped(entry, out SkippedPositions? skipped) && skipped is null
            && MessageBatchReader.TryOpen(found.Entry.Body.Span, out MessageBatchReader batch, out _))
        {
            partition.EntryRanges.Add(offset - found.Position, batch.Count, entry);
        }

        return entry;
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

using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Topics;

/// <summary>
/// Finds the latest message of each key of the compacted partitions. The rows are in the state store, and only those of the last
/// checkpoints are in memory. A row counts only while <see cref="LiveOffsets"/> has its message, so each node deletes stale rows
/// at its own pace. For the applying thread.
/// </summary>
internal sealed class KeyIndex(IBrokerStore store, Dictionary<KeyHash, KeyPlace> first)
{
    private Dictionary<KeyHash, KeyPlace> _current = first;
    private Dictionary<KeyHash, KeyPlace>? _writing;

    /// <summary>The negated size of a tombstone, or 0 in a cluster that does not record it yet.</summary>
    public static int EncodeTombstone(int bytes, IPartitionContext state) =>
        state.Has(ClusterFeature.TombstoneSizes) ? -bytes : 0;

    /// <summary>Starts to collect the rows of the next checkpoint.</summary>
    public void Freeze(Dictionary<KeyHash, KeyPlace> next)
    {
        // Growing by doubling would leave as much garbage on the large object heap as the dictionary needs.
        next.EnsureCapacity(_current.Count + (_current.Count / 8));
        (_writing, _current) = (_current, next);
    }

    /// <summary>Releases the frozen rows, which are in the store now.</summary>
    public void Written() => _writing = null;

    /// <summary>
    /// Records the messages of an entry. Call it before the partition's end moves, so that no reader skips them. After an
    /// open transaction, or while the index is being completed, their keys are held.
    /// </summary>
    public void Add(
        PartitionState partition, LogEntry entry, MessageBatchReader batch, SkippedPositions? skipped, IPartitionContext state)
    {
        BrokerChanges changes = state.Changes;
        long offset = partition.EndOffset;
        bool isComplete = partition.HasKeyIndex;
        int headerShare = LogRecordHeader.Bytes / batch.Count;
        List<(KeyHash, KeyPlace)>? held = partition.HasOpenTransaction || !isComplete ? new(batch.Count) : null;
        while (batch.MoveNext())
        {
            if (skipped?.Contains(batch.Position) is true)
            {
                continue;
            }

            KeyHash key = KeyHash.Of(partition.Topic, partition.Partition, batch.Current.Key);
            int bytes = headerShare + batch.CurrentRange.GetOffsetAndLength(entry.Body.Length).Length;
            var message = new KeyPlace(
                partition.Partition, offset++, batch.Current.IsPayloadNull ? EncodeTombstone(bytes, state) : bytes);
            held?.Add((key, message));
            if (isComplete)
            {
                partition.AddLatest(message, held is null ? Replace(key, message) : null, changes);
            }
        }

        if (held is [_, ..])
        {
            partition.Hold(new HeldKeys(held), changes.Transactions);
        }

        if (!isComplete && partition.HeldKeyCount > UnindexedTail.HeldKeysMax)
        {
            partition.StopIndexing(changes);
        }
    }

    /// <summary>Records keys that were held, in the order of their offsets.</summary>
    public void Add(PartitionState partition, HeldKeys keys, BrokerChanges changes)
    {
        foreach ((KeyHash key, KeyPlace message) in keys.Messages)
        {
            if (Replace(key, message) is { } previous)
            {
                partition.Supersede(previous, changes);
            }
        }
    }

    /// <summary>Records the latest message of a key, and returns the previous one.</summary>
    public KeyPlace? Replace(KeyHash key, KeyPlace message)
    {
        KeyPlace? previous = Find(key);
        _current[key] = message;
        return previous;
    }

    /// <summary>The offset of a key's latest message; null if there is none, or if it was removed.</summary>
    public long? FindLatest(PartitionState partition, ReadOnlySpan<byte> key) =>
        Find(KeyHash.Of(partition.Topic, partition.Partition, key)) is { } found && partition.IsLatest(found.Offset)
            ? found.Offset
            : null;

    /// <summary>
    /// Whether a key's latest message has an offset, or the key has no value if that offset is <see cref="OutgoingMessage.NoValue"/>.
    /// Nothing matches while an open transaction has written that message.
    /// </summary>
    public bool Matches(PartitionState partition, ReadOnlySpan<byte> key, long expectedOffset)
    {
        KeyHash hash = KeyHash.Of(partition.Topic, partition.Partition, key);
        bool expectsNoValue = expectedOffset == OutgoingMessage.NoValue;
        return (partition.FindHeld(hash, out bool isUndecided) ?? Find(hash)) is { } latest && partition.IsLatest(latest.Offset)
            ? !isUndecided && (latest.Offset == expectedOffset || (expectsNoValue && latest.IsTombstone))
            : expectsNoValue;
    }

    /// <summary>The latest message of a key in each partition that has one, even if an open transaction hides it.</summary>
    public List<KeyPlace> FindAll(IReadOnlyList<PartitionState> partitions, ReadOnlySpan<byte> key)
    {
        var found = new List<KeyPlace>();
        KeyHash unplaced = KeyHash.Of(partitions[0].Topic, key);
        foreach (PartitionState partition in partitions)
        {
            KeyHash hash = unplaced.In(partition.Partition);
            if ((partition.FindHeld(hash, out _) ?? Find(hash)) is { } latest && partition.IsLatest(latest.Offset))
            {
                found.Add(latest);
            }
        }

        return found;
    }

    private KeyPlace? Find(KeyHash key) =>
        _current.TryGetValue(key, out KeyPlace place) || (_writing is not null && _writing.TryGetValue(key, out place))
            ? place
            : store.FindKey(key);
}

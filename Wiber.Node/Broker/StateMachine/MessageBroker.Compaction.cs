using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

// Compacted topics. All members are thread-safe.
internal sealed partial class MessageBroker
{
    /// <summary>The commands for the compacted partitions that are due.</summary>
    /// <param name="findExpired">Returns the latest timestamp of entries that have an age in milliseconds.</param>
    /// <param name="sealedThrough">The last entry before the active segment. Later messages stay.</param>
    public IReadOnlyList<CompactPartitions> PlanCompaction(Func<long, Timestamp> findExpired, LogIndex sealedThrough) =>
        CompactionPlanner.Plan(_state.Topics, findExpired, sealedThrough);

    /// <inheritdoc cref="CompactionPlanner.PlanReclaim"/>
    public IReadOnlyList<CompactPartitions> PlanReclaim(Func<long, Timestamp> findExpired) =>
        CompactionPlanner.PlanReclaim(_state.Topics, findExpired);

    /// <summary>The offset of a key's latest message, or null if there is none or the partition has no key index.</summary>
    public long? FindLatestOffset(string topic, int partition, byte[] key)
    {
        lock (_applyGate)
        {
            return _state.Topics.Find(topic)?.FindPartition(partition) is { HasKeyIndex: true } found ? _state.Keys.FindLatest(found, key) : null;
        }
    }

    private TopicReadResult ReadCurrent(TopicRead read, IReadOnlyList<PartitionState> partitions, TopicCursor from) =>
        TryReadValue(read, partitions, message => message.Offset >= from[message.Partition])
        ?? ScanCurrent(partitions, snapshot => ReadForward(read with { Snapshot = snapshot }, partitions, from));

    private TopicReadResult ReadCurrent(TopicRead read, IReadOnlyList<PartitionState> partitions, LogPlace before) =>
        TryReadValue(read, partitions, message => message.Place < before)
        ?? ScanCurrent(partitions, snapshot => ReadBackward(read with { Snapshot = snapshot }, partitions, before));

    private TopicReadResult ScanCurrent(IReadOnlyList<PartitionState> partitions, Func<CurrentValues, TopicReadResult> scan)
    {
        CurrentValues snapshot;
        lock (_applyGate)
        {
            snapshot = new CurrentValues(partitions);
        }

        using (snapshot)
        {
            return snapshot.Limit(scan(snapshot));
        }
    }

    /// <summary>Like <see cref="TryReadLatest"/>, but omits a tombstone, and applies the rest of the filter.</summary>
    private TopicReadResult? TryReadValue(TopicRead read, IReadOnlyList<PartitionState> partitions, Func<StoredMessage, bool> isInRange)
    {
        if (TryReadLatest(read, partitions) is not { } result)
        {
            return null;
        }

        bool isMatch = result.Messages is [var latest]
            && isInRange(latest)
            && !latest.Open().IsPayloadNull
            && read.Filter.MatchesTime(latest.ClusterTimeUs)
            && read.Filter.Matches(latest.Open(), latest.Entry.Index, latest.Position);
        return result with { Messages = isMatch ? result.Messages : [], Before = null, IsComplete = true };
    }

    /// <summary>Reads the latest message of a key through the key index. Returns null if the read must scan instead.</summary>
    private TopicReadResult? TryReadLatest(TopicRead read, IReadOnlyList<PartitionState> partitions)
    {
        if (read.Filter.Key is null || !partitions.All(each => each.HasKeyIndex))
        {
            return null;
        }

        (PartitionState Partition, PartitionBounds Bounds, long? Offset)[] found;
        lock (_applyGate)
        {
            // A snapshot may have replaced the partitions, or an entry disabled compaction.
            if (_state.Topics.Find(partitions[0].Topic)?.FindPartition(partitions[0].Partition) != partitions[0]
                || !partitions.All(each => each.HasKeyIndex))
            {
                return null;
            }

            found = [.. partitions.Select(each => (each, each.Bounds, _state.Keys.FindLatest(each, read.Filter.Key)))];
        }

        TopicCursor next = TopicCursor.Start;
        StoredMessage? latest = null;
        foreach ((PartitionState partition, PartitionBounds bounds, long? offset) in found)
        {
            next[partition.Partition] = bounds.EndOffset;
            if (offset is null)
            {
                continue;
            }

            // Compaction or retention may have removed the message since the lookup.
            var from = TopicCursor.At(partition.Partition, offset.Value);
            if (_reader.Read(read with { Filter = ReadFilter.None, MessagesMax = 1 }, [partition], from).Messages is not [var message]
                || message.Offset != offset)
            {
                return null;
            }

            latest = latest is { } other && other.Entry.Index > message.Entry.Index ? other : message;
        }

        return new TopicReadResult
        {
            Status = ReadStatus.Found,
            Messages = latest is { } newest ? [newest] : [],
            Next = next,
            Before = latest?.Place,
            IsComplete = latest is null,
            Bounds = found[0].Bounds,
            Through = found.Max(each => each.Bounds.LastIndex),
        };
    }
}

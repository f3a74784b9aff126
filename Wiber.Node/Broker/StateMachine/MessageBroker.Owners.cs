using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Owners;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    /// <summary>The owners and quotas, as of the last entry applied.</summary>
    public OwnerTable Owners => _state.Owners;

    /// <summary>The messages that count against <see cref="BrokerLimits.HolesMax"/>.</summary>
    public int HoleCount => _state.Topics.HoleCount;

    public long DelayedCount => FindTopic(PlannedDelivery.WaitingTopic)?.Partitions[0].MessageCount ?? 0;

    /// <inheritdoc cref="AppliedState.Contains"/>
    public bool Contains(OwnedResource resource, string name) => _state.Contains(resource, name);

    /// <summary>The bytes of a topic's messages that count against a quota; 0 if it does not exist.</summary>
    /// <param name="name">The topic.</param>
    /// <param name="now">Reads the time for its compaction lag.</param>
    /// <param name="visited">Grows by the partitions and blocks that were visited.</param>
    public long MeasureTopic(string name, Func<Timestamp> now, ref long visited)
    {
        long bytes = 0;
        if (_state.Topics.Find(name) is { } topic)
        {
            foreach (PartitionState partition in topic.Partitions)
            {
                visited++;
                bytes += topic.Config.Compaction is { } config
                    ? partition.MeasureCompacted(config, now, ref visited)
                    : partition.KeptBytes;
            }
        }

        return bytes;
    }

    /// <summary>Whether the tombstones of a batch delete values of at least half their own size.</summary>
    public bool DeletesValues(MessageBatchReader batch)
    {
        lock (_applyGate)
        {
            if (_state.Topics.Find(batch.Topic)?.FindPartition(batch.Partition) is not { HasKeyIndex: true } partition)
            {
                return false;
            }

            PartitionState[] partitions = [partition];
            var deleted = new HashSet<KeyPlace>();
            long addedBytes = 0;
            while (batch.MoveNext())
            {
                addedBytes += batch.CurrentBytes.Length;
                if (_state.Keys.FindAll(partitions, batch.Current.Key) is [{ IsTombstone: false } latest])
                {
                    deleted.Add(latest);
                }
            }

            return 2 * deleted.Sum(value => (long)value.Bytes) >= addedBytes;
        }
    }

    /// <summary>Whether the same messages are stored under the batch's producer id and sequence number.</summary>
    public bool IsRetry(MessageBatchReader batch)
    {
        lock (_applyGate)
        {
            return _state.Topics.Find(batch.Topic)?.FindPartition(batch.Partition)?.Producers.Find(batch.ProducerId) is { } producer
                && producer.Find(batch.Sequence, _state.Store, _state.Batches, out ProducedBatch original) == SequenceMatch.Seen
                && BatchSummary.TryRead(batch, out BatchSummary summary, out _)
                && summary.Fingerprint == original.Fingerprint;
        }
    }
}

using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Duplicates;
using Wiber.Node.Broker.Owners;

namespace Wiber.Node.Broker;

internal sealed partial class MessageBroker
{
    /// <summary>The owners and quotas, as of the last entry applied.</summary>
    public OwnerTable Owners => _state.Owners;

    /// <summary>The messages that count against <see cref="BrokerLimits.HolesMax"/>.</summary>
    public int HoleCount => _state.Topics.HoleCount;

    public long DelayedCount => FindTopic(PlannedDelivery.WaitingTopic)?.Partitions[0].MessageCount ?? 0;

    /// <inheritdoc cref="AppliedState.Contains"/>
    public bool Contains(OwnedResource resource, string name) => _state.Contains(resource, name);

    /// <summary>The bytes of a topic's messages; 0 if it does not exist.</summary>
    public long MeasureTopic(string name) => _state.Topics.Find(name) is { } topic ? CountBytes(topic.Number) : 0;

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

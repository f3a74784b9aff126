using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.StateMachine;

// Batches of producers that number their messages one by one, as those of Kafka do. Several of them are under way at a time, so
// if one is refused, those behind it must be, until it comes again.
internal sealed partial class BatchApplier
{
    private ApplyOutcome ApplyNumbered(ApplyStep step, MessageBatchReader batch, BatchSummary summary, RecordNumbers sent)
    {
        PartitionState partition = step.Partition;
        TransactionApplier? transaction = TransactionMark.IsSet(sent) ? new TransactionApplier(state, step.Entry) : null;
        if (transaction is not null)
        {
            bool mayOpen = TransactionMark.MayOpen(sent);
            sent = TransactionMark.Remove(sent);
            if (transaction.CheckBatch(partition, sent, mayOpen) is { } problem)
            {
                return Refuse(step, problem, batch.Count);
            }
        }

        ulong producerId = (ulong)sent.ProducerId;
        if (!state.Has(ClusterFeature.ProducerExpiry)
            && partition.RecordProducers.ForgetIdle(step.Entry.Header.TimestampUs - BrokerLimits.RecordProducerIdleUs) is { } idle)
        {
            partition.Forget(idle, state.Changes);
        }

        RecordProducer? producer = partition.RecordProducers.Find(producerId);
        NumberRange numbers = NumberRange.Of(sent.First, batch.Count);
        switch (Judge(partition, producer, sent, numbers, out NumberedBatch original))
        {
            case SequenceVerdict.Duplicate:
                partition.Append(step.Entry, 0, SkippedPositions.All, state);
                return ApplyOutcome.Duplicate(step.Entry, partition, batch.Count, original.BaseOffset);

            case SequenceVerdict.ForgottenDuplicate:
                return Refuse(step, ApplyStatus.ForgottenDuplicate, batch.Count);

            case SequenceVerdict.OutOfOrder:
                return Refuse(step, ApplyStatus.OutOfOrder, batch.Count);

            case SequenceVerdict.Fenced:
                return Refuse(step, ApplyStatus.FencedProducer, batch.Count);

            case var _ when summary.PayloadBytesMax > step.Topic.Config.MessageBytesMax:
                return Refuse(step, ApplyStatus.MessageTooLarge, batch.Count);

            case var _ when !summary.HasAllKeys && step.Topic.Config.Compaction is not null:
                return Refuse(step, ApplyStatus.MissingKey, batch.Count);
        }

        // The numbers identify duplicates. Message ids count only in a transaction, which may have arrived over HTTP.
        ApplyOutcome outcome = transaction is null
            ? Store(step, batch, summary with { Fields = summary.Fields & ~MessageFields.Id })
            : StoreUndecided(step, batch, summary, transaction, sent.ProducerId);
        producer ??= new RecordProducer(new ProducerKey(partition.Topic, partition.Partition, producerId));
        producer.Add(sent, new NumberedBatch(numbers, outcome.BaseOffset), step.Entry);
        state.Changes.Note(producer);
        if (partition.RecordProducers.NoteUse(producer) is { } forgotten)
        {
            partition.Forget(forgotten, state.Changes);
        }

        return outcome;
    }

    private ApplyOutcome StoreUndecided(
        ApplyStep step, MessageBatchReader batch, BatchSummary summary, TransactionApplier transaction, long producerId)
    {
        step.Partition.HoldEnd();
        ApplyOutcome outcome = Store(step, batch, summary);
        var range = new OffsetRange(outcome.BaseOffset, outcome.BaseOffset + outcome.StoredCount);
        transaction.AddBatch(step.Partition, producerId, range);
        return outcome;
    }

    private SequenceVerdict Judge(
        PartitionState partition, RecordProducer? producer, RecordNumbers sent, NumberRange numbers, out NumberedBatch original)
    {
        original = default;
        if (sent.First < 0)
        {
            return SequenceVerdict.OutOfOrder;
        }

        // Ids grow with time. So one that is too young to be forgotten has all that it ever stored here.
        bool mayBeForgotten =
            unchecked((ulong)sent.ProducerId) <= Math.Max(partition.ProducersForgottenTo, state.Horizon.RaisedId);
        if (producer is not null)
        {
            bool isWhole = producer.LastUsed > state.Horizon.RaisedAt;
            bool maySkip = mayBeForgotten && sent.SettledFrom is not null && HasPredecessor(partition, producer.Key.ProducerId);
            return producer.Judge(maySkip ? sent : sent with { SettledFrom = null }, numbers, isWhole, out original);
        }

        return sent.First == 0 || mayBeForgotten ? SequenceVerdict.Next : SequenceVerdict.OutOfOrder;
    }

    /// <summary>Whether a deleted topic of the same name, or the cluster before a restore, may have acknowledged a producer's batches.</summary>
    private bool HasPredecessor(PartitionState partition, ulong producerId) =>
        !state.Has(ClusterFeature.DeletedTopics)
        || producerId <= state.Horizon.RaisedId
        || state.Horizon.Deleted.WasDeletedAfter(partition.TopicName, producerId);
}

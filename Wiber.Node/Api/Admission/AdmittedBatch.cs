using Wiber.Client;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// A batch of messages that has passed <see cref="AdmissionControl.CheckBatch"/>. <see cref="LogProposer"/> accepts no other, and
/// <see cref="Admit"/> is the only way to create one.
/// </summary>
internal readonly struct AdmittedBatch
{
    private AdmittedBatch(Proposal proposal, BatchCharge charge, string? hint) => (Proposal, Charge, Hint) = (proposal, charge, hint);

    public Proposal Proposal { get; }

    public BatchCharge Charge { get; }

    public string? Hint { get; }

    /// <exception cref="ProblemException">The batch is rejected.</exception>
    public static AdmittedBatch Admit(
        AdmissionControl admission, in Caller caller, TopicDescription topic, in EncodedBatch batch, string? delayedFor = null)
    {
        var destination = new BatchDestination(topic.Name, topic.Partitions.Count, topic.Config.MessageBytesMax)
        {
            RequiresKeys = topic.Config.Compaction is not null,
            DelayedFor = delayedFor,
        };
        if (admission.CheckBatch(caller, destination, batch) is { } problem)
        {
            throw new ProblemException(problem);
        }

        (BatchCharge charge, EncodedBatch stored) = caller.Grant is { } grant
            ? (admission.Quotas.Admit(caller, grant, destination, batch), admission.Qualify(grant, destination, batch))
            : (default(BatchCharge), batch);
        return admission.TakeDiskSpace(caller, stored) is { } full
            ? throw new ProblemException(full)
            : new AdmittedBatch(stored.Proposal, charge, caller.Hint);
    }
}

/// <summary>An admitted batch that waits for its result.</summary>
internal class PendingBatch(AdmittedBatch batch, ProposalAcks acks = ProposalAcks.Quorum) : PendingProposal(batch.Proposal, acks)
{
    public BatchCharge Charge { get; } = batch.Charge;

    /// <summary>A value of <see cref="Client.Api.PublishHint"/>, or null.</summary>
    public string? Hint { get; } = batch.Hint;
}

/// <summary>A batch in the log's encoding, written by <see cref="MessageBatchWriter"/> or accepted by <see cref="MessageBatchValidator"/>.</summary>
/// <param name="Proposal">The batch in a log record.</param>
/// <param name="LargestPayloadBytes">Measured while the batch was encoded or validated, so that admission need not read it again.</param>
internal readonly record struct EncodedBatch(Proposal Proposal, int LargestPayloadBytes)
{
    public ReadOnlySpan<byte> Body => Proposal.Record.Span.Slice(LogRecordHeader.Bytes, Proposal.BodyBytes);

    /// <summary>Whether every message has a key. It reads the whole batch.</summary>
    public bool HasAllKeys() =>
        MessageBatchReader.TryOpen(Body, out MessageBatchReader batch, out _)
        && BatchSummary.TryRead(batch, out BatchSummary summary, out _)
        && summary.HasAllKeys;

    public static EncodedBatch Seal(QueueStep.Publish step) => step.AcknowledgesFor is { } poll
        ? new EncodedBatch(AcknowledgingBatch.Encode(step.Batch.Body.Span, poll), step.LargestPayloadBytes)
        : Seal(step.Batch, step.LargestPayloadBytes);

    /// <summary>Takes over the buffer of a writer without copying it.</summary>
    /// <param name="writer">It has headroom for the record's header.</param>
    /// <param name="largestPayloadBytes">The size of the largest payload that was added.</param>
    public static EncodedBatch Seal(MessageBatchWriter writer, int largestPayloadBytes)
    {
        int bodyBytes = writer.BodyBytes;
        Memory<byte> record = writer.Detach(alignmentBytes: 8);
        uint checksum = Crc32C.Compute(record.Span.Slice(LogRecordHeader.Bytes, bodyBytes));
        return new EncodedBatch(new Proposal(EntryKind.Messages, record, bodyBytes, checksum), largestPayloadBytes);
    }
}

/// <summary>The topic that a batch is for, as it is or as it would be created.</summary>
/// <param name="Topic">Its name.</param>
/// <param name="Partitions">Its number of partitions.</param>
/// <param name="PayloadBytesMax">The largest payload that it accepts.</param>
internal readonly record struct BatchDestination(string Topic, int Partitions, int PayloadBytesMax)
{
    /// <summary>Whether every message must have a key, as in a compacted topic.</summary>
    public bool RequiresKeys { get; init; }

    /// <summary>The topic to authorize instead: the target of delayed messages whose headers this node wrote.</summary>
    public string? DelayedFor { get; init; }

    public Problem ProblemOf(MessageBatchError error) =>
        PublishProblems.Of(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch), PayloadBytesMax);
}

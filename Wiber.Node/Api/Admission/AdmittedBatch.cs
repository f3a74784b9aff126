using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Model;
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
    public static AdmittedBatch Admit(AdmissionControl admission, in Caller caller, in WritePart part)
    {
        EncodedBatch batch = part.Batch;
        BatchDestination destination = admission.FindDestination(part);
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

    /// <summary>A value of <see cref="PublishHint"/>, or null.</summary>
    public string? Hint { get; } = batch.Hint;
}

/// <summary>The topic that a batch is for, as it is or as it would be created.</summary>
/// <param name="Topic">Its name.</param>
/// <param name="Partitions">Its number of partitions.</param>
/// <param name="PayloadBytesMax">The largest payload that it accepts.</param>
internal readonly record struct BatchDestination(string Topic, int Partitions, int PayloadBytesMax)
{
    public BatchDestination(string topic, TopicConfig config)
        : this(topic, config.Partitions, config.MessageBytesMax) => RequiresKeys = config.Compaction is not null;

    /// <summary>Whether every message must have a key, as in a compacted topic.</summary>
    public bool RequiresKeys { get; init; }

    /// <summary>The topic to authorize instead: the target of delayed messages whose headers this node wrote.</summary>
    public string? DelayedFor { get; init; }

    public Problem ProblemOf(MessageBatchError error) =>
        PublishProblems.Of(new MessageBatchProblem(error, MessageBatchProblem.WholeBatch), PayloadBytesMax);
}

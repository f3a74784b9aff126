using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

/// <summary>
/// Runs the <see cref="WriteOperation"/>s of all protocols with their callers' rights. A protocol that pipelines its requests calls
/// <see cref="Admit"/>, proposes the batches in its own order, and then calls <see cref="CompleteAsync"/>.
/// </summary>
internal sealed class Publisher(WriteContext context, AdmissionControl admission, LogProposer proposer, TopicResolver topics)
{
    private const int DeletionsInFlightMax = 1_024;

    public WriteContext Context => context;

    /// <summary>Writes one message, and waits for a quorum.</summary>
    /// <exception cref="ProblemException">The message is rejected.</exception>
    public Task<WriteResult> WriteAsync(
        in Caller caller, WritePolicy policy, TopicMetadata topic, in MessageContent message, int? partition = null)
    {
        RoutedBatch batch = context.Router.Begin(topic, partition);
        if (!batch.TryAdd(message, out MessageBatchError error))
        {
            var problem = new MessageBatchProblem(error, MessageBatchProblem.WholeBatch) { IsWide = message.TakesBytes };
            throw new ProblemException(PublishProblems.Of(problem, batch.PayloadBytesMax));
        }

        return WriteAsync(caller, new WriteOperation(context, policy, topic, batch));
    }

    /// <summary>Runs a write whose parts are appended together.</summary>
    /// <param name="caller">The sender.</param>
    /// <param name="write">The write.</param>
    /// <param name="continuesInline">Whether the caller then only writes a short response, so that the applying thread can run it.</param>
    /// <exception cref="ProblemException">The write is rejected.</exception>
    public async Task<WriteResult> WriteAsync(Caller caller, WriteOperation write, bool continuesInline = false)
    {
        if (write.MustWaitForTerm)
        {
            await topics.WaitForTermAsync(caller);
        }

        if (write.HasDelayedPart)
        {
            await topics.CreateWaitingTopicAsync(caller);
        }

        AdmittedBatch[] admitted = Admit(caller, write);
        bool isInline = continuesInline && !write.NeedsCleanUp;
        var batches = new PendingBatch[admitted.Length];
        for (int part = 0; part < batches.Length; part++)
        {
            batches[part] = new PendingBatch(admitted[part], write.Acks) { ContinuesInline = isInline };
        }

        using (write.DeferDelivery())
        {
            return await CompleteAsync(write, await proposer.ProposeAsync(batches));
        }
    }

    /// <summary>Checks a write, and admits its parts.</summary>
    /// <exception cref="ProblemException">The write is rejected.</exception>
    public AdmittedBatch[] Admit(in Caller caller, WriteOperation write)
    {
        if (write.Check() is { } rejection)
        {
            // A rejection can describe the topic's messages, so only a caller that may write them gets it.
            foreach (WritePart part in write.Parts)
            {
                if (admission.CheckBatch(caller, admission.FindDestination(part), part.Batch) is { } problem)
                {
                    throw new ProblemException(problem);
                }
            }

            throw new ProblemException(PublishProblems.Of(rejection));
        }

        WritePart[] parts = write.Parts;
        var batches = new AdmittedBatch[parts.Length];
        for (int part = 0; part < parts.Length; part++)
        {
            batches[part] = AdmittedBatch.Admit(admission, caller, parts[part]);
        }

        return batches;
    }

    /// <summary>Cleans up after the append. It completes synchronously unless the write <see cref="WriteOperation.NeedsCleanUp"/>.</summary>
    public async ValueTask<WriteResult> CompleteAsync(WriteOperation write, AppendResult append)
    {
        IReadOnlyCollection<DeleteMessage> deletions = write.PlanCleanUp(append);
        return write.Report(deletions.Count == 0 || await TryDeleteAsync(deletions));
    }

    private async Task<bool> TryDeleteAsync(IEnumerable<DeleteMessage> deletions)
    {
        foreach (DeleteMessage[] chunk in deletions.Chunk(DeletionsInFlightMax))
        {
            if ((await proposer.ProposeCleanUpAsync(chunk)).Status != ProposalStatus.Applied)
            {
                return false;
            }
        }

        return true;
    }
}

using System.Text;
using Wiber.Client.Faults;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary>Applies the faults at messages to the admitted batches of every protocol.</summary>
internal sealed class PublishInterceptor(FaultTable table, FaultPoints points, CommitInterceptor commits, MessageBroker broker, ReadGate gate)
{
    /// <summary>Appends the batches of one request, and returns the results that its client is to see.</summary>
    /// <param name="batches">The batches. They are not completed.</param>
    /// <param name="proposer">Ends sessions, if the batch acknowledges jobs.</param>
    /// <param name="append">Appends proposals together.</param>
    /// <exception cref="ProblemException">The client must split the request.</exception>
    public async Task<ProposalResult[]> AppendAsync(
        IReadOnlyList<PendingBatch> batches, LogProposer proposer, Func<PendingProposal[], Task<ProposalResult[]>> append)
    {
        PendingProposal[] Copy(ProposalAcks? acks) => [.. batches.Select(batch => new PendingProposal(batch.Proposal, acks ?? batch.Acks))];

        if (AcknowledgingBatch.IsIn(Open(batches[0])))
        {
            return await commits.ApplyAsync(
                AcknowledgingBatch.ToCommand(Open(batches[0]), broker.Jobs), proposer, () => append(Copy(null)), each => each[0].Outcome);
        }

        string topic = batches.Select(TopicOf).FirstOrDefault(table.Watches) ?? TopicOf(batches[0]);
        using FaultPoints.Turn turn = await points.EnterAsync(FaultPoint.Message, topic, null);
        FaultRule[] waiting = table.FindWaiting(FaultPoint.Message, topic, null);
        if (waiting.Length > 0 && batches[0].Hint == PublishHint.Splittable)
        {
            await RequireNoSplitAsync(waiting[0], batches.Sum(batch => Open(batch).Count));
        }

        // Only a committed message has a place in the count.
        Task<ProposalResult[]> appending = append(Copy(waiting.Length > 0 ? ProposalAcks.Quorum : null));
        if (waiting.Length == 0)
        {
            turn.Dispose();
        }

        ProposalResult[] results = await appending;
        foreach ((PendingBatch batch, _) in batches.Zip(results).Where(each => each.Second.Status == ProposalStatus.Accepted))
        {
            table.Note(new FaultEvent(FaultEventKind.Accepted, TopicOf(batch), Partition: -1, Offset: 0, Open(batch).Count));
        }

        ApplyOutcome[] outcomes = [.. results.Select(result => result.Outcome).OfType<ApplyOutcome>().Where(each => each.IsStored)];
        bool isWithheld = (batches[0].Hint == PublishHint.Retry && outcomes.Any(RepeatsWithheld)) || Record(topic, waiting, outcomes);
        await points.HoldAsync(FaultPoint.Message, topic, null);
        return isWithheld ? Array.ConvertAll(results, _ => new ProposalResult(ProposalStatus.OutcomeUnknown)) : results;
    }

    private static MessageBatchReader Open(PendingBatch batch) => new EncodedBatch(batch.Proposal, 0).Open();

    private static string TopicOf(PendingBatch batch) => Encoding.ASCII.GetString(Open(batch).Topic);

    private async Task RequireNoSplitAsync(FaultRule next, int count)
    {
        // A new leader may not have applied the messages of its predecessor yet.
        await gate.ConfirmTermAsync(CancellationToken.None);
        if (count > 1 && FaultPlanner.Count(broker, FaultPoint.Message, next.Fault.Topic!, null) + count >= next.Position)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.SplitBatch,
                "an injected fault waits for one of these messages, so nothing was stored; send them in smaller requests"));
        }
    }

    /// <summary>Whether an outcome is that of a retry, by producer and sequence number, of a request whose acknowledgement was lost.</summary>
    private bool RepeatsWithheld(ApplyOutcome outcome) => outcome.Status == ApplyStatus.DuplicateBatch
        && table.At(FaultPoint.Message, outcome.Topic, null).Any(rule =>
            rule.IsWithholding(table.NowUs) && rule.Hit is { } hit
            && Enumerable.Range(0, outcome.Count).Any(i => outcome[i].Partition == hit.Partition && outcome[i].Offset == hit.Offset));

    /// <summary>Records the outcomes, and fires the rules that they reach. Returns whether the acknowledgement is lost.</summary>
    private bool Record(string topic, FaultRule[] waiting, ApplyOutcome[] outcomes)
    {
        static FaultEvent Describe(ApplyOutcome outcome) => outcome.StoredCount > 0
            ? new(outcome.IsUnstable ? FaultEventKind.Staged : FaultEventKind.Acknowledged, outcome.Topic, outcome.Partition, outcome.BaseOffset, outcome.StoredCount)
            : new(FaultEventKind.Duplicate, outcome.Topic, outcome[0].Partition, outcome[0].Offset, outcome.Count);

        FaultEvent[] events = Array.ConvertAll(outcomes, Describe);
        FaultEvent[] stored = Array.FindAll(events, each => each.Topic == topic && each.Kind != FaultEventKind.Duplicate);
        long count = waiting.Length > 0 && stored.Length > 0 ? FaultPlanner.Count(broker, FaultPoint.Message, topic, null) : 0;
        FaultRule[] due = Array.FindAll(waiting, rule => rule.Position <= count);
        bool isWithheld = due.Any(rule => rule.Fault.Kind == FaultKind.LoseAck);
        Array.ForEach(events, each => table.Note(isWithheld ? each with { Kind = FaultEventKind.Withheld } : each));
        Array.ForEach(due, rule => points.Fire(rule, stored, count - stored.Sum(each => each.Count)));
        return isWithheld;
    }
}

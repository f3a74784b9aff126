using System.Text;
using Wiber.Client.Messages;
using Wiber.Client.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Publishing;

// Writes to a topic that follows keys. KeyRouter decides from the applied state, which lacks the writes in flight, so each write is
// acknowledged only after the values that it has outdated in other partitions are deleted.
internal sealed partial class Publisher
{
    private const int DeletionsInFlightMax = 256;

    /// <summary>Finds a topic that can be written without a wait.</summary>
    public TopicDescription? FindReadyTopic(string name) => broker.FindDestination(name) is { } topic && IsReady(topic) ? topic : null;

    public bool IsReady(TopicDescription topic) => !NeedsAppliedTerm(topic) || gate.IsTermConfirmed;

    /// <summary>Checks the partitions of the batches that one request has for a topic that follows keys.</summary>
    /// <exception cref="ProblemException">A key would be left behind, or a retry be stored twice.</exception>
    public void RequireKeyPartitions(string topic, IReadOnlyList<Proposal> parts, bool isTransactional = false)
    {
        (ulong Producer, ulong Sequence) identity = default;
        var routed = new Dictionary<int, Proposal>();
        foreach (Proposal part in parts)
        {
            MessageBatchReader batch = Open(part);
            if (!Ascii.Equals(batch.Topic, topic))
            {
                continue;
            }

            RequireKeyPartition(topic, batch, isTransactional);
            if (batch.ChosenOutOf > 0 && batch.ProducerId != 0)
            {
                identity = (batch.ProducerId, batch.Sequence);
                routed.Add(batch.Partition, part);
            }
        }

        // A sequence number deduplicates only within a partition, and a key can move between two attempts.
        int[] seen = routed.Count == 0 ? [] : broker.FindSequence(topic, identity.Producer, identity.Sequence);
        if (routed.Keys.Except(seen).Any() && !seen.All(each => routed.TryGetValue(each, out Proposal? part) && broker.IsRetry(Open(part))))
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.SequenceTooOld,
                "this sequence number cannot be deduplicated: an earlier request with it went to another partition than its keys are "
                + "in now. That request may or may not have been stored"));
        }
    }

    /// <summary>Deletes the outdated values of the stored keys. If that returns false, the outcome is unknown, and a retry completes it.</summary>
    public async Task<bool> TryDeleteOutdatedAsync(IEnumerable<ApplyOutcome> outcomes)
    {
        try
        {
            List<DeleteMessage> deletions = broker.PlanOutdated(outcomes, out bool isComplete);
            foreach (DeleteMessage[] chunk in deletions.Chunk(DeletionsInFlightMax))
            {
                await Task.WhenAll(chunk.Select(deletion => proposer.ProposeAsync(deletion, Caller.Cluster)));
            }

            return isComplete;
        }
        catch (ProblemException)
        {
            return false;
        }
    }

    private static MessageBatchReader Open(Proposal part)
    {
        Invariant.Require(MessageBatchReader.TryOpen(new EncodedBatch(part, 0).Body, out MessageBatchReader batch, out _));
        return batch;
    }

    /// <summary>A new leader must first apply the keys and the delayed messages of its predecessors.</summary>
    private bool NeedsAppliedTerm(TopicDescription topic) => topic.Config.FollowsKeys || HasWaitingTopic;

    private void RequireKeyPartition(string topic, MessageBatchReader batch, bool isTransactional)
    {
        // A condition fails by itself in the wrong partition.
        bool isChosenByClient = batch.ChosenOutOf == 0 && batch.ExpectedOffset is null && !broker.IsRetry(batch);
        bool hasTombstone = false;
        while (batch.MoveNext())
        {
            hasTombstone |= batch.Current.IsPayloadNull;
            if (batch.ExpectedOffset is null && broker.IsKeyBlocked(topic, batch.Current.Key))
            {
                throw new ProblemException(Problem.NotReady(
                    $"the key \"{TerminalText.Escape(Encoding.UTF8.GetString(batch.Current.Key))}\" is in several partitions of the compacted "
                    + $"topic \"{topic}\", and an open transaction hides one of its messages, so nothing was stored; retry after it ends"));
            }

            List<KeyPlace> latest = isChosenByClient ? broker.ListLatest(topic, batch.Current.Key, out _) : [];
            if (isTransactional && latest.Skip(1).Any(place => !place.IsTombstone))
            {
                throw new ProblemException(Problem.InvalidMessage(
                    $"the key \"{TerminalText.Escape(Encoding.UTF8.GetString(batch.Current.Key))}\" is in several partitions of the compacted "
                    + $"topic \"{topic}\", and a transaction cannot delete its older values, so nothing was stored; write the key once "
                    + "outside a transaction"));
            }

            if (latest is [{ IsTombstone: false } value, ..] && value.Partition != batch.Partition)
            {
                throw new ProblemException(Problem.InvalidMessage(
                    $"the key \"{TerminalText.Escape(Encoding.UTF8.GetString(batch.Current.Key))}\" has its value in partition {value.Partition} "
                    + $"of the compacted topic \"{topic}\", not in {batch.Partition}, so nothing was stored; omit the partition, or specify "
                    + $"{value.Partition}"));
            }
        }

        if (hasTombstone)
        {
            CompactionSettings.RequireIndexed(broker, topic);
        }
    }

    private Task<PublishResult> ProposeAsync(TopicDescription topic, PendingBatch[] parts) =>
        topic.Config.FollowsKeys ? ProposeFollowingKeysAsync(topic.Name, parts) : proposer.ProposeAsync(parts);

    private async Task<PublishResult> ProposeFollowingKeysAsync(string topic, PendingBatch[] parts)
    {
        RequireKeyPartitions(topic, Array.ConvertAll(parts, part => part.Proposal));
        PublishResult result = await proposer.ProposeAsync(parts);
        return await TryDeleteOutdatedAsync(result.Outcomes) ? result : new PublishResult(ProposalStatus.OutcomeUnknown, []);
    }
}

using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Text;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// Keeps one value for each key of a compacted topic with several partitions. <see cref="KeyRouter"/> decides from the applied state,
/// which lacks the writes in flight, so a write also deletes the values that it outdates in other partitions.
/// </summary>
internal sealed class KeyRules(MessageBroker broker)
{
    /// <summary>Returns why the keys of a topic cannot be looked up yet, or null.</summary>
    public static string? DescribeIndexing(MessageBroker broker, string topic) => broker.CountUnindexed(topic) is > 0 and var count
        ? $"topic \"{topic}\" is still indexing {count} messages that were stored without compaction; retry later"
        : null;

    /// <summary>Returns why a message cannot replace the values of its key now, or null.</summary>
    public WriteRejection? FindObstacle(string topic, in MessageView message)
    {
        if (broker.FindConfig(topic)?.FollowsKeys != true)
        {
            return null;
        }

        if (broker.IsKeyBlocked(topic, message.Key))
        {
            return WriteRejection.NotReady(
                $"{Name(message.Key)} is in several partitions of the compacted topic \"{topic}\", and an open transaction hides one of its "
                + "messages, so nothing was stored; retry after it ends");
        }

        return message.IsPayloadNull && DescribeIndexing(broker, topic) is { } indexing ? WriteRejection.NotReady(indexing) : null;
    }

    /// <summary>Returns why a part would leave an old value behind, or null.</summary>
    /// <param name="part">The part.</param>
    /// <param name="chosen">The partition that the sender named, or null.</param>
    /// <param name="policy">The policy of the write.</param>
    public WriteRejection? Check(in WritePart part, int? chosen, WritePolicy policy)
    {
        MessageBatchReader batch = part.Batch.Open();

        // The state machine fails a condition that names an outdated or hidden value.
        if (BatchKinds.Of(batch) == BatchKind.Conditional)
        {
            return null;
        }

        bool checksPartition = policy.ChecksPartition && chosen is not null && !broker.IsRetry(batch);
        while (batch.MoveNext())
        {
            // A delayed message waits for an obstacle at its delivery.
            WriteRejection? rejection = part.IsDelayed ? null : FindObstacle(part.Topic.Name, batch.Current);
            if (rejection is null && checksPartition)
            {
                rejection = CheckPartition(part.Topic.Name, chosen!.Value, batch.Current.Key, policy);
            }

            if (rejection is not null)
            {
                return rejection;
            }
        }

        return null;
    }

    /// <summary>Rejects a retry whose keys have moved, because a sequence number deduplicates only within a partition.</summary>
    public WriteRejection? CheckRetry(IEnumerable<WritePart> parts)
    {
        foreach (var request in parts.Where(IsRoutedRetryable).GroupBy(IdentityOf))
        {
            int[] seen = broker.FindSequence(request.Key.Topic, request.Key.ProducerId, request.Key.Sequence);
            ILookup<int, WritePart> routed = request.ToLookup(part => part.Batch.Open().Partition);
            bool hasNewPartition = routed.Any(each => !seen.Contains(each.Key));
            if (hasNewPartition && !seen.All(partition => routed[partition].Any(part => broker.IsRetry(part.Batch.Open()))))
            {
                return new WriteRejection(
                    WiberErrorCodes.SequenceTooOld,
                    "this sequence number cannot be deduplicated: an earlier request with it went to another partition than its keys are "
                    + "in now. That request may or may not have been stored");
            }
        }

        return null;

        static bool IsRoutedRetryable(WritePart part) => part.Batch.Open() is { ChosenOutOf: > 0, ProducerId: not 0 };

        static (string Topic, ulong ProducerId, ulong Sequence) IdentityOf(WritePart part) =>
            (part.Topic.Name, part.Batch.Open().ProducerId, part.Batch.Open().Sequence);
    }

    /// <summary>
    /// Adds the deletions of the values that a batch's keys have in other partitions than their newest message. A tombstone there
    /// would become the key's newest message. Returns false if an open transaction hides such a value.
    /// </summary>
    public bool PlanDeletions(string topic, MessageBatchReader batch, ISet<DeleteMessage> deletions)
    {
        if (broker.FindDestination(topic) is not { Config.FollowsKeys: true } found)
        {
            return true;
        }

        bool isComplete = true;
        while (batch.MoveNext())
        {
            List<KeyPlace> latest = broker.ListLatest(topic, batch.Current.Key, out bool isBlocked);
            deletions.UnionWith(latest.Skip(1).Where(place => !place.IsTombstone)
                .Select(place => new DeleteMessage(found.Number, place.Partition, place.Offset)));
            isComplete &= !isBlocked;
        }

        return isComplete;
    }

    private static string Name(ReadOnlySpan<byte> key) => $"the key \"{TerminalText.Escape(Encoding.UTF8.GetString(key))}\"";

    private WriteRejection? CheckPartition(string topic, int partition, ReadOnlySpan<byte> key, WritePolicy policy)
    {
        List<KeyPlace> latest = broker.ListLatest(topic, key, out _);
        if (policy.IsTransactional && latest.Skip(1).Any(place => !place.IsTombstone))
        {
            return WriteRejection.Invalid(
                $"{Name(key)} is in several partitions of the compacted topic \"{topic}\", and a transaction cannot delete its older "
                + "values, so nothing was stored; write the key once outside a transaction");
        }

        if (latest is [{ IsTombstone: false } value, ..] && value.Partition != partition)
        {
            return WriteRejection.Invalid(
                $"{Name(key)} has its value in partition {value.Partition} of the compacted topic \"{topic}\", not in {partition}; "
                + $"specify partition {value.Partition}, or publish without a partition");
        }

        return null;
    }
}

using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using PartitionDescription = Wiber.Node.Broker.Topics.PartitionDescription;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Jobs.Delays;

/// <summary>
/// Removes delivered messages from the topic of delayed messages: by a trim at its front, and otherwise one by one. Below
/// <see cref="ClusterVersion.Archive"/>, it also copies messages that wait for long to the end of the topic, so that they hold
/// neither the log nor too many holes.
/// </summary>
internal sealed class WaitingMessages(MessageBroker broker)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 1024 * 1024;

    /// <summary>Without an archive, a message is stored again after this many microseconds, so that the log can go.</summary>
    private const long HeldUsMax = 24L * 60 * 60 * 1_000_000;

    /// <summary>From so many holes on, the messages in front of them are. Holes are counted for all topics together.</summary>
    private const long HolesMax = BrokerLimits.HolesMax / 4;

    private TopicDescription? Topic => broker.FindTopic(PlannedDelivery.WaitingTopic);

    /// <summary>Whether a completed <see cref="PlanRemoval"/> is known to have removed all of its messages.</summary>
    public static bool IsRemoved(ProposalBatch removal) => removal.Results.All(result => result.Outcome?.Status
        is ApplyStatus.Trimmed or ApplyStatus.MessageDeleted or ApplyStatus.UnknownOffset or ApplyStatus.UnknownTopic);

    public ProposalBatch PlanRemoval(IEnumerable<DuePlace> done)
    {
        if (Topic is not { } topic)
        {
            return new ProposalBatch();
        }

        HashSet<long> offsets = [.. done.Select(place => place.Offset)];
        long first = topic.Partitions[0].FirstOffset;
        while (offsets.Remove(first = broker.FindWaiting(first)))
        {
            first++;
        }

        IEnumerable<BrokerCommand> commands = offsets.Select(offset => new DeleteMessage(topic.Number, 0, offset));
        if (first > topic.Partitions[0].FirstOffset)
        {
            commands = commands.Append(new TrimPartitions([new PartitionBeginning(topic.Number, 0, first)]));
        }

        return new ProposalBatch(ProposalBatch.Encode(commands)) { IsAtomic = true };
    }

    /// <summary>Whether, without an archive, the oldest messages keep too many holes or have held the log for too long.</summary>
    public bool IsRenewalDue(long nowUs) =>
        !broker.HasArchive
        && Topic is { Partitions: [PartitionDescription { MessageCount: > 0 } partition, ..] } topic
        && (partition.EndOffset - partition.FirstOffset - partition.MessageCount >= HolesMax
            || (broker.Read(topic.Name, 0, partition.FirstOffset, 1, 1).Messages is [var oldest]
                && nowUs - oldest.TimestampUs >= HeldUsMax));

    /// <summary>Moves a page of the oldest messages to the end of the topic, and invokes the callback on success.</summary>
    public IEnumerable<ProposalBatch> Renew(Action onRenewed)
    {
        if (Topic is not { } topic)
        {
            yield break;
        }

        ReadResult page = broker.Read(topic.Name, 0, topic.Partitions[0].FirstOffset, PageMessagesMax, PageBytesMax);

        // A copy would be newer than a recreated target topic, and so be delivered to it.
        StoredMessage[] kept =
        [
            .. page.Messages.Where(each =>
                PlannedDelivery.Find(each.Open().Headers.ToArray(), out _) is not { } planned
                || !broker.HasLostTarget(each, planned)),
        ];
        if (kept.Length > 0)
        {
            var copies = new MessageBatchWriter();
            copies.Begin(topic.Name);
            foreach (StoredMessage stored in kept)
            {
                bool isAdded = TryCopy(stored, copies);
                Invariant.Require(isAdded);
            }

            var copy = new ProposalBatch(Proposal.Of(EntryKind.Messages, copies.Body.Span));
            yield return copy;
            if (copy.Results is not [{ Outcome.IsStored: true }])
            {
                yield break;
            }
        }

        // If this does not come into the log, both are delivered, under one id.
        var trim = ProposalBatch.Of(new TrimPartitions([new PartitionBeginning(topic.Number, 0, page.NextOffset)]));
        yield return trim;
        if (trim.Results is [{ Outcome.Status: ApplyStatus.Trimmed }])
        {
            onRenewed();
        }
    }

    /// <summary>A copy has no id of its own, or it would be a duplicate; it carries the one that it will have when it is delivered.</summary>
    private bool TryCopy(StoredMessage stored, MessageBatchWriter copies)
    {
        MessageView message = stored.Open();
        List<MessageHeader> headers = [.. message.Headers.ToArray()];
        if (PlannedDelivery.Find(headers, out _) is { Id: null })
        {
            var id = new MessageHeader(
                PlannedDeliveryHeaders.Id,
                broker.GenerateDelayedId(message, stored.Entry.Index, stored.Position, stored.TimestampUs));
            MessageHeader[] withId = [.. headers, id];
            if (copies.TryAdd(StoredContent.With(message, null, withId), out _))
            {
                return true;
            }

            // The message is at the limit for headers or bytes. It is delivered with the generated id of its copy, so it is
            // delivered twice if the trim that follows the copy is lost.
        }

        return copies.TryAdd(StoredContent.With(message, null, headers.ToArray()), out _);
    }
}

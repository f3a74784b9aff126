using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Duplicates;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using PartitionDescription = Wiber.Node.Broker.Topics.PartitionDescription;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Jobs.Delays;

/// <summary>
/// Keeps the topic of the messages that wait for their time as short as they are. What is done goes from its front, and only what lies
/// behind others that still wait leaves a hole. Those that wait for long are stored anew at its end: so they hold neither the log, nor
/// more holes than there may be.
/// </summary>
internal sealed class WaitingMessages(MessageBroker broker, ReplicaLoop loop, CancellationToken stopping)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 1024 * 1024;

    /// <summary>Without an archive, a message is stored again after this many microseconds, so that the log can go.</summary>
    private const long HeldUsMax = 24L * 60 * 60 * 1_000_000;

    /// <summary>From so many holes on, the messages in front of them are. Holes are counted for all topics together.</summary>
    private const long HolesMax = BrokerLimits.HolesMax / 4;

    private TopicDescription? Topic => broker.FindTopic(PlannedDelivery.WaitingTopic);

    /// <summary>Removes messages that are done; false if that is not known of all.</summary>
    public async Task<bool> RemoveAsync(IEnumerable<DuePlace> done)
    {
        if (Topic is not { } topic)
        {
            return true;
        }

        HashSet<long> offsets = [.. done.Select(place => place.Offset)];
        long first = topic.Partitions[0].FirstOffset;
        while (offsets.Remove(first) || (first < topic.Partitions[0].EndOffset && broker.IsDeleted(topic.Name, topic.Number, 0, first)))
        {
            first++;
        }

        IEnumerable<BrokerCommand> commands = offsets.Select(offset => new DeleteMessage(topic.Number, 0, offset));
        if (first > topic.Partitions[0].FirstOffset)
        {
            commands = commands.Append(new TrimPartitions([new PartitionBeginning(topic.Number, 0, first)]));
        }

        IReadOnlyList<ProposalResult> results = await ProposeAsync(
            [.. commands.Select(command => Proposal.Of(EntryKind.Command, command.Encode()))]);
        return results.All(result => result.Outcome?.Status
            is ApplyStatus.Trimmed or ApplyStatus.MessageDeleted or ApplyStatus.UnknownOffset or ApplyStatus.UnknownTopic);
    }

    /// <summary>Whether the oldest messages keep too many holes or, without an archive, have held the log for too long.</summary>
    public bool IsRenewalDue(long nowUs) =>
        Topic is { Partitions: [PartitionDescription { MessageCount: > 0 } partition, ..] } topic
        && (partition.EndOffset - partition.FirstOffset - partition.MessageCount >= HolesMax
            || (!broker.HasArchive
                && broker.Read(topic.Name, 0, partition.FirstOffset, 1, 1).Messages is [var oldest]
                && nowUs - oldest.TimestampUs >= HeldUsMax));

    /// <summary>Moves a page of the oldest messages to the end of the topic; returns whether it did.</summary>
    public async Task<bool> RenewAsync()
    {
        if (Topic is not { } topic)
        {
            return false;
        }

        ReadResult page = broker.Read(topic.Name, 0, topic.Partitions[0].FirstOffset, PageMessagesMax, PageBytesMax);
        if (page.Messages.Count > 0)
        {
            var copies = new MessageBatchWriter();
            copies.Begin(topic.Name);
            foreach (StoredMessage stored in page.Messages)
            {
                bool isAdded = TryCopy(stored, copies);
                Invariant.Require(isAdded);
            }

            if (await ProposeAsync([Proposal.Of(EntryKind.Messages, copies.Body.Span)]) is not [{ Outcome.IsStored: true }])
            {
                return false;
            }
        }

        // If this does not come into the log, both are delivered, under one id.
        var trim = new TrimPartitions([new PartitionBeginning(topic.Number, 0, page.NextOffset)]);
        return await ProposeAsync([Proposal.Of(EntryKind.Command, trim.Encode())]) is [{ Outcome.Status: ApplyStatus.Trimmed }];
    }

    /// <summary>Appends proposals all or none and waits until they end; a refused one has no outcome.</summary>
    public async Task<IReadOnlyList<ProposalResult>> ProposeAsync(IReadOnlyList<Proposal> proposals)
    {
        PendingProposal[] group = [.. proposals.Select(proposal => new PendingProposal(proposal))];
        var results = new ProposalResult[group.Length];
        if (group.Length == 0 || !loop.TryPropose(group))
        {
            Array.Fill(results, new ProposalResult(ProposalStatus.Overloaded));
            return results;
        }

        for (int i = 0; i < group.Length; i++)
        {
            results[i] = await group[i].Task.AsTask().WaitAsync(stopping);
        }

        return results;
    }

    /// <summary>A copy has no id of its own, or it would be a duplicate; it carries the one that it will have when it is delivered.</summary>
    private static bool TryCopy(StoredMessage stored, MessageBatchWriter copies)
    {
        MessageView message = stored.Open();
        List<MessageHeader> headers = [.. message.Headers.ToArray()];
        if (PlannedDelivery.Find(headers, out _) is { Id: null })
        {
            var id = new MessageHeader(PlannedDeliveryHeaders.Id, MessageId.ToString(message, stored.Entry.Index, stored.Position));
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

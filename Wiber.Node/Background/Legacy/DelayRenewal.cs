using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using PartitionDescription = Wiber.Node.Broker.Model.PartitionDescription;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Background.Legacy;

/// <summary>
/// Below <see cref="ClusterVersion.Archive"/>, copies delayed messages that wait for long to the end of their topic, so that they
/// hold neither the log nor too many holes.
/// </summary>
internal sealed class DelayRenewal(MessageBroker broker)
{
    private const int IntervalMs = 60_000;
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 1024 * 1024;

    /// <summary>A message is copied after this many microseconds, so that its log segment can be deleted.</summary>
    private const long HeldUsMax = 24L * 60 * 60 * 1_000_000;

    /// <summary>At this many holes, the messages before them are copied. All topics share the broker's limit on holes.</summary>
    private const long HolesMax = BrokerLimits.HolesMax / 4;

    private long? _dueMs;

    private TopicDescription? Topic => broker.FindTopic(PlannedDelivery.WaitingTopic);

    /// <summary>Checks once per interval, and again immediately after a page was moved.</summary>
    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _dueMs ??= nowMs + IntervalMs;
        if (nowMs < _dueMs)
        {
            return [];
        }

        _dueMs = nowMs + IntervalMs;
        var latest = new Timestamp(broker.FindEntry(broker.AppliedIndex)?.TimestampUs ?? 0);
        return IsRenewalDue(latest) ? Renew(onRenewed: () => _dueMs = nowMs) : [];
    }

    /// <summary>Whether, without an archive, the oldest messages keep too many holes or have held the log for too long.</summary>
    public bool IsRenewalDue(Timestamp now) =>
        !broker.HasArchive
        && Topic is { Partitions: [PartitionDescription { MessageCount: > 0 } partition, ..] } topic
        && (partition.EndOffset - partition.FirstOffset - partition.MessageCount >= HolesMax
            || (broker.Read(topic.Name, 0, partition.FirstOffset, 1, 1).Messages is [var oldest]
                && now.Us - oldest.TimestampUs >= HeldUsMax));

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

        // If the trim is not committed, the original and the copy are delivered with the same id, and deduplicated.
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

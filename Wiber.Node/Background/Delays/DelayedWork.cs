using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Reads the work that waits for a time: the messages in <see cref="PlannedDelivery.WaitingTopic"/>, and the delayed jobs of queues.
/// Quotas, ids and problems ask here, so that each of them covers both. The counts of messages follow the log within a second.
/// Thread-safe.
/// </summary>
internal sealed class DelayedWork(MessageBroker broker, DelayTally tally)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 4 << 20;

    /// <summary>The position after all delayed work that this node has applied.</summary>
    public DelayPosition End => new(broker.FindBounds(PlannedDelivery.WaitingTopic, 0)?.EndOffset ?? 0, broker.AppliedIndex);

    /// <summary>Counts the messages of an encoded batch that would be delayed work.</summary>
    public static int CountIn(string topic, ReadOnlySpan<byte> batch, Timestamp now)
    {
        bool areMessages = topic == PlannedDelivery.WaitingTopic;
        int count = 0;
        if ((areMessages || JobStart.MayBeIn(batch)) && MessageBatchReader.TryOpen(batch, out MessageBatchReader messages, out _))
        {
            while (messages.MoveNext())
            {
                count += areMessages || JobStart.ReadDueUs(messages.Current) > now.Us ? 1 : 0;
            }
        }

        return count;
    }

    /// <summary>Counts the delayed messages and jobs of a topic. A job counts once, however many queues read the topic.</summary>
    public long Count(string topic) =>
        tally.Measure(topic).Count + broker.Jobs.CountDelayed(topic).Select(queue => queue.Count).DefaultIfEmpty().Max();

    /// <summary>The size of a topic's delayed messages. A delayed job is stored in its topic, and counts there.</summary>
    public long MeasureBytes(string topic) => tally.Measure(topic).Bytes;

    /// <summary>Counts the delayed messages that a declared queue shows as postponed jobs, beside those that it has itself.</summary>
    public long CountUndelivered(string queue) => broker.Jobs.FindPolicy(queue)?.Topic is { } topic ? tally.Measure(topic).Count : 0;

    /// <summary>Whether delayed messages can wait for a topic. Unlike a count, it covers every message that is applied.</summary>
    public bool MayHaveMessages(string topic) => broker.FindTopic(PlannedDelivery.WaitingTopic) is { } waiting
        && (ReadMessages(topic, tally.FindUncounted(waiting.Number)) is not ([], null) || tally.Measure(topic).Count > 0);

    /// <summary>Returns a message's delivery if it is for a topic, and not for an earlier topic of that name.</summary>
    public PlannedDelivery? FindDelivery(StoredMessage message, string topic) =>
        PlannedDelivery.Find(message.Open().Headers.ToArray(), out _) is { } planned
            && planned.Topic == topic
            && !broker.HasLostTarget(message, planned)
            ? planned
            : null;

    /// <summary>Reads the next delayed messages for a topic. The offset of the following page is null at the end.</summary>
    public (StoredMessage[] Messages, long? Next) ReadMessages(string topic, long offset)
    {
        if (broker.FindTopic(PlannedDelivery.WaitingTopic) is not { Partitions: [var partition, ..] } waiting)
        {
            return ([], null);
        }

        offset = Math.Max(partition.FirstOffset, tally.SkipOthers(topic, waiting.Number, offset));
        if (offset >= partition.EndOffset)
        {
            return ([], null);
        }

        ReadResult page = broker.Read(waiting.Name, 0, offset, PageMessagesMax, PageBytesMax);
        return (
            [.. page.Messages.Where(message => FindDelivery(message, topic) is not null)],
            page.NextOffset > offset && page.NextOffset < partition.EndOffset ? page.NextOffset : null);
    }

    /// <summary>
    /// For each of some ids, finds the delayed message that would be delivered to a topic with it: the first one due. A delayed job
    /// needs no search, because its topic has its id. With <paramref name="firstSent"/>, it finds the first one that was stored.
    /// </summary>
    public (string Id, long Offset)[] FindMessages(string topic, IReadOnlySet<string> ids, bool firstSent = false)
    {
        if (ids.Count == 0 || broker.FindTopic(PlannedDelivery.WaitingTopic) is not { } waiting)
        {
            return [];
        }

        return
        [
            .. ListCandidates(topic, waiting.Number, ids)
                .Select(message => (message.Offset, Delivery: FindDelivery(message, topic)))
                .Where(each => each.Delivery?.Id is { } id && ids.Contains(id))
                .OrderBy(each => firstSent ? default : each.Delivery!.Time).ThenBy(each => each.Offset)
                .Select(each => (Id: each.Delivery!.Id!, each.Offset))
                .DistinctBy(each => each.Id),
        ];
    }

    /// <summary>Finds a message or a job that was stored between two positions, and still waits.</summary>
    /// <param name="from">The start.</param>
    /// <param name="to">The end.</param>
    /// <param name="known">An earlier result for the same positions. While that waits, no job's message is read.</param>
    public JobId? FindWaiting(DelayPosition from, DelayPosition to, JobId? known)
    {
        if (broker.FindTopic(PlannedDelivery.WaitingTopic) is { Partitions: [var messages, ..] } waiting
            && from.Offset < messages.EndOffset
            && broker.FindWaiting(Math.Max(messages.FirstOffset, from.Offset)) is var offset
            && offset < Math.Min(to.Offset, messages.EndOffset))
        {
            return new JobId(new TopicPartition(waiting.Number, 0), offset);
        }

        return (known is { } job ? broker.Jobs.FindDelayed(job, job.Offset + 1) : null)
            ?? broker.Jobs.ListDelayedPartitions().Select(FindJob).FirstOrDefault(found => found is not null);

        JobId? FindJob(TopicPartition partition) => broker.FindTopicName(partition.Topic) is { } topic
            ? broker.Jobs.FindDelayed(
                new JobId(partition, broker.FindOffsetAfter(topic, partition.Partition, from.Index)),
                broker.FindOffsetAfter(topic, partition.Partition, to.Index))
            : null;
    }

    /// <summary>Reads the messages that the tally lacks before it asks the tally, which can gain them in between.</summary>
    private IEnumerable<StoredMessage> ListCandidates(string topic, int waitingTopic, IReadOnlySet<string> ids)
    {
        for (long? next = 0; next is { } offset;)
        {
            (StoredMessage[] page, next) = ReadMessages(topic, Math.Max(offset, tally.FindUncounted(waitingTopic)));
            foreach (StoredMessage message in page)
            {
                yield return message;
            }
        }

        foreach (long offset in tally.FindOffsets(topic, ids))
        {
            if (broker.FindMessage(PlannedDelivery.WaitingTopic, 0, offset) is { } message)
            {
                yield return message;
            }
        }
    }
}

/// <summary>Divides delayed work into what was stored earlier and later.</summary>
/// <param name="Offset">For messages, the next offset in their topic.</param>
/// <param name="Index">For jobs, the last log entry.</param>
internal readonly record struct DelayPosition(long Offset, LogIndex Index)
{
    public static DelayPosition Min(DelayPosition x, DelayPosition y) => new(Math.Min(x.Offset, y.Offset), LogIndex.Min(x.Index, y.Index));

    public static DelayPosition Max(DelayPosition x, DelayPosition y) => new(Math.Max(x.Offset, y.Offset), LogIndex.Max(x.Index, y.Index));
}

using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using GroupDescription = Wiber.Client.Api.Groups.GroupDescription;
using TopicDescription = Wiber.Node.Broker.Model.TopicDescription;

namespace Wiber.Node.Api.Jobs.Legacy;

/// <summary>
/// Counts, reads, moves and deletes the messages that wait in <see cref="PlannedDelivery.WaitingTopic"/> for a declared queue's
/// topic. They come from earlier releases, and from a publish to the topic instead of the queue.
/// </summary>
internal sealed class DelayedMessages(
    MessageBroker broker, DelayedDelivery delays, LogProposer proposer, Publisher publisher, Leadership leadership)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 4 << 20;

    /// <summary>Whether a message is a delayed job with a time, to the precision that clients keep.</summary>
    public static bool IsDueAt(StoredMessage job, DateTimeOffset time) =>
        Math.Abs((JobArrival.FindDueUs(job.Open()) / 1_000) - time.ToUnixTimeMilliseconds()) < 1_000;

    /// <summary>Adds the messages to the postponed jobs of a queue. The tally follows the log within a second.</summary>
    public GroupDescription AddToCounts(GroupDescription queue) =>
        queue.Jobs is { } jobs && broker.Jobs.FindPolicy(queue.Group)?.Topic is { } topic
        && queue.Partitions.Any(each => each.Topic == topic) && delays.Tally.Measure(topic).Count is > 0 and var count
            ? queue with { Jobs = jobs with { Waiting = jobs.Waiting + count, Postponed = jobs.Postponed + count } }
            : queue;

    /// <summary>Returns a message's delivery if it is for a topic, and not for an earlier topic of that name.</summary>
    public PlannedDelivery? FindDelivery(StoredMessage message, string topic) =>
        PlannedDelivery.Find(message.Open().Headers.ToArray(), out _) is { } planned
            && planned.Topic == topic
            && !broker.HasLostTarget(message, planned)
            ? planned
            : null;

    /// <summary>Reads the next messages for a topic. The offset of the following page is null at the end.</summary>
    public (StoredMessage[] Messages, long? Next) Read(string topic, long offset)
    {
        if (broker.FindTopic(PlannedDelivery.WaitingTopic) is not { Partitions: [var partition, ..] } waiting)
        {
            return ([], null);
        }

        offset = Math.Max(partition.FirstOffset, delays.Tally.SkipOthers(topic, waiting.Number, offset));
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
    /// Stores a pending message in its topic as a delayed job. Returns false if the topic rejects it, or another message has its
    /// id.
    /// </summary>
    public async Task<bool> TryStoreAsJobAsync(StoredMessage pending, string id, TopicDescription topic, HttpRequest request)
    {
        MessageHeader[] headers = pending.Open().Headers.ToArray();
        PlannedDelivery planned = PlannedDelivery.Find(headers, out int senderHeaders)!;
        RoutedBatch batch = publisher.Begin(topic, planned.Partition, identity: null, holdsJobs: true);
        if (!batch.TryAddDelayed(
            StoredContent.With(pending.Open(), id, headers.AsSpan(0, senderHeaders)), id, planned.Time, out _))
        {
            return false;
        }

        // As in a delivery, the message was admitted when it was sent.
        PublishResult result = await publisher.StoreAsync(Caller.Cluster, topic, batch, ProposalAcks.Quorum);
        return PublishProblems.RequireApplied(leadership, result, request)[0] is { IsStored: true } outcome
            && (!outcome[0].Duplicate || (broker.FindMessageById(topic.Name, id) is { } stored && IsDueAt(stored, planned.Time)));
    }

    /// <summary>Deletes and returns the messages that <paramref name="find"/> returns. No message is delivered in between.</summary>
    public async Task<JobId[]> DeleteAsync(HttpContext context, Func<Task<IEnumerable<StoredMessage>>> find)
    {
        JobId[] deleted = [];
        using (await delays.HoldAsync(context.RequestAborted))
        {
            if (broker.FindTopic(PlannedDelivery.WaitingTopic) is { } waiting)
            {
                deleted = [.. (await find()).Select(message => new JobId(new(waiting.Number, 0), message.Offset)).Distinct()];
                await Task.WhenAll(
                    deleted.Select(id => proposer.ProposeAsync(new DeleteMessage(waiting.Number, 0, id.Offset), context.Request)));
            }
        }

        delays.Wake();
        return deleted;
    }

    /// <summary>
    /// Deletes the messages for a queue that is about to be deleted, or its successor would run them. They stay if another group reads the
    /// topic, or if the caller has no right to them.
    /// </summary>
    public async Task DeleteAllAsync(HttpContext context, DeleteGroup deletion)
    {
        var caller = Caller.Of(context.Request);
        if (broker.DelayedCount == 0
            || broker.Jobs.FindPolicy(deletion.Group)?.Topic is not { } topic
            || broker.FindTopic(topic) is not { } found
            || broker.Groups.DescribeGroup(deletion.Group)?.Members.Count > 0
            || !broker.Groups.IsOnlyReader(deletion.Group, found.Number)
            || !(caller.May(ClientAction.ManageTopic, topic)
                || (caller.May(ClientAction.Publish, topic) && caller.May(ClientAction.Consume, deletion.Group))))
        {
            return;
        }

        proposer.Validate(deletion, caller);
        for (long? next = 0; next is { } offset;)
        {
            next = null;

            // A hold for each page lets other topics' messages be delivered in between.
            await DeleteAsync(context, () =>
            {
                (StoredMessage[] messages, next) = Read(topic, offset);
                return Task.FromResult(messages.AsEnumerable());
            });
        }
    }
}

using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Jobs.Delayed;

/// <summary>
/// Counts, moves and deletes the messages that wait in <see cref="PlannedDelivery.WaitingTopic"/> for a queue's
/// topic. They come from earlier releases, and from a publish to the topic instead of the queue.
/// </summary>
internal sealed class DelayedMessages(
    MessageBroker broker, DelayedDelivery delays, DelayedWork work, LogProposer proposer, Publisher publisher, Leadership leadership,
    ReadGate gate)
{
    private const int AdoptionsInFlightMax = 100;

    public DelayedWork Work => work;

    /// <summary>Whether a message is a delayed job with a time, to the precision that clients keep.</summary>
    public static bool IsDueAt(StoredMessage job, DateTimeOffset time) =>
        Math.Abs((JobStart.ReadDueUs(job.Open()) / 1_000) - time.ToUnixTimeMilliseconds()) < 1_000;

    /// <summary>Adds the messages to the postponed jobs of a queue.</summary>
    public GroupDescription AddToCounts(GroupDescription queue) =>
        queue.Jobs is { } jobs && broker.Jobs.FindPolicy(queue.Group)?.Topic is { } topic
        && queue.Partitions.Any(each => each.Topic == topic) && work.CountUndelivered(queue.Group) is > 0 and var count
            ? queue with { Jobs = jobs with { Waiting = jobs.Waiting + count, Postponed = jobs.Postponed + count } }
            : queue;

    /// <summary>
    /// Moves the pending messages that have the ids of new jobs into their topic. The new jobs are then duplicates, and replace no job
    /// that the queue already lists.
    /// </summary>
    public async Task AdoptOriginalsAsync(Caller caller, TopicMetadata topic, RoutedBatch jobs, CancellationToken aborted)
    {
        // A new leader may not have applied the messages yet.
        await gate.ConfirmTermAsync(aborted);
        foreach ((string Id, long Offset)[] chunk
            in broker.DelayedCount == 0 ? [] : work.FindMessages(topic.Name, ReadIds(jobs)).Chunk(AdoptionsInFlightMax))
        {
            // A job keeps its time, so the move needs no right to cancel it.
            caller.Require(ClientAction.Publish, topic.Name);
            await DeleteAsync(
                Caller.Cluster, async () => (await Task.WhenAll(chunk.Select(each => AdoptAsync(each.Id, each.Offset)))).OfType<StoredMessage>(), aborted);
        }

        async Task<StoredMessage?> AdoptAsync(string id, long offset) =>
            broker.FindMessage(PlannedDelivery.WaitingTopic, 0, offset) is { } pending
            && work.FindDelivery(pending, topic.Name)?.Id == id
            && await TryStoreAsJobAsync(pending, id, topic, caller.Request)
                ? pending
                : null;
    }

    /// <summary>
    /// Stores a pending message in its topic as a delayed job. Returns false if the topic rejects it, or another message has its
    /// id.
    /// </summary>
    public async Task<bool> TryStoreAsJobAsync(StoredMessage pending, string id, TopicMetadata topic, HttpRequest? request)
    {
        MessageHeader[] headers = pending.Open().Headers.ToArray();
        PlannedDelivery planned = PlannedDelivery.Find(headers, out int senderHeaders)!;
        RoutedBatch batch = publisher.Context.Router.Begin(topic, planned.Partition, holdsJobs: true);
        if (!batch.TryAddDelayed(
            StoredContent.With(pending.Open(), id, headers.AsSpan(0, senderHeaders)), id, planned.Time, out _))
        {
            return false;
        }

        // As in a delivery, the message was admitted when it was sent.
        WriteResult result = await publisher.WriteAsync(Caller.Cluster, new WriteOperation(publisher.Context, WritePolicy.Jobs, topic, batch));
        return PublishProblems.RequireApplied(leadership, result.Append, request)[0] is { IsStored: true } outcome
            && (!outcome[0].Duplicate || (broker.FindMessageById(topic.Name, id) is { } stored && IsDueAt(stored, planned.Time)));
    }

    /// <summary>Deletes and returns the messages that <paramref name="find"/> returns. No message is delivered in between.</summary>
    public async Task<JobId[]> DeleteAsync(Caller deleter, Func<Task<IEnumerable<StoredMessage>>> find, CancellationToken aborted)
    {
        JobId[] deleted = [];
        using (await delays.HoldAsync(aborted))
        {
            if (broker.FindTopic(PlannedDelivery.WaitingTopic) is { } waiting)
            {
                deleted = [.. (await find()).Select(message => new JobId(new(waiting.Number, 0), message.Offset)).Distinct()];
                await Task.WhenAll(deleted.Select(
                    id => proposer.ProposeAsync(new DeleteMessage(waiting.Number, 0, id.Offset), deleter)));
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
            await DeleteAsync(caller, ReadPage, context.RequestAborted);

            Task<IEnumerable<StoredMessage>> ReadPage()
            {
                (StoredMessage[] messages, next) = work.ReadMessages(topic, offset);
                return Task.FromResult(messages.AsEnumerable());
            }
        }
    }

    private static HashSet<string> ReadIds(RoutedBatch jobs)
    {
        HashSet<string> ids = [];
        foreach (MessageBatchWriter part in jobs.Parts)
        {
            for (MessageBatchReader.TryOpen(part.Body.Span, out MessageBatchReader job, out _); job.MoveNext();)
            {
                if (!job.Current.Id.IsEmpty)
                {
                    ids.Add(Encoding.UTF8.GetString(job.Current.Id));
                }
            }
        }

        return ids;
    }
}

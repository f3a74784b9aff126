using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Problem = Wiber.Node.Api.Problems.Problem;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Verifies a start against the applied state before it is reported. The queue is checked before the proposal, so its deletion can
/// come between that check and the entry, or between a lost response and the retry.
/// </summary>
internal static class StartedJobs
{
    /// <summary>Returns the error for a stored batch whose jobs the queue does not know, or null.</summary>
    public static Problem? FindLoss(MessageBroker broker, string queue, ApplyOutcome outcome, bool areChildren = false)
    {
        // Before cluster version 8, a delayed job reaches its queue only when it is due.
        if (outcome.Topic == PlannedDelivery.WaitingTopic || FindFirstOwn(outcome, areChildren) is not { } message)
        {
            return null;
        }

        return IsKnown(broker, queue, outcome.Topic, message) ? null : new Problem(
            StatusCodes.Status409Conflict,
            WiberErrorCodes.QueueDeleted,
            $"queue \"{queue}\" was deleted during the start; the message is stored in topic \"{outcome.Topic}\", but no queue will run "
            + "it unless it is declared with the existing messages. Start the job again, with a new id if it has one");
    }

    /// <summary>
    /// Whether a job is a duplicate of a message that the queue will not run, such as a deleted queue's job. A cancelled job is
    /// reported as such, and the queue may have forgotten a repeated child that is done.
    /// </summary>
    public static bool IsNotQueued(MessageBroker broker, string queue, ApplyOutcome outcome, int position) =>
        outcome[position] is { Duplicate: true } message
        && outcome.Topic != PlannedDelivery.WaitingTopic
        && !RunLink.IsIn(outcome.OpenBatch())
        && !broker.RepeatsCancelledJob(outcome, message)
        && !IsKnown(broker, queue, outcome.Topic, message);

    private static bool IsKnown(MessageBroker broker, string queue, string topicName, MessageOutcome message) =>
        broker.Jobs.FindPolicy(queue)?.Topic == topicName
        && broker.FindDestination(topicName) is { } topic
        && broker.Jobs.TryFindJobs(
            queue, jobs => jobs.Find(new JobId(new(topic.Number, message.Partition), message.Offset)).Status, out JobStatus status)
        && status != JobStatus.Unknown;

    /// <summary>A duplicate of an id or of a child refers to an earlier start. Any other duplicate is a retry of this one.</summary>
    private static MessageOutcome? FindFirstOwn(ApplyOutcome outcome, bool areChildren)
    {
        for (MessageBatchReader batch = outcome.OpenBatch(); batch.MoveNext();)
        {
            if (!outcome[batch.Position].Duplicate || (!areChildren && batch.Current.Id.IsEmpty))
            {
                return outcome[batch.Position];
            }
        }

        return null;
    }
}

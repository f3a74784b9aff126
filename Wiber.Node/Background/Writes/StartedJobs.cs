using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Background.Writes;

/// <summary>
/// Verifies a start against the applied state before it is reported. The queue is checked before the proposal, so its deletion can
/// come between that check and the entry, or between a lost response and the retry.
/// </summary>
internal static class StartedJobs
{
    /// <summary>Whether a stored batch has jobs that the queue does not know.</summary>
    public static bool IsLost(MessageBroker broker, string queue, ApplyOutcome outcome) =>
        FindFirstOwn(outcome) is { } message && !IsKnown(broker, queue, outcome.Topic, message);

    /// <summary>
    /// Whether a job is a duplicate of a message that the queue will not run, such as a deleted queue's job. A cancelled job is
    /// reported as such, and the queue may have forgotten a repeated child that is done.
    /// </summary>
    public static bool IsNotQueued(MessageBroker broker, string queue, ApplyOutcome outcome, int position) =>
        outcome[position] is { Duplicate: true } message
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
    private static MessageOutcome? FindFirstOwn(ApplyOutcome outcome)
    {
        bool areChildren = RunLink.IsIn(outcome.OpenBatch());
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

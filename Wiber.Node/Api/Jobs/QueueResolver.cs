using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Jobs;

/// <summary>Finds the topic to which the leader writes the jobs of a queue, for the queue's route and for publish connections.</summary>
internal sealed class QueueResolver(MessageBroker broker, ReadGate gate, DelayedWork delayed)
{
    /// <summary>Returns the topic if a job can be written without a wait, or else null. A job may have the id of a delayed message.</summary>
    public TopicMetadata? TryFindTopic(in Caller caller, string queue)
    {
        if (!gate.IsTermConfirmed || broker.Jobs.FindPolicy(queue)?.Topic is not { } topic)
        {
            return null;
        }

        bool isAllowed = caller.May(ClientAction.DescribeGroup, queue) && caller.May(ClientAction.DescribeTopic, topic);
        return isAllowed && !(broker.DelayedCount > 0 && delayed.MayHaveMessages(topic)) ? broker.FindDestination(topic) : null;
    }

    /// <summary>Returns the name of the topic.</summary>
    /// <exception cref="ProblemException">The queue is not declared, or the caller has no right to it.</exception>
    public async ValueTask<string> FindTopicAsync(Caller caller, string queue, CancellationToken aborted)
    {
        caller.Require(ClientAction.DescribeGroup, queue);
        await gate.ConfirmQueueAsync(queue, aborted);
        if (broker.Jobs.ListTopics(queue) is not [var topic, ..])
        {
            throw new ProblemException(QueueRules.Unknown(broker, caller, queue));
        }

        caller.Require(ClientAction.DescribeTopic, topic);
        return broker.Jobs.FindPolicy(queue) is null ? throw new ProblemException(QueueRules.NoPolicy(broker, caller, queue)) : topic;
    }
}

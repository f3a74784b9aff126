using System.Net;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Simulation.Checks;

/// <summary>Predicts which commands admission rejects because only a declaration creates a queue or gives it a topic.</summary>
internal static class QueueAdmission
{
    /// <summary>The status with which a leader in this state must reject a command, or null.</summary>
    public static HttpStatusCode? FindRejection(MessageBroker broker, BrokerCommand command)
    {
        if (command is not (JoinGroup { IsQueue: true } or LimitQueue))
        {
            return null;
        }

        string[] topics = broker.Groups.DescribeGroup(((GroupCommand)command).Group) is { Jobs: not null } queue
            ? [.. queue.Partitions.Select(each => each.Topic), .. queue.Members.SelectMany(each => each.Member.Topics)]
            : [];
        if (topics.Length == 0)
        {
            return HttpStatusCode.NotFound;
        }

        return command is JoinGroup join && !join.Topics.All(topics.Contains) ? HttpStatusCode.BadRequest : null;
    }
}

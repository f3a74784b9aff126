using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Topics;

/// <summary>Rejects topic settings that would later break a queue, for every protocol.</summary>
internal static class QueueTopicRules
{
    /// <summary>The reason to reject a command, or null.</summary>
    public static Problem? Check(MessageBroker broker, Caller caller, BrokerCommand command) =>
        command is not TopicConfigCommand change ? null : (
        from each in broker.Jobs.ListDeclared()
        let topics = new QueueTopics(each.Topic)
        where topics.Contains(change.Name)
        let problem = topics.FindProblem(change.Name, change.Config)
        where problem is not null
        let queue = caller.May(ClientAction.DescribeGroup, each.Queue) ? $"queue \"{each.Queue}\"" : "a queue"
        select Problem.InvalidArgument($"topic \"{change.Name}\" belongs to {queue}: {problem}")).FirstOrDefault();
}

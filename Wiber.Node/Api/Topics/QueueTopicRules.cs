using Wiber.Node.Api.Admission;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Problem = Wiber.Node.Api.Problems.Problem;

namespace Wiber.Node.Api.Topics;

/// <summary>Keeps the topic commands of every protocol from damaging a declared queue.</summary>
internal static class QueueTopicRules
{
    /// <summary>The reason to reject a command, or null.</summary>
    public static Problem? Check(MessageBroker broker, Caller caller, BrokerCommand command, bool autoCreate)
    {
        IEnumerable<string> names = command switch
        {
            TopicConfigCommand change => [change.Name],
            DeleteTopic delete => [delete.Name],
            TrimPartitions trim => trim.Beginnings.Select(each => broker.FindTopicName(each.Topic)).OfType<string>().Distinct(),
            _ => [],
        };
        foreach (string name in names)
        {
            foreach ((string queue, string jobs) in broker.Groups.ListDeclared().Where(each => new QueueTopics(each.Topic).Contains(name)))
            {
                var topics = new QueueTopics(jobs);
                bool isVisible = caller.May(ClientAction.DescribeGroup, queue);
                string shown = isVisible ? queue : "QUEUE";
                string? problem = command switch
                {
                    TopicConfigCommand change => topics.FindProblem(name, change.Config),
                    DeleteTopic when name == jobs || name == topics.Records || (name == topics.Dead && !autoCreate) =>
                        $"the queue needs the topic; delete the queue first, with wiber groups delete {shown} or Remove-WiberQueue",
                    TrimPartitions when name == jobs && HasOpenJobs(broker, queue) =>
                        $"it has unfinished or dead jobs; cancel them first, with wiber jobs cancel {shown} or Stop-WiberJob",
                    _ => null,
                };
                if (problem is not null)
                {
                    return Problem.InvalidArgument(
                        $"topic \"{name}\" belongs to {(isVisible ? $"the declared queue \"{queue}\"" : "a declared queue")}: {problem}");
                }
            }
        }

        return null;
    }

    private static bool HasOpenJobs(MessageBroker broker, string queue) =>
        broker.Groups.DescribeGroup(queue)?.Jobs is { } jobs && jobs.Waiting + jobs.Running + jobs.Retrying + jobs.Dead > 0;
}

using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Api.Admission;

/// <summary>Validates a command that was built from a request, so that the request cannot reach an invariant.</summary>
internal static class CommandRules
{
    /// <exception cref="ProblemException">The command is not valid.</exception>
    public static void RequireValid(BrokerCommand command)
    {
        string? topic = (command as TopicConfigCommand)?.Name ?? (command as DeleteTopic)?.Name;
        if (topic is not null && !TopicName.TryValidate(topic, out string problem))
        {
            throw new ProblemException(TopicProblems.InvalidSettings(problem));
        }

        if (!command.IsValid)
        {
            throw new ProblemException(Problem.InvalidArgument($"a value of the {command.GetType().Name} request is out of range"));
        }
    }
}

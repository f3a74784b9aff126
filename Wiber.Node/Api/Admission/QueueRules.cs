using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Lets the write role declare, change, pause and limit a declared queue. A token that may publish and consume the queue's jobs can
/// already cancel them and override the policy. Any other group needs <see cref="ClientAction.ManageGroup"/> for the same commands.
/// </summary>
internal static class QueueRules
{
    /// <summary>Refines the right that a command declares.</summary>
    public static ClientAction ActionOf(MessageBroker broker, GroupCommand command) =>
        FindTopic(broker, command) is not null

        // A mistyped name is reported as unknown, instead of as a missing right.
        || (command is PauseGroup && !broker.Groups.HasGroup(command.Group))
            ? ClientAction.ManageQueue
            : command.Info.Right;

    /// <summary>The topic of the declared or new queue that a command manages, or null.</summary>
    public static string? FindTopic(MessageBroker broker, GroupCommand command) => command switch
    {
        DeclareQueue declare when !broker.Groups.HasGroup(declare.Group) => declare.Policy.Topic,
        DeclareQueue or PauseGroup or LimitQueue => broker.Groups.FindPolicy(command.Group)?.Topic,
        _ => null,
    };
}

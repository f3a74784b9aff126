using System.Text;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>
/// Derives the operation from a command itself, so that authorization does not depend on the handler that built it, and validates
/// the command, so that no request can reach an invariant.
/// </summary>
internal sealed class CommandRules(LiveSettings settings, MessageBroker broker)
{
    /// <summary>Adds the resource to the declared right, and refines a right that depends on the state or the caller.</summary>
    public Operation OperationOf(in Caller caller, BrokerCommand command) => command switch
    {
        { Info.Right: ClientAction.None } => new(caller, ClientAction.None),

        // A delayed message creates the topic that it waits in.
        CreateTopic { Name: PlannedDelivery.WaitingTopic } create when create.Config == TopicConfig.Default =>
            new(caller, ClientAction.Publish),
        CreateTopic create => new(caller, ActionOf(create), create.Name),
        AlterTopic alter => new(caller, ActionOf(alter), alter.Name),
        DeleteTopic delete => new(caller, command.Info.Right, delete.Name),
        DeleteMessage delete => OperationOn(caller, delete),
        TrimPartitions { Beginnings: [var first, ..] } => new(caller, command.Info.Right, broker.FindTopicName(first.Topic)),
        GroupCommand group => new(caller, command.Info.Right, group.Group),
        TransactionCommand transaction => new(caller, command.Info.Right, transaction.Id),
        ScheduleCommand change when change is not PutSchedule { IsNew: true } && broker.Schedules.Find(change.Name) is { } known =>
            OperationOn(caller, known),
        ScheduleCommand => new(caller, command.Info.Right, (command as PutSchedule)?.Definition.Topic),
        ReserveProducerIds or { Info.Right: ClientAction.ManageCluster } => new(caller, command.Info.Right),

        // Without a resource, the right on any one topic would suffice.
        _ => new(caller, ClientAction.None),
    };

    /// <summary>Changing a schedule counts as publishing for its owner, and as managing its topic for other callers.</summary>
    public static Operation OperationOn(in Caller caller, StoredSchedule schedule) => new(
        caller, caller.Grant?.Name == schedule.Definition.Owner ? ClientAction.Publish : ClientAction.ManageTopic, schedule.Definition.Topic);

    /// <summary>
    /// Authorizes what a command does beyond its operation: a group command needs the right to read its topics, and a change of
    /// both settings and partitions needs both rights.
    /// </summary>
    /// <returns>The first action that the token may not perform, with its topic; or null.</returns>
    public (ClientAction Action, string Topic)? FindDeniedTopic(Grant grant, BrokerCommand command)
    {
        (ClientAction Action, IEnumerable<string?> Topics) needed = command switch
        {
            AlterTopic alter when broker.FindTopic(alter.Name) is { } known
                && known.Config.Partitions != alter.Config.Partitions =>
                (ClientAction.GrowTopic, [alter.Name]),
            PutSchedule put => (ClientAction.Publish, [put.Definition.Topic]),
            _ when grant.Rights.AllowsEvery(AccessOperation.Read, ResourceKind.Topic) => (ClientAction.ReadTopic, []),
            JoinGroup join => (ClientAction.ReadTopic, join.Topics),
            DeclareQueue declare => (ClientAction.ReadTopic, [declare.Policy.Topic]),
            OffsetsCommand commit => (ClientAction.ReadTopic, NamesOf(commit.Offsets.Select(each => each.Partition))),
            ForgetOffsets forget => (ClientAction.ReadTopic, NamesOf(forget.Partitions)),
            _ => (ClientAction.ReadTopic, []),
        };
        return needed.Topics.FirstOrDefault(
            topic => topic is not null && !Authorization.Allows(grant.Rights, needed.Action, topic))
            is { } denied
            ? (needed.Action, denied)
            : null;
    }

    /// <summary>The reason why a command cannot be encoded, or null.</summary>
    public static Problem? Validate(BrokerCommand command) =>
        command.IsValid ? null : Problem.InvalidArgument(
            $"the {command.GetType().Name} request contains a value that is out of range; "
            + "check its names, sizes and counts against the documented limits");

    /// <summary>The reason why a command cannot make a topic compacted, or null.</summary>
    public static Problem? ValidateCompaction(BrokerCommand command) =>
        command is not TopicConfigCommand { Config.Compaction: not null } topic ? null
        : topic.Name is PlannedDelivery.WaitingTopic or ReplyAddress.RepliesTopic
            ? Problem.InvalidArgument($"topic \"{topic.Name}\" is used by Wiber itself and cannot be compacted")
        : null;

    /// <summary>The reason why the options of a topic cannot be in the log, or null.</summary>
    public static Problem? ValidateTopicOptions(BrokerCommand command) =>
        command is not TopicConfigCommand { Config.DeletesFinished: true } topic ? null
        : topic.Name is PlannedDelivery.WaitingTopic or ReplyAddress.RepliesTopic
            ? Problem.InvalidArgument($"topic \"{topic.Name}\" is used by Wiber itself and cannot delete finished messages")
        : topic.Config.Compaction is not null
            ? Problem.InvalidArgument(
                $"topic \"{topic.Name}\" cannot both be compacted and delete only finished messages; disable one of the settings")
        : null;

    /// <summary>The reason why a change of members cannot be encoded, or null.</summary>
    public static Problem? Validate(MembershipChange change) =>
        change is MembershipChange.Add add && Encoding.UTF8.GetByteCount(add.Member.Host) > Membership.TextBytesMax
            ? new Problem(
                StatusCodes.Status400BadRequest, WiberErrorCodes.InvalidNode,
                $"the host name is longer than the limit of {Membership.TextBytesMax} bytes")
            : null;

    /// <summary>Topics for dead letters and for the ds_messaging API are created with one partition.</summary>
    private ClientAction ActionOf(CreateTopic create) =>
        create.Config == TopicDefaults.Of(create.Name, settings.Topics.Partitions)
            || create.Config == TopicDefaults.Of(create.Name, 1)
            ? ClientAction.AutoCreateTopic
            : create.Info.Right;

    private ClientAction ActionOf(AlterTopic alter) =>
        broker.FindTopic(alter.Name)?.Config is { } known && known != alter.Config
        && known with { Partitions = alter.Config.Partitions } == alter.Config
            ? ClientAction.GrowTopic
            : alter.Info.Right;

    /// <summary>
    /// Deleting a delayed message counts as managing its target, or as cancelling a job of the target's queue. Either counts
    /// only if it is allowed, because a denial would reveal the target's name.
    /// </summary>
    private Operation OperationOn(Caller caller, DeleteMessage delete)
    {
        string? topic = broker.FindTopicName(delete.Topic);
        string? target = topic == PlannedDelivery.WaitingTopic ? FindTarget(delete) : null;
        bool MayCancel((string Queue, string Topic) declared) => declared.Topic == target && caller.May(ClientAction.Consume, declared.Queue);

        return target is null ? new(caller, delete.Info.Right, topic)
            : caller.May(ClientAction.ManageTopic, target) ? new(caller, ClientAction.ManageTopic, target)
            : caller.May(ClientAction.Publish, target) && broker.Jobs.ListDeclared().Any(MayCancel) ? new(caller, ClientAction.Publish, target)
            : new(caller, delete.Info.Right, topic);
    }

    private string? FindTarget(DeleteMessage delete)
    {
        try
        {
            return broker.FindMessage(PlannedDelivery.WaitingTopic, delete.Partition, delete.Offset) is { } message
                ? Authorization.FindTarget(message.Open())
                : null;
        }
        catch (ArchiveCorruptException)
        {
            // The target is unreadable, so the caller needs the right for all delayed messages.
            return null;
        }
    }

    private IEnumerable<string?> NamesOf(IEnumerable<TopicPartition> partitions) =>
        partitions.Select(each => each.Topic).Distinct().Select(broker.FindTopicName);
}

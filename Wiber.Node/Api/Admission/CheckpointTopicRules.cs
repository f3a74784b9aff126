using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>Lets a team configure the topic of mirror checkpoints, unless other teams' mirrors could lose their checkpoints.</summary>
internal static class CheckpointTopicRules
{
    /// <summary>The reason to reject a command, or null.</summary>
    public static Problem? Check(MessageBroker broker, in Caller caller, BrokerCommand command) =>
        command is AlterTopic { Name: TopicName.MirrorCheckpoints } alter
        && caller.Grant is { } grant
        && !grant.Rights.AllowsEvery(ActionRules.OperationOf(ClientAction.ConfigureTopic)!.Value, ResourceKind.Topic)
        && (broker.FindConfig(alter.Name) is not { } known || RemovesMore(known, alter.Config) || RejectsMore(known, alter.Config))
            ? AccessProblems.Forbidden(
                $"token \"{grant.Name}\" may not make this change to topic \"{alter.Name}\", because it could remove or reject the "
                + "checkpoints of other teams; use an admin token without patterns")
            : null;

    private static bool RemovesMore(TopicConfig before, TopicConfig after) =>
        (after.DeletesFinished != before.DeletesFinished && (after.DeletesFinished || after.HasRetention))
        || (after.HasRetention
            && (!before.HasRetention
                || IsLowered(before.RetentionMs, after.RetentionMs)
                || IsLowered(before.RetentionBytes, after.RetentionBytes)
                || IsLowered(before.RetentionMessages, after.RetentionMessages)));

    private static bool RejectsMore(TopicConfig before, TopicConfig after) =>
        after.MessageBytesMax < before.MessageBytesMax
        || after.Kafka.All.Except(before.Kafka.All).Any(each => each.Name.StartsWith("message.timestamp.", StringComparison.Ordinal));

    /// <summary>A limit of 0 is unlimited.</summary>
    private static bool IsLowered(long before, long after) => after > 0 && (before == 0 || after < before);
}

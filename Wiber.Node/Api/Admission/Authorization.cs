using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Broker.Reading;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Admission;

/// <summary>Decides whether the rules of a token allow an action.</summary>
/// <remarks>
/// The topics of delayed messages and of replies are shared: they contain messages of all other topics. An operation on them
/// therefore needs the right on every topic, whatever pattern matches their names. Other tokens reach only their own part.
/// The topic of mirror checkpoints needs a matching pattern, and the right on every topic to read or remove all of its records.
/// </remarks>
internal static class Authorization
{
    /// <summary>A correlation id of this length, such as a GUID, proves that its holder has seen the request.</summary>
    private const int CorrelationBytesMin = 32;

    private static readonly byte[] CorrelationHeader = Encoding.UTF8.GetBytes(ReplyHeaders.CorrelationId);

    /// <summary>Whether an action is allowed on a resource as a whole; or on at least one, if the name is null.</summary>
    public static bool Allows(TokenRights rights, ClientAction action, string? name)
    {
        if (ActionRules.OperationOf(action) is not { } operation)
        {
            return action == ClientAction.DescribeCluster;
        }

        ResourceKind kind = ActionRules.KindOf(action);
        return rights.AllowsEvery(operation, kind)
            || (operation == AccessOperation.Create && rights.AllowsEvery(operation, ResourceKind.Cluster))
            || (name is null
                ? kind != ResourceKind.Cluster && rights.AllowsAny(operation, kind)
                : rights.Allows(operation, kind, name) && !(kind == ResourceKind.Topic && NeedsEveryTopic(action, name)));
    }

    /// <summary>Like <see cref="Allows"/>, but includes the cases in which a request needs less than its operation.</summary>
    /// <param name="rights">The rights of the token.</param>
    /// <param name="action">The action.</param>
    /// <param name="name">The name of the resource, or null.</param>
    /// <param name="autoCreate">The setting <c>auto_create</c>.</param>
    public static bool Admits(TokenRights rights, ClientAction action, string? name, bool autoCreate) =>
        Allows(rights, action, name) || (action, name) switch
        {
            (ClientAction.AutoCreateTopic, _) => autoCreate && Admits(rights, ClientAction.Publish, name, autoCreate)
                && (name is null || !rights.Denies(AccessOperation.Create, ResourceKind.Topic, name)),
            (ClientAction.ReadFiltered, null) => Admits(rights, action, ReplyAddress.RepliesTopic, autoCreate),
            (ClientAction.Publish, null) => rights.AllowsEvery(AccessOperation.IdempotentWrite, ResourceKind.Cluster),
            (ClientAction.DescribeTopic or ClientAction.ReadFiltered, ReplyAddress.RepliesTopic or PlannedDelivery.WaitingTopic)
                or (ClientAction.Publish, ReplyAddress.RepliesTopic)
                or (ClientAction.DeleteMessage, PlannedDelivery.WaitingTopic) =>
                (Allows(rights, action, null)
                    || (action == ClientAction.ReadFiltered && Allows(rights, ClientAction.Publish, null)))
                && !rights.Denies(ActionRules.OperationOf(action)!.Value, ResourceKind.Topic, name!),
            _ => false,
        };

    /// <summary>
    /// Completes <see cref="ClientAction.ReadFiltered"/>: returns the condition that limits a read of a shared topic to the
    /// caller's own messages, or null if the read needs none.
    /// </summary>
    /// <param name="caller">The reader.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="headers">The header conditions of the read.</param>
    /// <exception cref="ProblemException">The read is not limited to the replies to one request.</exception>
    public static ReadFilter.Condition? Narrow(Caller caller, string topic, IEnumerable<HeaderCondition> headers)
    {
        if (caller.May(ClientAction.ReadTopic, topic))
        {
            return null;
        }

        if (topic == PlannedDelivery.WaitingTopic)
        {
            return (in message) => FindTarget(message) is { } target && caller.May(ClientAction.ReadTopic, target);
        }

        if (topic == TopicName.MirrorCheckpoints)
        {
            return (in message) =>
                SharedTopics.FindMirrored(message) is not { } mirrored || caller.May(ClientAction.DescribeTopic, mirrored);
        }

        return topic == ReplyAddress.RepliesTopic
            && headers.Any(
                each => each.Value.Length >= CorrelationBytesMin && each.Name.AsSpan().SequenceEqual(CorrelationHeader))
            ? null
            : throw caller.Deny(ClientAction.ReadTopic, topic, AccessProblems.Forbidden(
                $"token \"{caller.Grant!.Name}\" may read only its own replies in topic \"{topic}\"; "
                + $"filter by a {ReplyHeaders.CorrelationId} header of at least {CorrelationBytesMin} characters"));
    }

    /// <summary>The topic that a delayed message is for, or null.</summary>
    public static string? FindTarget(in MessageView message) => PlannedDelivery.Find(message.Headers.ToArray(), out _)?.Topic;

    public static bool IsShared(string topic) => topic is PlannedDelivery.WaitingTopic or ReplyAddress.RepliesTopic;

    public static bool NeedsEveryTopic(ClientAction action, string topic) =>
        IsShared(topic)
        || (action is ClientAction.ReadTopic or ClientAction.ManageTopic or ClientAction.DeleteMessage
            && topic == TopicName.MirrorCheckpoints);

    /// <summary>Whether a token may manage the cluster, unlike the admin of one team.</summary>
    public static bool IsAdmin(Grant grant) => grant.Rights.AllowsEvery(AccessOperation.Alter, ResourceKind.Cluster);

    /// <summary>Whether a token may see the name and usage of an owner: its own, or any if it sees all topics.</summary>
    public static bool MaySeeOwner(Grant? grant, string? owner) =>
        grant is null || owner is null || grant.Name == owner || IsAdmin(grant)
        || grant.Rights.AllowsEvery(AccessOperation.Describe, ResourceKind.Topic);
}

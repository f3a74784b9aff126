using Wiber.Node.Api.Admission;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Quotas;

/// <summary>Decides who becomes the owner of a resource when a token uses it. Each method returns null if the owner stays.</summary>
/// <param name="broker">The current owners and quotas.</param>
/// <param name="tokens">Lists the tokens that this node knows.</param>
internal sealed class ClaimRules(MessageBroker broker, Func<IEnumerable<TokenEntry>> tokens)
{
    private static readonly OwnedResource[] TopicQuotas =
        [OwnedResource.StoredBytes, OwnedResource.DelayedMessages, OwnedResource.Topics, OwnedResource.Partitions];

    private static readonly OwnedResource[] GroupQuotas = [OwnedResource.GroupMembers, OwnedResource.Groups];

    /// <summary>
    /// The records and letters of jobs pass to the owner of the jobs' topic, so that a worker's own token does not evade that quota.
    /// </summary>
    public ClaimResource? FindForPublish(Grant grant, string topic) =>
        (JobOutput.FindJobTopic(topic) ?? FindQueueTopic(topic)) is { } jobs
        && broker.Owners.Find(OwnedResource.Topics, jobs) is { Value: not (long)ClaimKind.Provisional, Owner: { } owner }
            ? Find(owner, OwnedResource.Topics, topic, ClaimKind.FirstUse)
            : Find(grant, OwnedResource.Topics, topic);

    /// <summary>A transactional id follows its current producer, so that a revocation aborts only the token's own transactions.</summary>
    public ClaimResource? Find(Grant grant, string id, ProducerEpoch sent) =>
        Find(grant, OwnedResource.TransactionalIds, id, ClaimKind.Transfer) is { } claim
        && (sent == ProducerEpoch.None || (broker.Transactions.Describe(id)?.Producer ?? sent) == sent)
            ? claim
            : null;

    public ClaimResource? Find(Grant grant, OwnedResource resource, string name, ClaimKind kind = ClaimKind.FirstUse) =>
        Find(grant.Name, resource, name, kind != ClaimKind.Transfer && Authorization.IsAdmin(grant) ? ClaimKind.Provisional : kind);

    private ClaimResource? Find(string owner, OwnedResource resource, string name, ClaimKind kind)
    {
        OwnerRow? current = broker.Owners.Find(resource, name);
        kind = kind == ClaimKind.FirstUse && current is not null && IsHeldForTeam(current, owner) ? ClaimKind.Handover : kind;
        return ClaimResource.Replaces(current, owner, kind) && !(resource == OwnedResource.Topics && SharedTopicNames.Contains(name))
            ? new ClaimResource(owner, resource, name, kind)
            : null;
    }

    /// <summary>
    /// Whether the admin of a team owns a resource, and so keeps it out of the quota of the token that uses it. An admin with a
    /// quota of its own keeps what it owns, or it could evade that quota.
    /// </summary>
    private bool IsHeldForTeam(OwnerRow current, string user)
    {
        (OwnedResource resource, _, string name) = current.Key;
        return current.Owner != user
            && (ClaimKind)current.Value is ClaimKind.Creation or ClaimKind.FirstUse
            && HasQuota(user, resource)
            && !HasQuota(current.Owner!, resource)
            && Manages(current.Owner!, resource, name);
    }

    private bool Manages(string owner, OwnedResource resource, string name) => tokens().Any(token => token.Name == owner
        && Authorization.Allows(
            token.Rights, resource == OwnedResource.Topics ? ClientAction.ManageTopic : ClientAction.ManageGroup, name));

    private bool HasQuota(string owner, OwnedResource resource) => Array.Exists(
        resource == OwnedResource.Topics ? TopicQuotas : GroupQuotas, quota => broker.Owners.FindQuota(owner, quota) is not null);

    /// <summary>The topic of the queue whose letters a topic holds, or null.</summary>
    private string? FindQueueTopic(string topic) =>
        topic.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal) && topic[..^DeadLetter.TopicSuffix.Length] is var jobs
        && broker.Jobs.HasDeclaredQueue(jobs)
            ? jobs
            : null;
}

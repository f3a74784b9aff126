using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>
/// Maps KIP-848 heartbeats onto the joins and releases of Wiber's groups. As in Kafka, a member gets its next epoch and new
/// partitions only after it has released all revoked ones.
/// </summary>
internal static class KafkaReconciler
{
    /// <summary>Evaluates a heartbeat without applying it, so that only those that change the group reach the log.</summary>
    public static HeartbeatPreview Preview(ConsumerGroup? group, UpdateKafkaMember command)
    {
        group ??= new ConsumerGroup(command.Group);
        GroupMember? member = group.FindMember(command.Profile.MemberName);
        GroupStatus? problem = FindProblem(group, member?.Kafka, command);
        return new HeartbeatPreview(problem, problem is null && IsChange(group, member, command));
    }

    /// <summary>The partitions that a member may consume in its epoch, or null if the group has no such member.</summary>
    public static KafkaAssignment? FindAssignment(ConsumerGroup? group, string memberId)
    {
        if (group?.FindKafkaMember(memberId) is not { Kafka: { } kafka } member)
        {
            return null;
        }

        if (!member.IsReconciling)
        {
            return new KafkaAssignment(member, kafka.Announced);
        }

        var kept = new PartitionOwnership(member.Name, member.Name, 0);
        return new KafkaAssignment(member, [.. kafka.Announced.Where(partition => group.FindOwnership(partition) == kept)]);
    }

    public static GroupOutcome Apply(GroupStep step, UpdateKafkaMember command)
    {
        ConsumerGroup group = step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group);
        KafkaProfile profile = command.Profile;
        GroupMember? before = group.FindMember(profile.MemberName);
        var membership = new MembershipApplier(step);
        if ((FindProblem(group, before?.Kafka, command) ?? membership.FindJoinRefusal(group, before, [.. command.Topics]))
            is { } problem)
        {
            return GroupStep.Refuse(command, problem);
        }

        GroupEdit edit = membership.Open(group, isQueue: false);
        var member = new GroupMember(
            profile.MemberName,
            $"{profile.ClientId} ({profile.ClientHost})",
            command.SessionTimeoutMs,
            command.Topics,
            command.Epoch == KafkaMember.JoinEpoch ? step.At : before!.JoinedAt,
            group.Generation)
        {
            // A consumer that joins or closes holds no partitions.
            Kafka = command.Epoch > KafkaMember.JoinEpoch
                ? before!.Kafka! with { Profile = profile }
                : new KafkaMember(profile, command.Epoch, command.Epoch, []),
        };
        string[] matches = [.. command.Topics.Except(profile.TopicNames).Where(topic => !group.IsSubscribed(topic))];
        edit.Put(member);
        ShareMatches(membership, edit, profile.Pattern, matches);
        if (before is null || !before.Topics.SequenceEqual(member.Topics) || before.Kafka!.Profile.Assignor != profile.Assignor)
        {
            edit.Rebalance(step.Topics);
        }

        edit.Put(member with { Kafka = Reconcile(step.Table, edit, member, command) });
        return GroupStep.Done(edit, GroupStatus.Joined);
    }

    /// <summary>
    /// Subscribes all members with a pattern to its new matches, or the first one would get all partitions and have to release
    /// most. A member that may not read such a topic drops it with its next heartbeat, before it is announced.
    /// </summary>
    private static void ShareMatches(MembershipApplier membership, GroupEdit edit, string pattern, string[] matches)
    {
        if (matches.Length == 0)
        {
            return;
        }

        GroupMember[] peers = [.. edit.Group.Members.Values.Where(each => each.Kafka!.Profile.Pattern == pattern)];
        foreach (GroupMember peer in peers.OrderBy(each => each.Name, StringComparer.Ordinal))
        {
            string[] topics = [.. peer.Topics.Union(matches).Order(StringComparer.Ordinal)];
            if (topics.Length <= KafkaProfile.TopicsMax && membership.FindJoinRefusal(edit.Group, peer, topics) is null)
            {
                edit.Put(peer with { Topics = topics });
            }
        }
    }

    private static KafkaMember Reconcile(GroupTable table, GroupEdit edit, GroupMember member, UpdateKafkaMember command)
    {
        (TopicPartition[] released, bool holdsRevoked) = FindReleased(edit.Group, member, command);
        foreach (TopicPartition partition in released)
        {
            edit.HandOver(partition, edit.Group.Ownerships[partition]);
        }

        KafkaMember kafka = member.Kafka!;
        TopicPartition[] owned = FindOwned(edit.Group, member);
        if (!holdsRevoked && command.Epoch != KafkaMember.AwayEpoch)
        {
            kafka = table.Supports(ClusterFeature.AssignmentEpochs) ? kafka.RecordAssignment() : kafka;
            return kafka with { Epoch = edit.NextGeneration, PreviousEpoch = command.Epoch, Announced = owned };
        }

        // An unchanged list keeps its identity, by which the leader tracks the rebalance timeout.
        TopicPartition[] remaining = [.. kafka.Announced.Intersect(owned)];
        return remaining.Length == kafka.Announced.Count ? kafka : kafka with { Announced = remaining };
    }

    private static TopicPartition[] FindOwned(ConsumerGroup group, GroupMember member) =>
        [.. group.Ownerships.Where(each => each.Value.Owner == member.Name).Select(each => each.Key).Order()];

    private static bool IsChange(ConsumerGroup group, GroupMember? member, UpdateKafkaMember command) =>
        command.Epoch <= KafkaMember.JoinEpoch
        || !member!.Kafka!.Profile.Matches(command.Profile)
        || !member.Topics.SequenceEqual(command.Topics)
        || (member.IsReconciling && FindReleased(group, member, command) is not ([], true));

    private static (TopicPartition[] Released, bool HoldsRevoked) FindReleased(
        ConsumerGroup group, GroupMember member, UpdateKafkaMember command)
    {
        TopicPartition[] revoked = [.. FindOwned(group, member).Where(partition => group.Ownerships[partition].IsRevoking)];
        IReadOnlyList<TopicPartition> announced = member.Kafka!.Announced;
        TopicPartition[] released = [.. revoked.Except(announced.Intersect(command.Owned ?? announced))];
        return (released, released.Length < revoked.Length);
    }

    private static GroupStatus? FindProblem(ConsumerGroup group, KafkaMember? member, UpdateKafkaMember command)
    {
        if (command.Epoch == KafkaMember.JoinEpoch)
        {
            return FindJoinProblem(group, member, command.Profile);
        }

        return member is null ? GroupStatus.UnknownMember
            : member.Profile.Id != command.Profile.Id ? GroupStatus.Fenced
            : command.Epoch == member.Epoch || command.Epoch == KafkaMember.AwayEpoch ? null
            : command.Epoch == member.PreviousEpoch && command.Owned?.Except(member.Announced).Any() is false ? null
            : GroupStatus.StaleEpoch;
    }

    private static GroupStatus? FindJoinProblem(ConsumerGroup group, KafkaMember? member, KafkaProfile profile) =>
        group.Classic is { Members.Count: > 0 } ? GroupStatus.GroupActive
        : group is { ExcludesKafka: true, HasKafkaMembers: false } ? GroupStatus.OtherKind
        : member is { Epoch: not KafkaMember.AwayEpoch } && member.Profile.Id != profile.Id ? GroupStatus.InstanceInUse
        : group.FindKafkaMember(profile.Id) is { } namesake && namesake.Name != profile.MemberName ? GroupStatus.Fenced
        : null;
}

/// <summary>The reason to reject a heartbeat, or whether it must be applied.</summary>
internal readonly record struct HeartbeatPreview(GroupStatus? Problem, bool IsChange);

/// <summary>A KIP-848 member, and its announced partitions that are not revoked.</summary>
internal sealed record KafkaAssignment(GroupMember Member, IReadOnlyList<TopicPartition> Partitions)
{
    public KafkaMember Kafka => Member.Kafka!;

    public bool IsRevoking => Partitions.Count < Kafka.Announced.Count;
}

using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>Who comes, who goes, and who lets go of what.</summary>
internal sealed class MembershipApplier(GroupStep step)
{
    /// <summary>Lets a member in, or in again.</summary>
    public GroupOutcome Join(JoinGroup command)
    {
        ConsumerGroup group = step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group);
        string[] subscription = [.. command.Topics.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        GroupMember? before = group.FindMember(command.Member);
        if (group.Classic is { Members.Count: > 0 } || group.HasKafkaMembers)
        {
            return GroupStep.Refuse(command, GroupStatus.OtherKind);
        }

        if ((FindKindRefusal(group, command.IsQueue, subscription) ?? FindJoinRefusal(group, before, subscription)) is { } refusal)
        {
            return GroupStep.Refuse(command, refusal);
        }

        GroupEdit edit = Open(group, command.IsQueue);
        if (command.IsQueue)
        {
            if (!JobEngine.OnMemberLeft(step, edit, command.Member, hasCrashed: true, isWhole: false))
            {
                return KeepLeaving(edit, command.Member);
            }

            new OffsetApplier(step).StartQueue(edit, subscription, command.StartsAtLatest);
        }

        edit.Put(new GroupMember(
            command.Member, command.Client, command.SessionTimeoutMs, subscription, step.At, group.Generation));
        edit.Rebalance(step.Topics);
        return GroupStep.Done(edit, GroupStatus.Joined) with { JoinedAt = step.At };
    }

    /// <summary>Starts a queue as its first worker would, and sets its policy.</summary>
    public GroupOutcome Declare(DeclareQueue command)
    {
        ConsumerGroup group = step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group);
        string[] topics = [command.Policy.Topic];
        if (FindRefusal(command) is { } status)
        {
            return GroupStep.Refuse(command, status);
        }

        GroupEdit edit = Open(group, isQueue: true);
        new OffsetApplier(step).StartQueue(edit, topics, command.Start != QueueStart.Earliest, finishesEarlier: command.Start == QueueStart.Latest);
        JobEngine.OnDeclaring(step, edit, command.Policy);
        edit.SetPolicy(command.Policy);
        return GroupStep.Done(edit, GroupStatus.Steered);
    }

    /// <summary>Why a declaration is rejected, or null. Its topics need not be applied yet.</summary>
    public GroupStatus? FindRefusal(DeclareQueue command)
    {
        ConsumerGroup group = step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group);
        int missing = command.Topics.Where(topic => topic.Name == command.Policy.Topic)
            .Sum(topic => topic.Config.Partitions - (step.Topics.FindTopic(topic.Name)?.PartitionCount ?? 0));
        return missing <= 0 && step.Topics.FindTopic(command.Policy.Topic) is null ? GroupStatus.UnknownPartition
            : group.Table is null && step.Table.IsFull ? GroupStatus.TooManyGroups
            : FindKindRefusal(group, isQueue: true, [command.Policy.Topic], Math.Max(0, missing));
    }

    /// <summary>Creates a group or changes its kind, as needed for a member that joins.</summary>
    public GroupEdit Open(ConsumerGroup group, bool isQueue)
    {
        step.AddIfNew(group);
        GroupEdit edit = step.Edit(group);
        if (group.Classic is not null)
        {
            edit.SetClassic(null);
        }

        if (isQueue != (group.Queue is not null))
        {
            edit.SetQueue(isQueue);
        }

        return edit;
    }

    public GroupOutcome Leave(LeaveGroup command)
    {
        if (!step.TryFindMember(command, command.Member, command.JoinedAt, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        edit.Group.Queue?.LastLeave = (step.At.Value, command.Reason);
        if (!JobEngine.OnMemberLeft(step, edit, command.Member, hasCrashed: command.Reason == LeaveReason.Expired, command.IsWhole))
        {
            return KeepLeaving(edit, command.Member);
        }

        if (edit.Group is { HasKafkaMembers: true, Members.Count: 1 })
        {
            edit.SetClassic(ClassicGroup.Vacated with { UsedUs = step.TimestampUs });
        }

        edit.RemoveMember(command.Member);
        edit.Rebalance(step.Topics);
        GroupOutcome outcome = GroupStep.Done(edit, GroupStatus.Left);
        step.RemoveIfVoid(edit.Group);
        return outcome;
    }

    public GroupOutcome Release(ReleasePartitions command)
    {
        if (!step.TryFindMember(command, command.Member, command.JoinedAt, out GroupEdit? edit, out GroupOutcome? refusal))
        {
            return refusal;
        }

        if (edit.Group.HasKafkaMembers)
        {
            return GroupStep.Refuse(command, GroupStatus.OtherKind);
        }

        foreach (TopicPartition partition in command.Partitions)
        {
            if (edit.Group.FindOwnership(partition) is { IsRevoking: true } ownership
                && ownership.Owner == command.Member
                && ownership.RevokedGeneration <= command.Generation)
            {
                edit.HandOver(partition, ownership);
            }
        }

        return GroupStep.Done(edit, GroupStatus.Released);
    }

    public GroupOutcome Pause(PauseGroup command)
    {
        if (step.Table.Find(command.Group) is not { } group)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownGroup);
        }

        if (command.IsPaused && (group.Classic is not null || group.HasKafkaMembers))
        {
            return GroupStep.Refuse(command, GroupStatus.NotPausable);
        }

        GroupEdit edit = step.Edit(group);
        if (group.IsPaused != command.IsPaused)
        {
            edit.SetPaused(command.IsPaused);
            edit.Rebalance(step.Topics);
        }

        GroupOutcome outcome = GroupStep.Done(edit, GroupStatus.PauseSet);
        step.RemoveIfVoid(group);
        return outcome;
    }

    /// <summary>Ends the session at once, because a worker takes any successful response as proof that it holds all its jobs.</summary>
    private GroupOutcome KeepLeaving(GroupEdit edit, string member)
    {
        edit.Put(edit.Group.FindMember(member)! with { Topics = [] });
        edit.Rebalance(step.Topics);
        return GroupStep.Done(edit, GroupStatus.Incomplete);
    }

    private GroupStatus? FindKindRefusal(ConsumerGroup group, bool isQueue, string[] subscription, int newPartitions = 0)
    {
        if (!isQueue)
        {
            return group.Queue is not null && (group.IsActive || group.MustStayQueue) ? GroupStatus.QueueInUse : null;
        }

        int added = newPartitions
            + new OffsetApplier(step).ListPartitions(subscription).Count(partition => group.FindOffset(partition) is null);
        return group.Queue is null && group.IsActive ? GroupStatus.PartitionsAssigned
            : added > 0 && added > GroupLimits.OffsetsMax - step.Table.OffsetCount ? GroupStatus.TooManyOffsets
            : null;
    }

    public GroupStatus? FindJoinRefusal(ConsumerGroup group, GroupMember? before, string[] subscription)
    {
        bool isNew = before is null;
        if (step.Table.Find(group.Name) is null && step.Table.IsFull)
        {
            return GroupStatus.TooManyGroups;
        }

        if (isNew && (group.Members.Count >= GroupLimits.MembersPerGroup || step.Table.MemberCount >= GroupLimits.MembersMax))
        {
            return GroupStatus.TooManyMembers;
        }

        int more = subscription.Length - (before?.Topics.Count ?? 0);
        if (group.SubscriptionCount + more > GroupLimits.SubscriptionsPerGroup
            || (more > 0 && step.Table.SubscriptionCount + more > GroupLimits.SubscriptionsMax))
        {
            return GroupStatus.TooManySubscriptions;
        }

        long added = subscription.Where(topic => !group.IsSubscribed(topic))
            .Sum(topic => step.Topics.FindTopic(topic)?.PartitionCount ?? 0);
        return added > 0 && step.Table.OwnershipCount + added > GroupLimits.OwnershipsMax ? GroupStatus.TooManyPartitions : null;
    }
}

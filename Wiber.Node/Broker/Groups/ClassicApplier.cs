using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

/// <summary>Applies what Kafka clients do to their groups.</summary>
internal sealed class ClassicApplier(GroupStep step)
{
    /// <summary>The reason why a Kafka consumer of either protocol may not commit, or null.</summary>
    public static GroupStatus? FindCommitterProblem(ConsumerGroup? group, string member, int generation) =>
        group?.FindKafkaMember(member)?.Kafka is { } kafka ? (kafka.Epoch == generation ? null : GroupStatus.StaleEpoch)
        : group?.Classic?.Find(member) is null ? GroupStatus.UnknownMember
        : group.Generation != generation ? GroupStatus.OtherGeneration
        : null;

    public GroupOutcome Complete(CompleteRebalance command)
    {
        ConsumerGroup group = step.Table.Find(command.Group) ?? new ConsumerGroup(command.Group);
        if (FindRefusal(group, command) is { } refusal)
        {
            return GroupStep.Refuse(command, refusal) with { Generation = group.Generation };
        }

        step.AddIfNew(group);
        GroupEdit edit = step.Edit(group);
        group.Generation = command.Generation;
        if (group.Queue is not null)
        {
            edit.SetQueue(false);
        }

        edit.SetClassic(command.State);
        return GroupStep.Done(edit, GroupStatus.Joined);
    }

    public GroupOutcome Remove(RemoveClassicMembers command)
    {
        if (step.Table.Find(command.Group) is not { } group)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownGroup);
        }

        ClassicGroup classic = group.Classic ?? ClassicGroup.Empty;
        HashSet<string> gone = new(command.Members, StringComparer.Ordinal);
        ClassicMember[] left = [.. classic.Members.Where(member => !gone.Contains(member.Id))];
        if (left.Length == classic.Members.Count)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownMember) with { Generation = group.Generation };
        }

        GroupEdit edit = step.Edit(group);
        edit.SetClassic(classic with { Members = left, IsWhole = left.Length == 0, UsedUs = step.TimestampUs });
        GroupOutcome outcome = GroupStep.Done(edit, GroupStatus.Left);
        step.RemoveIfVoid(group);
        return outcome;
    }

    public GroupOutcome Replace(ReplaceClassicMember command)
    {
        if (step.Table.Find(command.Group) is not { Classic: { } classic } group || classic.Find(command.Earlier) is null)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownMember);
        }

        GroupEdit edit = step.Edit(group);
        edit.SetClassic(classic with
        {
            Leader = classic.Leader == command.Earlier ? command.Member.Id : classic.Leader,
            Members = [.. classic.Members.Select(member => member.Id == command.Earlier ? command.Member : member)],
        });
        return GroupStep.Done(edit, GroupStatus.Joined);
    }

    public GroupOutcome Commit(CommitClassicOffsets command)
    {
        GroupEdit? edit;
        if (command.Member is not null)
        {
            ConsumerGroup? group = step.Table.Find(command.Group);
            GroupStatus? problem = FindCommitterProblem(group, command.Member, command.Generation);
            if (problem is not null)
            {
                return GroupStep.Refuse(command, problem.Value) with { Generation = group?.Generation ?? 0 };
            }

            edit = step.Edit(group!);
        }
        else if (!step.TryFindIdle(command, isNewAllowed: true, out edit, out GroupOutcome? refusal))
        {
            return refusal;
        }
        else if (edit.Group.MustStayQueue)
        {
            return GroupStep.Refuse(command, GroupStatus.QueueInUse);
        }
        else if (edit.Group is { IsVoid: true, Classic: null })
        {
            edit.SetClassic(ClassicGroup.Empty with { UsedUs = step.TimestampUs });
        }

        return new OffsetApplier(step).Commit(edit, command.Offsets, isOwner: _ => true, isKafka: true);
    }

    public GroupOutcome Expire(ExpireGroup command) =>
        step.Table.Find(command.Group) is not { Classic: { Members.Count: 0 } classic } ? GroupStep.Refuse(command, GroupStatus.UnknownGroup)
        : classic.UsedUs > command.UsedUs ? GroupStep.Refuse(command, GroupStatus.GroupActive)
        : new OffsetApplier(step).Delete(new DeleteGroup(command.Group));

    public GroupOutcome Forget(ForgetOffsets command)
    {
        if (step.Table.Find(command.Group) is not { } group)
        {
            return GroupStep.Refuse(command, GroupStatus.UnknownGroup);
        }

        var refused = new List<RefusedPartition>();
        GroupEdit edit = step.Edit(group);
        foreach (TopicPartition partition in command.Partitions)
        {
            if ((step.Topics.FindName(partition.Topic) is { } topic && IsSubscribed(group, topic))
                || (group.MustStayQueue && step.Table.Supports(ClusterFeature.JobRows)))
            {
                refused.Add(new RefusedPartition(partition, GroupStatus.GroupActive));
            }
            else if (group.FindOffset(partition) is not null)
            {
                edit.SetOffset(partition, null);
            }
        }

        GroupOutcome outcome = GroupStep.Done(edit, GroupStatus.Reset) with { Refused = refused };
        step.RemoveIfVoid(group);
        return outcome;
    }

    /// <summary>Of a Kafka client whose topics cannot be told it is taken for granted.</summary>
    private static bool IsSubscribed(ConsumerGroup group, string topic) =>
        group.IsSubscribed(topic)
        || (group.Classic?.Members.Any(member => ConsumerProtocol.ReadTopics(member.Metadata.Span)?.Contains(topic) ?? true) ?? false);

    private GroupStatus? FindRefusal(ConsumerGroup group, CompleteRebalance command)
    {
        int more = command.State.Members.Count - (group.Classic?.Members.Count ?? 0);
        long moreBytes = command.State.DataBytes - (group.Classic?.DataBytes ?? 0);
        return group.ExcludesKafka ? GroupStatus.OtherKind
            : command.Generation <= group.Generation ? GroupStatus.OtherGeneration
            : step.Table.Find(group.Name) is null && step.Table.IsFull ? GroupStatus.TooManyGroups
            : more > 0 && step.Table.MemberCount + more > GroupLimits.MembersMax ? GroupStatus.TooManyMembers
            : moreBytes > 0 && step.Table.ClassicBytes + moreBytes > ClassicLimits.DataBytesOfAllMax ? GroupStatus.TooMuchMetadata
            : null;
    }
}

using System.Diagnostics.CodeAnalysis;
using Wiber.Node.Broker.Groups.Classic;
using Wiber.Node.Broker.Groups.KafkaMembers;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>Applies what an entry does to groups.</summary>
internal sealed class GroupApplier(GroupStep step)
{
    public GroupStep Step => step;

    public SteeringApplier Steering => new(step);

    public GroupOutcome Apply(GroupCommand command) => command switch
    {
        JoinGroup join => new MembershipApplier(step).Join(join),
        LeaveGroup leave => new MembershipApplier(step).Leave(leave),
        ReleasePartitions release => new MembershipApplier(step).Release(release),
        PauseGroup pause => new MembershipApplier(step).Pause(pause),
        ExchangeJobs exchange => QueueApplier.Exchange(step, exchange),
        SteerJobs steer => Steering.Steer(steer),
        DeclareQueue declare => new MembershipApplier(step).Declare(declare),
        LimitQueue limit => Steering.Limit(limit),
        CommitOffsets commit => new OffsetApplier(step).Commit(commit),
        ResetOffsets reset => new OffsetApplier(step).Reset(reset),
        DeleteGroup delete => new OffsetApplier(step).Delete(delete),
        UpdateKafkaMember update => KafkaReconciler.Apply(step, update),
        CompleteRebalance complete => new ClassicApplier(step).Complete(complete),
        RemoveClassicMembers remove => new ClassicApplier(step).Remove(remove),
        ReplaceClassicMember replace => new ClassicApplier(step).Replace(replace),
        CommitClassicOffsets commit => new ClassicApplier(step).Commit(commit),
        ForgetOffsets forget => new ClassicApplier(step).Forget(forget),
        ExpireGroup expire => new ClassicApplier(step).Expire(expire),
        _ => throw new InvariantException($"internal error: no handler applies the group command {command.GetType().Name}"),
    };

    public void CommitStaged(CommitClassicOffsets command) => StagedOffsets.Commit(step, command);

    /// <summary>A topic of this name is there now or has more partitions.</summary>
    public void ApplyTopicChange(string topic)
    {
        foreach (ConsumerGroup group in Sort(step.Table.Active.Union(step.Table.Queues).Where(group => group.IsSubscribed(topic))))
        {
            GroupEdit edit = step.Edit(group);
            if (group.Queue is not null)
            {
                new OffsetApplier(step).StartQueue(edit, [topic], atLatest: false);
            }

            edit.Rebalance(step.Topics);
            edit.Complete();
        }
    }

    /// <summary>A topic is gone: so are the ownership of its partitions and the offsets in them.</summary>
    public void ApplyTopicDeletion(int topic)
    {
        foreach (ConsumerGroup group in Sort(step.Table.ReadersOf(topic)))
        {
            TopicPartition[] owned = group.Ownerships.Count == 0 ? [] : OfTopic(group.Ownerships.Keys, topic);
            TopicPartition[] committed = OfTopic(group.Offsets.Keys, topic);
            GroupEdit edit = step.Edit(group);
            Array.ForEach(owned, edit.RemoveOwnership);
            Array.ForEach(committed, partition => edit.SetOffset(partition, null));
            if (group.Queue?.Policy is { } policy && (step.Topics.FindTopic(policy.Topic)?.Topic ?? topic) == topic)
            {
                edit.SetPolicy(null);
            }

            // What members have of other topics may be evened out now.
            edit.Rebalance(step.Topics);
            edit.Complete();
            step.RemoveIfVoid(group);
        }
    }

    private static TopicPartition[] OfTopic(IEnumerable<TopicPartition> partitions, int topic) =>
        [.. partitions.Where(partition => partition.Topic == topic).Order()];

    private static ConsumerGroup[] Sort(IEnumerable<ConsumerGroup> groups) => [.. groups.OrderBy(group => group.Name, StringComparer.Ordinal)];
}

/// <summary>What one entry works on: it finds groups and keeps account of those that it changes.</summary>
/// <param name="table">The groups.</param>
/// <param name="topics">The topics, with what the entry did to them.</param>
/// <param name="at">The entry.</param>
/// <param name="changes">Where to note what must be stored.</param>
/// <param name="timestampUs">The entry's time.</param>
internal sealed class GroupStep(GroupTable table, ITopicPartitions topics, LogIndex at, GroupChanges changes, long timestampUs)
{
    private readonly List<GroupEdit> _edits = [];

    public GroupTable Table { get; } = table;

    public ITopicPartitions Topics { get; } = topics;

    /// <summary>The entry.</summary>
    public LogIndex At { get; } = at;

    /// <summary>The entry's time.</summary>
    public long TimestampUs { get; } = timestampUs;

    /// <summary>What was done to which groups.</summary>
    public IReadOnlyList<GroupEdit> Edits => _edits;

    public static GroupOutcome Refuse(GroupCommand command, GroupStatus status) => new(status, command.Group);

    /// <summary>Ends the changes of a group.</summary>
    public static GroupOutcome Done(GroupEdit edit, GroupStatus status)
    {
        edit.Complete();
        return new GroupOutcome(status, edit.Group.Name) { Generation = edit.Group.Generation };
    }

    public GroupEdit Edit(ConsumerGroup group)
    {
        Table.BeginEdit(group);
        var edit = new GroupEdit(group, At, changes);
        _edits.Add(edit);
        return edit;
    }

    /// <summary>Begins changes of a group for one of its members.</summary>
    /// <param name="command">What is to be done.</param>
    /// <param name="name">The member's name.</param>
    /// <param name="joinedAt">Which member of that name; zero for whichever it is.</param>
    /// <param name="edit">The changes.</param>
    /// <param name="refusal">What to answer if there is no such member.</param>
    public bool TryFindMember(
        GroupCommand command,
        string name,
        LogIndex joinedAt,
        [NotNullWhen(true)] out GroupEdit? edit,
        [NotNullWhen(false)] out GroupOutcome? refusal)
    {
        ConsumerGroup? group = Table.Find(command.Group);
        if (Table.FindMemberProblem(command.Group, name, joinedAt) is { } status)
        {
            edit = null;
            refusal = Refuse(command, status) with { Generation = group?.Generation ?? 0 };
            return false;
        }

        edit = Edit(group!);
        refusal = null;
        return true;
    }

    /// <summary>Begins changes of a group that has no members.</summary>
    /// <param name="command">What is to be done.</param>
    /// <param name="isNewAllowed">Whether the group need not be there; a new one is not in the table yet.</param>
    /// <param name="edit">The changes.</param>
    /// <param name="refusal">What to answer if it has members, or is not there.</param>
    public bool TryFindIdle(
        GroupCommand command,
        bool isNewAllowed,
        [NotNullWhen(true)] out GroupEdit? edit,
        [NotNullWhen(false)] out GroupOutcome? refusal)
    {
        ConsumerGroup? group = Table.Find(command.Group);
        GroupStatus? problem = group is { IsActive: true } ? GroupStatus.GroupActive
            : group is not null ? null
            : !isNewAllowed ? GroupStatus.UnknownGroup
            : Table.IsFull ? GroupStatus.TooManyGroups
            : null;
        edit = problem is null ? Edit(group ?? new ConsumerGroup(command.Group)) : null;
        if (edit?.Group.Classic is { } classic)
        {
            edit.SetClassic(classic with { UsedUs = TimestampUs });
        }

        refusal = problem is null ? null : Refuse(command, problem.Value) with { Generation = group?.Generation ?? 0 };
        return problem is null;
    }

    public void AddIfNew(ConsumerGroup group)
    {
        if (Table.Find(group.Name) is null)
        {
            Table.Add(group);
            changes.NoteGroup(group.Name);
        }
    }

    /// <summary>
    /// Removes a group without members and offsets. Kafka's tools expect theirs to remain until it is deleted or expires.
    /// </summary>
    public void RemoveIfVoid(ConsumerGroup group, bool isDeleted = false)
    {
        if (group.IsVoid && (isDeleted || group.Classic is null || !Table.Supports(ClusterFeature.EmptyKafkaGroups)))
        {
            Table.Remove(group);
            changes.NoteGroup(group.Name);
        }
    }
}

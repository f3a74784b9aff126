using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Says what becomes of commands to consumer groups: who is a member and who is shut out, whose commit counts, and that no offset
/// goes back unless it is reset. What the nodes make of assignments is held against the rules by <see cref="AssignmentRules"/>.
/// </summary>
internal sealed class GroupModel(ModelTopics topics)
{
    private readonly SortedDictionary<string, ModelGroup> _groups = new(StringComparer.Ordinal);
    private readonly Timeline<string> _texts = new("");

    /// <summary>Whether the last entry may change who is to have what.</summary>
    private bool _isRebalanced;

    /// <summary>A command to a group is applied for the first time anywhere.</summary>
    public Expectation Apply(LogIndex index, GroupCommand command)
    {
        _groups.TryGetValue(command.Group, out ModelGroup? group);
        GroupStatus status = command switch
        {
            JoinGroup join => Join(index, group ?? Add(command.Group), join),
            LeaveGroup leave => FindRefusal(group, leave.Member, leave.JoinedAt) ?? Leave(group!, leave),
            ReleasePartitions release => FindRefusal(group, release.Member, release.JoinedAt) ?? Release(group!, release),
            CommitOffsets { Member: null } commit => FindBusy(group) ?? Commit(index, group ?? Add(command.Group), commit),
            CommitOffsets commit => FindRefusal(group, commit.Member, commit.JoinedAt) ?? Commit(index, group!, commit),
            ResetOffsets reset => FindBusy(group) ?? Reset(group ?? Add(command.Group), reset),
            CompleteRebalance complete => Complete(group ?? Add(command.Group), complete),
            RemoveClassicMembers remove => group is null ? GroupStatus.UnknownGroup : Remove(group, remove),
            ReplaceClassicMember replace => Replace(group, replace),
            UpdateKafkaMember update => (group ??= Add(command.Group)).Heartbeats.Apply(index, group, update),
            ExpireGroup expire => group is not { IsActive: false, UsedUs: { } usedUs } ? GroupStatus.UnknownGroup
                : usedUs > expire.UsedUs ? GroupStatus.GroupActive
                : Delete(group),
            CommitClassicOffsets commit when group is { Members.Count: > 0 } => group.Heartbeats.Commit(topics, group, commit),
            CommitClassicOffsets commit => FindRefusal(group, commit) ?? Commit(index, group!, commit),
            DeleteGroup => group is null ? GroupStatus.UnknownGroup : FindBusy(group) ?? Delete(group),
            _ => throw new SimulationException($"nobody expects a {command.GetType().Name} in entry {index}"),
        };
        RemoveVoid();
        return new Expectation(ApplyStatus.OfGroup) { Group = status };
    }

    /// <summary>A transaction with these offsets commits.</summary>
    public void CommitStaged(CommitClassicOffsets command)
    {
        foreach (PartitionOffset offset in command.Offsets.Where(offset => topics.Find(offset.Partition.Topic) is not null))
        {
            ModelGroup group = _groups.GetValueOrDefault(command.Group) ?? Add(command.Group);
            group.Offsets[offset.Partition] = new CommittedOffset(offset.Offset, offset.Metadata);
        }
    }

    /// <summary>A topic was made, changed or deleted.</summary>
    public void ApplyTopicChange()
    {
        _isRebalanced = true;
        foreach (ModelGroup group in _groups.Values)
        {
            foreach (TopicPartition gone in group.Offsets.Keys.Where(partition => topics.Find(partition.Topic) is null).ToArray())
            {
                group.Offsets.Remove(gone);
            }
        }

        RemoveVoid();
    }

    /// <summary>The first node to apply an entry shows what it made of it.</summary>
    public void Follow(LogIndex index, ConsumerGroups groups)
    {
        string[] names = [.. groups.ListGroups().Select(group => group.Name).Where(name => name != QueueChecker.Name)];
        Check.That(
            names.SequenceEqual(_groups.Keys),
            $"after entry {index} there are groups {string.Join(", ", names)}, and not {string.Join(", ", _groups.Keys)}");
        foreach ((string name, ModelGroup group) in _groups)
        {
            GroupMetadata description = groups.DescribeGroup(name)!;
            CheckContents(index, group, description);
            var after = GroupAssignment.Of(description);
            string what = $"group {name} after entry {index}";
            if (description.Kind == GroupKind.Wiber)
            {
                new AssignmentRules(what, topics, group, after).CheckAll(_isRebalanced);
            }
            else if (group.Members.Count > 0)
            {
                new AssignmentRules(what, topics, group, after).CheckSpread();
            }

            group.Heartbeats.Follow(what, topics, description, after);
            group.UsedUs = description.Kind == GroupKind.Kafka ? groups.FindClassic(name)!.State.UsedUs : null;
            group.Assignment = after;
            group.Released.Clear();
        }

        _isRebalanced = false;
        _texts.Set(index, GroupText.Of(groups));
    }

    /// <summary>A node's groups are compared with those that the first one had after the same entry.</summary>
    public void CheckState(string node, LogIndex at, ConsumerGroups groups)
    {
        string text = GroupText.Of(groups);
        Check.That(text == _texts.At(at), $"{node} has after entry {at} the groups {text} and not {_texts.At(at)}");
    }

    private static void CheckContents(LogIndex index, ModelGroup group, GroupMetadata description)
    {
        bool areSame = description.Members.All(each => description.Kind == GroupKind.Kafka && each.Member.Kafka is null
            ? group.KafkaMembers.ContainsKey(each.Member.Name)
            : group.Members.GetValueOrDefault(each.Member.Name)?.JoinedAt == each.Member.JoinedAt);
        Check.That(
            areSame && description.Members.Count == group.Members.Count + group.KafkaMembers.Count,
            $"after entry {index} group {description.Name} has other members than joined it");
        Dictionary<TopicPartition, CommittedOffset> committed = description.Partitions
            .Where(each => each.Committed is not null)
            .ToDictionary(each => each.Partition, each => each.Committed!.Value);
        Check.That(
            committed.Count == group.Offsets.Count
            && committed.All(pair => group.Offsets.TryGetValue(pair.Key, out CommittedOffset offset) && offset == pair.Value),
            $"after entry {index} group {description.Name} goes on at {string.Join(", ", committed)}, "
            + $"and not at {string.Join(", ", group.Offsets)}");
    }

    private static GroupStatus? FindRefusal(ModelGroup? group, string member, LogIndex joinedAt) =>
        group is null ? GroupStatus.UnknownGroup
        : !group.Members.TryGetValue(member, out ModelMember? found) ? GroupStatus.UnknownMember
        : joinedAt != LogIndex.Zero && joinedAt != found.JoinedAt ? GroupStatus.Fenced
        : null;

    private static GroupStatus? FindBusy(ModelGroup? group) => group is { IsActive: true } ? GroupStatus.GroupActive : null;

    private GroupStatus Join(LogIndex index, ModelGroup group, JoinGroup command)
    {
        if (group.KafkaMembers.Count > 0)
        {
            return GroupStatus.OtherKind;
        }

        group.Members[command.Member] = new ModelMember(index, command.Topics);
        _isRebalanced = true;
        return GroupStatus.Joined;
    }

    private GroupStatus Leave(ModelGroup group, LeaveGroup command)
    {
        group.Members.Remove(command.Member);
        _isRebalanced = true;
        return GroupStatus.Left;
    }

    private GroupStatus Release(ModelGroup group, ReleasePartitions command)
    {
        foreach (TopicPartition partition in command.Partitions)
        {
            if (group.Assignment.Find(partition) is { IsRevoking: true } ownership
                && ownership.Owner == command.Member
                && ownership.RevokedGeneration <= command.Generation)
            {
                group.Released.Add(partition);
            }
        }

        return GroupStatus.Released;
    }

    private GroupStatus Commit(LogIndex index, ModelGroup group, CommitOffsets command)
    {
        GroupStatus status = GroupStatus.Committed;
        foreach (PartitionOffset offset in command.Offsets)
        {
            bool isOwner = command.Member is null || group.Assignment.Find(offset.Partition)?.Owner == command.Member;
            if ((isOwner ? FindProblem(offset) : GroupStatus.NotOwner) is { } problem)
            {
                status = status == GroupStatus.Committed ? problem : status;
                continue;
            }

            CheckWriter(index, group, command.Member, offset);
            if (!group.Offsets.TryGetValue(offset.Partition, out CommittedOffset before) || before.Offset <= offset.Offset)
            {
                group.Offsets[offset.Partition] = new CommittedOffset(offset.Offset, offset.Metadata);
            }
        }

        return status;
    }

    /// <summary>Whose commit it is says the consumer's own signature.</summary>
    private static void CheckWriter(LogIndex index, ModelGroup group, string? member, PartitionOffset offset)
    {
        if (member is not null)
        {
            string consumer = ModelGroup.Consumer(member, group.Members[member].JoinedAt);
            Check.That(
                offset.Metadata == consumer,
                $"entry {index} commits for {offset.Partition} what {offset.Metadata} wrote, but it is with {consumer}");
            group.NoteCommit(index, offset.Partition, offset.Metadata);
        }
    }

    private static GroupStatus Complete(ModelGroup group, CompleteRebalance command)
    {
        if (group.Members.Count > 0)
        {
            return GroupStatus.OtherKind;
        }

        if (command.Generation <= group.Assignment.Generation)
        {
            return GroupStatus.OtherGeneration;
        }

        group.KafkaMembers.Clear();
        foreach (ClassicMember member in command.State.Members)
        {
            group.KafkaMembers.Add(member.Id, ConsumerProtocol.ReadPartitions(member.Assignment.Span) ?? []);
        }

        return GroupStatus.Joined;
    }

    private static GroupStatus Remove(ModelGroup group, RemoveClassicMembers command) =>
        command.Members.Count(group.KafkaMembers.Remove) > 0 ? GroupStatus.Left : GroupStatus.UnknownMember;

    private static GroupStatus Replace(ModelGroup? group, ReplaceClassicMember command)
    {
        if (group is null || !group.KafkaMembers.Remove(command.Earlier, out IReadOnlyList<(string, int)>? partitions))
        {
            return GroupStatus.UnknownMember;
        }

        group.KafkaMembers.Add(command.Member.Id, partitions);
        return GroupStatus.Joined;
    }

    private static GroupStatus? FindRefusal(ModelGroup? group, CommitClassicOffsets command) =>
        group?.KafkaMembers.ContainsKey(command.Member!) != true ? GroupStatus.UnknownMember
        : command.Generation != group.Assignment.Generation ? GroupStatus.OtherGeneration
        : null;

    /// <summary>A commit counts only for what the member got in this very rebalance: clients commit nothing else.</summary>
    private GroupStatus Commit(LogIndex index, ModelGroup group, CommitClassicOffsets command)
    {
        foreach (PartitionOffset offset in command.Offsets)
        {
            if (topics.Find(offset.Partition.Topic) is not { } topic || topic.FindPartition(offset.Partition.Partition) is null)
            {
                return GroupStatus.UnknownPartition;
            }

            Check.That(
                group.KafkaMembers[command.Member!].Contains((topic.Name, offset.Partition.Partition)),
                $"entry {index} commits for {topic.Name} {offset.Partition.Partition}, which {command.Member} does not have");
            group.Offsets[offset.Partition] = new CommittedOffset(offset.Offset, offset.Metadata);
        }

        return GroupStatus.Committed;
    }

    private GroupStatus Reset(ModelGroup group, ResetOffsets command)
    {
        foreach (GroupStatus problem in command.Offsets.Select(FindProblem).OfType<GroupStatus>())
        {
            return problem;
        }

        foreach (PartitionOffset offset in command.Offsets)
        {
            group.Offsets[offset.Partition] = new CommittedOffset(offset.Offset, offset.Metadata);
        }

        return GroupStatus.Reset;
    }

    private static GroupStatus Delete(ModelGroup group)
    {
        group.Offsets.Clear();
        group.UsedUs = null;
        return GroupStatus.Deleted;
    }

    private GroupStatus? FindProblem(PartitionOffset offset) =>
        topics.Find(offset.Partition.Topic)?.FindPartition(offset.Partition.Partition) is not { } partition
            ? GroupStatus.UnknownPartition
            : offset.Offset < 0 || offset.Offset > partition.StableOffset ? GroupStatus.OffsetOutOfRange : null;

    private ModelGroup Add(string name)
    {
        var group = new ModelGroup();
        _groups.Add(name, group);
        return group;
    }

    private void RemoveVoid()
    {
        bool IsRemoved(ModelGroup group) => group.IsVoid && group.UsedUs is null;

        foreach (string name in _groups.Where(pair => IsRemoved(pair.Value)).Select(pair => pair.Key).ToArray())
        {
            _groups.Remove(name);
        }
    }
}

using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// The rules for the KIP-848 members of a group. A member loses an announced partition only by releasing it, no partition waits
/// for a member that does not hold it, and epochs only grow.
/// </summary>
internal sealed class KafkaMemberModel
{
    private Dictionary<string, KafkaMember> _members = [];
    private UpdateKafkaMember? _accepted;

    public GroupStatus Apply(LogIndex index, ModelGroup group, UpdateKafkaMember command)
    {
        string name = command.Profile.MemberName;
        KafkaMember? member = _members.GetValueOrDefault(name);
        bool isSame = member?.Profile.Id == command.Profile.Id;
        bool isRetry = command.Epoch == member?.PreviousEpoch && command.Owned?.All(member.Announced.Contains) is true;
        GroupStatus status = command.Epoch switch
        {
            KafkaMember.JoinEpoch => isSame || member is not { Epoch: > 0 } ? GroupStatus.Joined : GroupStatus.InstanceInUse,
            _ when member is null => GroupStatus.UnknownMember,
            _ when !isSame => GroupStatus.Fenced,
            KafkaMember.AwayEpoch => GroupStatus.Joined,
            _ => command.Epoch == member.Epoch || isRetry ? GroupStatus.Joined : GroupStatus.StaleEpoch,
        };
        if (status == GroupStatus.Joined)
        {
            _accepted = command;
            LogIndex joinedAt = command.Epoch == KafkaMember.JoinEpoch ? index : group.Members[name].JoinedAt;
            group.Members[name] = new ModelMember(joinedAt, command.Topics);
        }

        return status;
    }

    public GroupStatus Commit(ModelTopics topics, ModelGroup group, CommitClassicOffsets command)
    {
        KafkaMember? member = _members.Values.FirstOrDefault(each => each.Profile.Id == command.Member);
        PartitionOffset offset = command.Offsets.Single();
        GroupStatus status = member is null ? GroupStatus.UnknownMember
            : member.Epoch != command.Generation ? GroupStatus.StaleEpoch
            : topics.Find(offset.Partition.Topic) is null ? GroupStatus.UnknownPartition
            : GroupStatus.Committed;
        if (status == GroupStatus.Committed)
        {
            group.Offsets[offset.Partition] = new CommittedOffset(offset.Offset, offset.Metadata);
        }

        return status;
    }

    public void Follow(string what, ModelTopics topics, GroupMetadata description, GroupAssignment after)
    {
        Dictionary<string, KafkaMember> members = description.Members.Select(each => each.Member)
            .Where(member => member.Kafka is not null)
            .ToDictionary(member => member.Name, member => member.Kafka!);
        foreach ((string name, KafkaMember member) in members)
        {
            KafkaMember? before = _members.GetValueOrDefault(name);
            UpdateKafkaMember? heartbeat = _accepted?.Profile.MemberName == name ? _accepted : null;
            TopicPartition[] held = heartbeat is { Epoch: <= 0 }
                ? []
                : [.. before!.Announced.Intersect(heartbeat?.Owned ?? before.Announced)];
            Check.That(
                held.Concat(member.Announced).All(each => topics.Find(each.Topic) is null || after.Find(each)?.Owner == name),
                $"{what}: {name} may consume a partition that it does not own");
            Check.That(
                heartbeat is null
                || after.Ownerships.All(each => each.Value.Owner != name || !each.Value.IsRevoking || held.Contains(each.Key)),
                $"{what}: a partition waits for {name}, which does not hold it");
            Check.That(
                member.Epoch == KafkaMember.AwayEpoch || member.Epoch >= (before?.Epoch ?? 1),
                $"{what}: the epoch of {name} fell to {member.Epoch}");
        }

        (_members, _accepted) = (members, null);
    }
}

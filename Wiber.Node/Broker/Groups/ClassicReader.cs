using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>Shows a group of Kafka consumers in the terms of Wiber's own. Of other Kafka clients no topics and partitions are known.</summary>
internal sealed class ClassicReader(ClassicGroup group, ITopicPartitions topics)
{
    public static IEnumerable<GroupMember> ListMembers(ClassicGroup group, long generation) => group.Members.Select(member =>
        new GroupMember(
            member.Id,
            member.ClientHost.Length > 0 ? $"{member.ClientId} ({member.ClientHost})" : member.ClientId,
            member.SessionTimeoutMs,
            ConsumerProtocol.ReadTopics(member.Metadata.Span) is { } topics ? [.. topics.Order(StringComparer.Ordinal)] : [],
            LogIndex.Zero,
            generation));

    /// <summary>Whose the partitions are, as the leader of the group gave them out.</summary>
    public IReadOnlyDictionary<TopicPartition, PartitionOwnership> FindOwnerships()
    {
        var ownerships = new Dictionary<TopicPartition, PartitionOwnership>();
        foreach (ClassicMember member in group.Members)
        {
            foreach ((string topic, int partition) in ConsumerProtocol.ReadPartitions(member.Assignment.Span) ?? [])
            {
                if (topics.FindTopic(topic) is { } found && partition >= 0 && partition < found.PartitionCount)
                {
                    ownerships[new TopicPartition(found.Topic, partition)] = new PartitionOwnership(member.Id, member.Id, 0);
                }
            }
        }

        return ownerships;
    }
}

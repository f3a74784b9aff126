using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>
/// Kafka's <c>range</c> assignor. Topics with the same subscribers and partition count are co-partitioned, which joins rely on.
/// </summary>
internal static class RangeAssignor
{
    public const string Name = "range";

    /// <summary>Whether most of the members that request an assignor request this one.</summary>
    public static bool IsPreferred(IEnumerable<GroupMember> members) =>
        members.Sum(
            member => member.Kafka?.Profile.Assignor switch { Name => 1, KafkaProfile.UniformAssignor => -1, _ => 0 }) > 0;

    public static Dictionary<TopicPartition, string> Assign(IEnumerable<GroupMember> members, Func<string, TopicShape?> findTopic)
    {
        IEnumerable<IGrouping<TopicShape, string>> topics =
            from member in members.OrderBy(each => each.Name, StringComparer.Ordinal)
            from shape in member.Topics.Select(findTopic).OfType<TopicShape>()
            group member.Name by shape;
        var targets = new Dictionary<TopicPartition, string>();
        foreach (IGrouping<TopicShape, string> subscribers in topics)
        {
            (int share, int extras) = Math.DivRem(subscribers.Key.PartitionCount, subscribers.Count());
            int partition = 0;
            foreach ((int index, string name) in subscribers.Index())
            {
                for (int left = share + (index < extras ? 1 : 0); left > 0; left--)
                {
                    targets.Add(new TopicPartition(subscribers.Key.Topic, partition++), name);
                }
            }
        }

        return targets;
    }
}

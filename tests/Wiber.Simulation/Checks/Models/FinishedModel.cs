using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;

namespace Wiber.Simulation.Checks.Models;

/// <summary>Determines how far a topic that deletes finished messages must be trimmed.</summary>
internal sealed class FinishedModel(ModelTopics topics)
{
    /// <summary>
    /// The groups of the first node that applies the trim. The trim does not change them, and <see cref="GroupModel"/> and
    /// <see cref="QueueModel"/> check that no offset is past an unfinished message.
    /// </summary>
    public ConsumerGroups Groups { get; set; } = new();

    public TrimPartitions Limit(TrimPartitions trim) =>
        new([.. trim.Beginnings.Select(each => each with { FirstOffset = Math.Min(each.FirstOffset, FindFinished(each)) })]);

    public TrimPartitions Exempt(TrimPartitions trim) =>
        new([.. trim.Beginnings.Where(each => topics.Find(each.Topic) is not { Config.DeletesFinished: true })]);

    private long FindFinished(PartitionBeginning wanted)
    {
        var id = new TopicPartition(wanted.Topic, wanted.Partition);
        return topics.Find(id.Topic) is not { Config.DeletesFinished: true } topic ? 0 : Groups.ListNames()
            .Select(name => Groups.DescribeGroup(name)!)
            .Where(group => group.Partitions.Any(each => each.Partition.Topic == id.Topic)
                || (group.Kind != GroupKind.Kafka && group.Members.Any(each => each.Member.Topics.Contains(topic.Name))))
            .Select(group => group.Partitions.FirstOrDefault(each => each.Partition == id)?.Committed?.Offset ?? 0)
            .DefaultIfEmpty()
            .Min();
    }
}

using System.Text;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups;

/// <summary>What consumer groups know of the broker's topics.</summary>
internal sealed class TopicPartitions(TopicTable topics, IPartitionContext? state) : ITopicPartitions
{
    public TimeRewinds Rewinds => state?.Rewinds ?? default;

    public TopicShape? FindTopic(string name) =>
        topics.Find(name) is { } topic ? new TopicShape(topic.Number, topic.Partitions.Count) : null;

    public string? FindName(int topic) => topics.Find(topic)?.Name;

    public PartitionBounds? FindBounds(TopicPartition partition) =>
        topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.Bounds;

    public LogIndex? FindCreation(TopicPartition partition) =>
        topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.CreatedAt;

    public bool HasOpenTransaction(TopicPartition partition) =>
        topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.HasOpenTransaction == true;

    public long CountAborted(TopicPartition partition, long from, long to) =>
        topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.CountAborted(from, to) ?? 0;

    public long CountRetained(TopicPartition partition, long from, long to) =>
        topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.CountRetained(from, to) ?? 0;

    public long FindFront(TopicPartition partition) => topics.Find(partition.Topic)?.FindPartition(partition.Partition)?.Front ?? 0;

    public bool ExpiresByAge(int topic) => topics.Find(topic)?.Config.RetentionMs > 0;

    public JobId? FindLatest(string topic, string key) =>
        topics.Find(topic)?.Partitions[0] is { HasKeyIndex: true } partition
            && state!.Keys.FindLatest(partition, Encoding.UTF8.GetBytes(key)) is { } offset
            ? new JobId(new TopicPartition(partition.Topic, 0), offset)
            : null;

    public void Remove(JobId message) =>
        topics.Find(message.Partition.Topic)?.FindPartition(message.Partition.Partition)?.Remove(message.Offset, state!);
}

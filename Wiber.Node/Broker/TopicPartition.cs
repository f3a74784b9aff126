using Wiber.Node.Raft;

namespace Wiber.Node.Broker;

/// <summary>A partition of a topic. A topic that is deleted and made again has another number.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">From 0.</param>
internal readonly record struct TopicPartition(int Topic, int Partition) : IComparable<TopicPartition>
{
    public int CompareTo(TopicPartition other) =>
        Topic != other.Topic ? Topic.CompareTo(other.Topic) : Partition.CompareTo(other.Partition);
}

/// <summary>What of a partition can be read at one moment.</summary>
/// <param name="FirstOffset">The first message.</param>
/// <param name="EndOffset">The stable offset: the first one of the oldest open transaction, or the end.</param>
/// <param name="LastIndex">The last applied entry of the partition.</param>
internal readonly record struct PartitionBounds(long FirstOffset, long EndOffset, LogIndex LastIndex)
{
    /// <summary>The offsets that an open transaction keeps from readers.</summary>
    public long UnstableCount { get; init; }

    /// <summary>The offset that the next message gets.</summary>
    public long HighWatermark => EndOffset + UnstableCount;

    public PartitionBounds EndingAt(long offset) => this with { EndOffset = offset, UnstableCount = HighWatermark - offset };
}

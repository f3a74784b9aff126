using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>Finds the partitions to compact. Any thread can call it.</summary>
internal static class CompactionPlanner
{
    /// <summary>The commands for all partitions that are due.</summary>
    /// <param name="topics">The topics.</param>
    /// <param name="findExpired">Returns the latest timestamp of entries that have an age in milliseconds.</param>
    /// <param name="sealedThrough">The last entry before the active segment. Later messages stay.</param>
    public static List<CompactPartitions> Plan(TopicTable topics, Func<long, Timestamp> findExpired, LogIndex sealedThrough) =>
    [
        .. FindCompacted(topics)
            .Select(each => each.Partition.PlanCompaction(
                each.Config,
                topics.Find(each.Partition.Topic)?.Config.Kafka.FindDurationMs("max.compaction.lag.ms"),
                findExpired,
                sealedThrough))
            .OfType<CompactionStep>()
            .Chunk(BrokerLimits.PartitionsPerTrim)
            .Select(steps => new CompactPartitions(steps)),
    ];

    /// <summary>The commands that a reclaim needs for the topics with a compaction lag, which only the leader can measure.</summary>
    public static List<CompactPartitions> PlanReclaim(TopicTable topics, Func<long, Timestamp> findExpired) =>
    [
        .. FindCompacted(topics)
            .Where(each => each.Config.LagMs > 0)
            .Select(each => new CompactionStep(
                each.Partition.Topic, each.Partition.Partition, each.Partition.FindCompactable(each.Config, findExpired), 0))
            .Chunk(BrokerLimits.PartitionsPerTrim)
            .Select(steps => new CompactPartitions(steps)),
    ];

    public static IEnumerable<(PartitionState Partition, CompactionConfig Config)> FindCompacted(TopicTable topics) =>
        topics.ToArray().SelectMany(topic => topic.Config.Compaction is { } config
            ? topic.Partitions.Where(each => each.HasKeyIndex).Select(each => (each, config))
            : []);
}

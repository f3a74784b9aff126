using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>Finds the unfinished work that postponed deletions will remove: messages, or the offsets of an unused Kafka group.</summary>
internal sealed class RiskFinder(TopicTable topics, ConsumerGroups groups)
{
    /// <summary>Returns the affected groups, largest count first.</summary>
    /// <param name="findPostponed">Returns the range for an age in milliseconds, or null if nothing is postponed.</param>
    /// <param name="logAgeMs">The retention age of the whole log, or 0.</param>
    /// <param name="sealedThrough">The last entry to which that age applies.</param>
    public GroupRisk[] Find(Func<long, PostponedRange?> findPostponed, long logAgeMs, LogIndex sealedThrough)
    {
        var cuts = new Dictionary<PartitionState, long>();
        void Add(PartitionState partition, PostponedRange range, long offsetMax)
        {
            long first = Math.Min(partition.FindFirstUnexpired(range.Through), offsetMax);
            if (first > partition.FindFirstUnexpired(range.After))
            {
                cuts[partition] = Math.Max(first, cuts.GetValueOrDefault(partition));
            }
        }

        foreach (TopicState topic in topics.ToArray().Where(RetentionPlanner.ExpiresUnfinished))
        {
            if (findPostponed(topic.Config.RetentionMs) is { } range)
            {
                foreach (PartitionState partition in topic.Partitions)
                {
                    Add(partition, range, long.MaxValue);
                }
            }
        }

        if (findPostponed(logAgeMs) is { } logRange)
        {
            foreach (PartitionState partition in new LogRetentionPlanner(topics, groups).ListPartitions())
            {
                Add(partition, logRange, partition.FindFirstOffsetAfter(sealedThrough));
            }
        }

        var counts = new Dictionary<string, long>();
        foreach ((string group, long count) in cuts.SelectMany(cut => groups.ListUnfinished(cut.Key, cut.Value)))
        {
            counts[group] = counts.GetValueOrDefault(group) + count;
        }

        if (findPostponed(ClassicLimits.UnusedMsMax) is { } unused)
        {
            foreach (ExpireGroup each in groups.ListUnused(unused.Through.Us).Where(each => each.UsedUs > unused.After.Us))
            {
                counts[each.Group] = CountLag(each.Group);
            }
        }

        return
        [
            .. counts.Where(each => each.Value > 0).Select(each => new GroupRisk(each.Key, each.Value))
                .OrderByDescending(each => each.Count).ThenBy(each => each.Group, StringComparer.Ordinal),
        ];
    }

    private long CountLag(string group) => groups.FindOffsets(group)?.Sum(each =>
        topics.Find(each.Key.Topic)?.FindPartition(each.Key.Partition) is { } partition && each.Value.Offset < partition.StableOffset
            ? partition.CountRetained(each.Value.Offset, partition.StableOffset)
            : 0) ?? 0;
}

/// <summary>The timestamps that have reached an age only because of a gap in time.</summary>
internal readonly record struct PostponedRange(Timestamp After, Timestamp Through);

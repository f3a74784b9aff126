using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// Finds what the retention of topics lets go, by their offset indexes alone; so by age and by bytes it is as exact as the
/// distance of their items, except for <see cref="KeyExpiry"/>.
/// May be asked while entries are applied: then what it finds is only a little late.
/// </summary>
internal sealed class RetentionPlanner(TopicTable topics)
{
    public static bool ExpiresUnfinished(TopicState topic) =>
        topic.Config is { HasRetention: true, DeletesFinished: false } && topic.Name != PlannedDelivery.WaitingTopic;

    /// <summary>The command that moves partitions forward to first offsets, as many as fit; null if none would move.</summary>
    public static TrimPartitions? TrimTo(IEnumerable<(PartitionState Partition, long FirstOffset)> wanted)
    {
        PartitionBeginning[] beginnings =
        [
            .. wanted.Where(each => Math.Min(each.FirstOffset, each.Partition.StableOffset) > each.Partition.Bounds.FirstOffset)
                .Select(each => new PartitionBeginning(each.Partition.Topic, each.Partition.Partition, each.FirstOffset))
                .Take(BrokerLimits.PartitionsPerTrim),
        ];
        return beginnings.Length == 0 ? null : new TrimPartitions(beginnings);
    }

    /// <summary>
    /// The command for what may go, or null if nothing may. Delayed messages stay, because they were not delivered yet.
    /// </summary>
    /// <param name="groups">The queues, whose jobs keep records.</param>
    /// <param name="findExpired">Gives the latest time of entries that are so many milliseconds old.</param>
    /// <param name="keys">Refines the result for compacted topics.</param>
    /// <remarks>What is over <see cref="BrokerLimits.PartitionsPerTrim"/> is found the next time.</remarks>
    public TrimPartitions? Plan(ConsumerGroups groups, Func<long, Timestamp> findExpired, KeyExpiry keys) => TrimTo(topics.ToArray()
        .Where(ExpiresUnfinished)
        .SelectMany(topic => topic.Partitions.Select(
            partition => (partition, first: FindRetained(partition, topic.Config, findExpired, keys))))
        .Where(each => each.first <= each.partition.Bounds.FirstOffset
            || groups.Jobs.FindKeptRecords(each.partition) is not var (kept, front)
            || kept > each.partition.Bounds.FirstOffset
            || (each.first > front && each.partition.HasKeyIndex)));

    /// <summary>The partitions of topics with <see cref="TopicConfig.DeletesFinished"/> that can be trimmed, and how far.</summary>
    /// <remarks>The default age applies to topics without retention limits; 0 keeps no finished messages.</remarks>
    public PartitionBeginning[] PlanFinished(
        ConsumerGroups groups, Func<long, Timestamp> findExpired, long defaultAgeMs, KeyExpiry keys, JobExpiry jobs)
    {
        TopicState[] selected = Array.FindAll(
            topics.ToArray(), topic => topic.Config.DeletesFinished && topic.Partitions.Any(each => each.Bounds.FirstOffset < each.StableOffset));
        Dictionary<int, long[]> finished = groups.FindFinished(selected);
        Dictionary<int, long[]> scanned = groups.FindScanned(selected);
        ILookup<string, string> queues = groups.Jobs.ListDeclared().ToLookup(each => each.Topic, each => each.Queue);
        return
        [
            .. from topic in selected
               let config = topic.Config.HasRetention ? topic.Config : (topic.Config with { RetentionMs = defaultAgeMs })
               from partition in topic.Partitions.Take(finished[topic.Number].Length)
               let done = Math.Min(finished[topic.Number][partition.Partition], partition.StableOffset)
               let read = scanned[topic.Number].ElementAtOrDefault(partition.Partition)
               let old = config.HasRetention
                   ? FindRetained(partition, config, findExpired, keys, isQueue: queues.Contains(topic.Name))
                   : long.MaxValue
               let retained = jobs.FindRetained(partition, topic.Config, queues[topic.Name], Math.Min(old, Math.Max(done, read)))
               let first = Math.Min(done, retained)
               let front = Math.Min(read, retained)
               where first > partition.Bounds.FirstOffset || partition.CanAdvanceFront(front)
               select new PartitionBeginning(topic.Number, partition.Partition, Math.Max(first, front)),
        ];
    }

    /// <summary>The last entry in front of all that hold a message that is still there.</summary>
    /// <param name="applied">The last entry that was applied; found before this is asked.</param>
    public LogIndex FindDead(LogIndex applied) => topics.ToArray()
        .SelectMany(topic => topic.Partitions)
        .Select(partition => partition.FirstEntry?.Previous ?? applied)
        .Aggregate(applied, LogIndex.Min);

    private static long FindRetained(
        PartitionState partition, TopicConfig config, Func<long, Timestamp> findExpired, KeyExpiry keys, bool isQueue = false)
    {
        long first = partition.FindRetained(config, findExpired);
        return config.RetentionMs > 0 && (isQueue || config.Compaction is not null)
            ? keys.FindRetained(partition, first, config.RetentionMs, findExpired(config.RetentionMs).Us)
            : first;
    }
}

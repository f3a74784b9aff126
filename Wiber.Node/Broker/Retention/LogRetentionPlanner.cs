using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// Applies the <c>[log]</c> limits, which bound all topics together, to a cluster with an archive. The oldest messages go first,
/// whichever topic and tier they are in. Delayed messages were acknowledged but not delivered yet, so they stay and do not count.
/// The same goes for compacted topics, whose oldest message may be the only value of its key, and for topics that delete only
/// finished messages.
/// </summary>
internal sealed class LogRetentionPlanner(TopicTable topics, ConsumerGroups groups)
{
    /// <inheritdoc cref="StateMachine.MessageBroker.PlanLogRetention"/>
    public TrimPartitions? Plan(RetentionLimits limits, Func<long, Timestamp> findExpired, LogIndex sealedThrough)
    {
        if (limits == default)
        {
            return null;
        }

        PartitionState[] partitions = ListPartitions();
        LogIndex overLimit = limits.BytesMax > 0 ? FindOverLimit(partitions, limits.BytesMax, sealedThrough) : LogIndex.Zero;
        Timestamp expired = limits.AgeMsMax > 0 ? findExpired(limits.AgeMsMax) : new Timestamp(long.MinValue);
        return RetentionPlanner.TrimTo(partitions.Select(partition => (partition, Math.Max(
            partition.FindFirstOffsetAfter(overLimit),
            Math.Min(partition.FindFirstUnexpired(expired), partition.FindFirstOffsetAfter(sealedThrough))))));
    }

    /// <summary>The partitions to which the limits apply.</summary>
    public PartitionState[] ListPartitions()
    {
        // The unfinished and dead jobs of a declared queue never expire.
        HashSet<string> kept =
        [
            PlannedDelivery.WaitingTopic,
            .. groups.Jobs.ListDeclared().Select(each => new QueueTopics(each.Topic))
                .SelectMany(each => new[] { each.Jobs, each.Dead, each.Fallback }),
        ];
        return
        [
            .. topics.ToArray()
                .Where(topic => !kept.Contains(topic.Name) && topic.Config is { Compaction: null, DeletesFinished: false })
                .SelectMany(topic => topic.Partitions),
        ];
    }

    /// <summary>The last entry after which the partitions still hold at least the limit; 0 if there is none.</summary>
    private static LogIndex FindOverLimit(PartitionState[] partitions, long bytesMax, LogIndex sealedThrough)
    {
        bool KeepsLimit(ulong after) =>
            partitions.Sum(partition => partition.CountBytes(new LogIndex(after), partition.Bounds.LastIndex)) >= bytesMax;

        ulong low = 0;
        ulong high = KeepsLimit(low) ? sealedThrough.Value : low;
        while (low < high)
        {
            ulong middle = high - ((high - low) / 2);
            (low, high) = KeepsLimit(middle) ? (middle, high) : (low, middle - 1);
        }

        return new LogIndex(low);
    }
}

/// <summary>How much of the log is kept. What either limit lets go is removed.</summary>
/// <param name="BytesMax">Bytes of segments; 0 for no limit.</param>
/// <param name="AgeMsMax">Milliseconds since a segment's last entry; 0 for no limit.</param>
internal readonly record struct RetentionLimits(long BytesMax, long AgeMsMax);

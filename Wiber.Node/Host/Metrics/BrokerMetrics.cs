using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Metrics;
using Wiber.Node.Replica;

namespace Wiber.Node.Host.Metrics;

/// <summary>Figures of the messages: what was stored and read, and who waits.</summary>
internal static class BrokerMetrics
{
    public static IEnumerable<Metric> Of(MessageBroker broker, DelayedWork delayed, Applier applier, Func<Timestamp> now)
    {
        ApplyCounters applied = applier.Counters;
        var groups = new GroupLag(broker.Groups);
        return
        [
            Metric.Counter(
                "wiber.entries.applied", MetricUnit.Count, "Log entries applied to the state store.", () => applied.Entries),
            Metric.Counter(
                "wiber.messages.stored",
                MetricUnit.Count,
                "Messages that were assigned an offset. Every node counts each message when it applies it.",
                () => applied.MessagesStored),
            Metric.Counter(
                "wiber.messages.duplicate",
                MetricUnit.Count,
                "Messages that deduplication discarded because they were already stored.",
                () => applied.MessagesDuplicate),
            Metric.Counter(
                "wiber.messages.refused",
                MetricUnit.Count,
                "Messages that were rejected when their log entry was applied, for example because the topic had been deleted.",
                () => applied.MessagesRefused),
            Metric.Counter(
                "wiber.messages.read",
                MetricUnit.Count,
                "Messages read individually for readers.",
                () => broker.ReadCounters.Messages),
            Metric.Counter(
                "wiber.batches.read",
                MetricUnit.Count,
                "Message batches read for readers in their stored form.",
                () => broker.ReadCounters.Batches),
            Metric.Gauge(
                "wiber.readers.waiting",
                MetricUnit.Count,
                "Readers waiting for new messages.",
                () => broker.WaiterCount),
            Metric.Gauges(
                "wiber.group.lag.messages",
                MetricUnit.Count,
                "Messages between a consumer group's committed offset and the end of the partition.",
                groups.Read),
            Metric.Counters(
                "wiber.group.expired.messages",
                MetricUnit.Count,
                "Messages that were removed before a consumer group or queue finished them. Groups without any are omitted.",
                () => broker.Groups.ListExpired(GroupLag.SeriesMax).Select(each => MetricSample.Of(each.Count, "group", each.Group))),
            Metric.Gauge(
                "wiber.group.lag.omitted",
                MetricUnit.Count,
                $"Consumer groups omitted from the lag metric, which is limited to {GroupLag.SeriesMax} partitions.",
                () => groups.Omitted),
            Metric.Gauges(
                "wiber.group.paused",
                MetricUnit.Count,
                "1 for each consumer group or queue that is paused.",
                () => broker.Groups.ListPaused().Select(group => MetricSample.Of(1, "group", group))),
            Metric.Gauges(
                "wiber.queue.jobs",
                MetricUnit.Count,
                "Jobs of a queue by state: waiting, running, retrying, dead, done, cancelled or expired.",
                () => broker.Groups.Summarize(broker.Groups.ListQueues())
                    .SelectMany(group => CountJobs(group.Name, broker.Groups.DescribeGroup(group.Name)?.Jobs, delayed))),
            Metric.Gauges(
                "wiber.queue.failing",
                MetricUnit.Count,
                "1 for each queue with a dead job, or a job that keeps failing.",
                () => broker.Jobs.ListFailing().Select(each => MetricSample.Of(1, "group", each.Queue))),
            Metric.Gauges(
                "wiber.queue.oldest_lease.age",
                MetricUnit.Seconds,
                "How long a worker has held the oldest running job of a queue, or 0.",
                () => broker.Groups.Summarize(broker.Groups.ListQueues()).Select(group => MetricSample.Of(
                    broker.Groups.DescribeGroup(group.Name)?.Jobs?.OldestLeaseUs is { } leaseUs
                        ? Math.Max(0, (now() - new Timestamp(leaseUs)).TotalSeconds)
                        : 0,
                    "group",
                    group.Name))),
        ];
    }

    private static MetricSample[] CountJobs(string group, QueueCounts? jobs, DelayedWork delayed)
    {
        MetricSample Sample(string state, long count) =>
            new(count, MetricSample.Label("group", group), MetricSample.Label("state", state));

        return jobs is null
            ? []
            :
            [
                Sample("waiting", jobs.Waiting + delayed.CountUndelivered(group)), Sample("running", jobs.Running),
                Sample("retrying", jobs.Retrying), Sample("dead", jobs.Dead),
                Sample("done", jobs.Totals.Done), Sample("cancelled", jobs.Totals.Cancelled), Sample("expired", jobs.Totals.Expired),
            ];
    }
}

/// <summary>
/// How far consumer groups are behind, a figure for each partition, of so many partitions at most: each is a series that whoever
/// watches has to keep.
/// </summary>
internal sealed class GroupLag(ConsumerGroups groups)
{
    /// <summary>Partitions of all groups together that are shown.</summary>
    public const int SeriesMax = 2_000;

    private volatile int _omitted;

    /// <summary>Groups that the last reading left out.</summary>
    public int Omitted => _omitted;

    /// <summary>Groups in use come first. A group that does not fit as a whole is omitted.</summary>
    public IEnumerable<MetricSample> Read()
    {
        var samples = new List<MetricSample>();
        int omitted = Math.Max(0, groups.Count - SeriesMax);
        foreach (string name in groups.ListByActivity().Take(SeriesMax))
        {
            // A topic that is just being deleted has no name any more.
            GroupPartitionDescription[]? partitions = samples.Count < SeriesMax
                ? groups.DescribeGroup(name)?.Partitions.Where(partition => partition.Topic.Length > 0).ToArray() ?? []
                : null;
            if (partitions is null || samples.Count + partitions.Length > SeriesMax)
            {
                omitted++;
                continue;
            }

            samples.AddRange(partitions.Select(partition => Of(name, partition)));
        }

        _omitted = omitted;
        return samples;
    }

    private static MetricSample Of(string group, GroupPartitionDescription partition) => new(
        partition.Lag,
        MetricSample.Label("group", group),
        MetricSample.Label("topic", partition.Topic),
        MetricSample.Label("partition", $"{partition.Partition.Partition}"));
}

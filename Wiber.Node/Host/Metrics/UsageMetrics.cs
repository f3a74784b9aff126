using Wiber.Node.Background.Archiving;
using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>The metrics of disk use and of the archive.</summary>
internal static class UsageMetrics
{
    /// <summary>Each topic adds three time series, so only the largest ones are reported.</summary>
    private const int TopicsMax = 500;

    public static IEnumerable<Metric> Of(UsageMeter usage, Archiver archiver, MessageBroker broker)
    {
        Metric PerTopic(string name, string what, Func<SpaceUsage, long> read) => Metric.Gauges(
            name,
            MetricUnit.Bytes,
            $"{what}, for the {TopicsMax} largest topics.",
            () => from topic in usage.Topics.OrderByDescending(each => each.Value.Bytes).Take(TopicsMax)
                  let label = broker.FindTopicName(topic.Key)
                  where label is not null
                  select new MetricSample(read(topic.Value), MetricSample.Label("topic", label)));

        return
        [
            Metric.Gauge(
                "wiber.storage.used", MetricUnit.Bytes, "Size of the log and the archive.", () => usage.Status.DiskBytes),
            Metric.Gauge(
                "wiber.storage.live", MetricUnit.Bytes, "Space that readable messages take.", () => usage.Status.LiveBytes),
            Metric.Gauge(
                "wiber.storage.reclaimable", MetricUnit.Bytes, "Space that a reclaim would free.",
                () => usage.Status.ReclaimableBytes),
            Metric.Gauge(
                "wiber.storage.state", MetricUnit.Bytes, "Size of the state store and its copies.", () => usage.Status.StateBytes),
            PerTopic("wiber.topic.used", "Space in the log and the archive", topic => topic.Bytes),
            PerTopic("wiber.topic.live", "Space that readable messages take", topic => topic.LiveBytes),
            PerTopic("wiber.topic.reclaimable", "Space that a reclaim would free", topic => topic.DeadBytes),
            Metric.Gauge(
                "wiber.archive.size", MetricUnit.Bytes, "Total size of the archive files.", () => usage.Status.ArchiveBytes),
            Metric.Gauge("wiber.archive.files", MetricUnit.Count, "Archive files.", () => usage.Status.ArchiveFiles),
            Metric.Counter(
                "wiber.archive.written", MetricUnit.Bytes, "Bytes written to archive files.", () => archiver.Status.WrittenBytes),
            Metric.Gauge(
                "wiber.archive.backlog", MetricUnit.Bytes, "Sealed log segments that are not archived.",
                () => usage.Status.BacklogBytes),
            Metric.Gauge(
                "wiber.archive.corrupt_files", MetricUnit.Count, "Corrupt or lost archive files.",
                () => usage.Status.CorruptFiles),
            Metric.Gauge(
                "wiber.archive.missing_entries",
                MetricUnit.Count,
                "Log entries whose messages the node has yet to fetch from other nodes.",
                () => usage.Status.MissingEntries),
        ];
    }
}

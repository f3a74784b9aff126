using Wiber.Node.Broker;
using Wiber.Node.Jobs;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Figures;

/// <summary>Exports the problems of the status that no other metric reveals, so that alerts can cover them.</summary>
internal static class ProblemMetrics
{
    private const int SeriesMax = 100;

    public static IEnumerable<Metric> Of(MessageBroker broker, ConsumerWatch consumers, BackupReports backups) =>
    [
        Flags("wiber.queue.unattended", "1 for each queue whose jobs have no worker.", "group", () => consumers.UnattendedQueues),
        Flags("wiber.group.stuck", "1 for each group that keeps failing at one message.", "group", () => consumers.StuckGroups),
        Flags("wiber.topic.unclaimed", "1 for each topic that is held back by messages that no group receives.", "topic", broker.ListUnclaimed),
        Metric.Gauges(
            "wiber.backup.schedule.timestamp",
            MetricUnit.Seconds,
            "The Unix time of the backup schedule's last report, by its state: ok, failed or removed.",
            () => backups.Last is { } last ? [MetricSample.Of(last.UnixMs / 1_000.0, "state", last.State)] : []),
    ];

    private static Metric Flags(string name, string help, string label, Func<IEnumerable<string>> list) =>
        Metric.Gauges(name, MetricUnit.Count, help, () => list().Take(SeriesMax).Select(each => MetricSample.Of(1, label, each)));
}

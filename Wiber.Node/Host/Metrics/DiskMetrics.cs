using Wiber.Node.Background.Backups;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Metrics;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Host.Metrics;

/// <summary>The metrics of the free space, the reserve and backups.</summary>
internal static class DiskMetrics
{
    public static IEnumerable<Metric> Of(SpaceLedger space, DiskBudget budget, string dataDirectory) =>
    [
        Metric.Gauge(
            "wiber.storage.disk.free", MetricUnit.Bytes, "Free space, including the reserve.", () => space.Measure()?.FreeBytes ?? 0),
        Metric.Gauge(
            "wiber.storage.disk.reserve",
            MetricUnit.Bytes,
            "The free space at which producers are rejected.",
            () => space.Measure()?.ReserveBytes ?? 0),
        Metric.Gauge(
            "wiber.storage.disk.low",
            MetricUnit.Count,
            "1 while the free space is close to the reserve.",
            () => space.Measure() is { IsLow: true } ? 1 : 0),
        Metric.Gauge(
            "wiber.storage.disk.rejecting",
            MetricUnit.Count,
            "1 while producers are rejected because a voter's disk is full.",
            () => budget.FullDisk is null ? 0 : 1),
        Metric.Gauge(
            "wiber.backup.last_success.timestamp",
            MetricUnit.Seconds,
            "The Unix time of the last complete backup of this node, or 0.",
            () => LastBackup.Read(dataDirectory)),
    ];
}

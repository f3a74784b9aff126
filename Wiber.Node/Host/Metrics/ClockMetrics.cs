using System.Diagnostics;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Delays;
using Wiber.Node.Clock;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>Figures of the synchronized clock.</summary>
internal static class ClockMetrics
{
    private const double UsPerSecond = 1_000_000;

    public static IEnumerable<Metric> Of(ClockSynchronizer clocks, DelayedDelivery delays) =>
    [
        Metric.Gauges(
            "wiber.clock.state",
            MetricUnit.Count,
            "1 for the current synchronization state of the clock, 0 for the other states.",
            () =>
            {
                ClockState state = clocks.Status.State;
                return Enum.GetValues<ClockState>().Select(
                    each => MetricSample.Of(each == state ? 1 : 0, "state", ClockStateText.Of(each)));
            }),
        Metric.Gauge(
            "wiber.clock.offset",
            MetricUnit.Seconds,
            "Cluster time minus this node's wall clock.",
            () => clocks.Status.OffsetUs / UsPerSecond),
        Metric.Gauges(
            "wiber.clock.bound",
            MetricUnit.Seconds,
            "Maximum error of the synchronized clock relative to cluster time. Absent before the first synchronization.",
            () => clocks.Status.BoundUs is { } boundUs ? [new MetricSample(boundUs / UsPerSecond)] : []),
        Metric.Gauges(
            "wiber.clock.in_bound",
            MetricUnit.Count,
            "1 if the wall clock is within max_skew_ms of cluster time.",
            () => clocks.Status.IsInBound is { } isInBound ? [new MetricSample(isInBound ? 1 : 0)] : []),
        Metric.Gauge(
            "wiber.clock.past_error",
            MetricUnit.Seconds,
            "How far timestamps are ahead, or delayed messages and jobs are late, because a clock was ahead earlier.",
            () => Math.Max(clocks.Status.TimestampsAheadUs, delays.Late.LateMs * 1_000) / UsPerSecond),
        Metric.Counter(
            "wiber.clock.syncs",
            MetricUnit.Count,
            "Clock synchronization rounds started.",
            () => clocks.Status.SyncAttempts),
        Metric.Counter(
            "wiber.clock.syncs.successful",
            MetricUnit.Count,
            "Clock synchronization rounds that succeeded.",
            () => clocks.Status.SuccessfulSyncs),
    ];
}

/// <summary>
/// Figures of the process and of the runtime, under the names that Prometheus's own libraries and OpenTelemetry have for them.
/// </summary>
internal static class ProcessMetrics
{
    private const string OpenFilesPath = "/proc/self/fd";

    public static IEnumerable<Metric> Of(string node, string cluster)
    {
        double started = new DateTimeOffset(Process.GetCurrentProcess().StartTime).ToUnixTimeMilliseconds() / 1_000.0;
        return
        [
            Metric.Gauges(
                "wiber.build_info",
                MetricUnit.Count,
                "Always 1. The labels identify the node and its version.",
                () =>
                [
                    new MetricSample(
                        1,
                        MetricSample.Label("version", ProgramVersion.Text),
                        MetricSample.Label("node", node),
                        MetricSample.Label("cluster", cluster)),
                ]),
            .. Runtime(started).Select(metric => metric.OfRuntime()),
        ];
    }

    private static Metric[] Runtime(double started) =>
    [
        Metric.Counter(
            "process.cpu",
            MetricUnit.Seconds,
            "CPU time used by the process.",
            () => Environment.CpuUsage.TotalTime.TotalSeconds),
        Metric.Gauge(
            "process.resident_memory", MetricUnit.Bytes, "Resident memory of the process.", () => Environment.WorkingSet),
        Metric.Gauge(
            "process.start_time", MetricUnit.Seconds, "Start time of the process, in seconds since the Unix epoch.", () => started),
        Metric.Gauges(
            "process.open_fds",
            MetricUnit.Count,
            "Open file descriptors, including sockets. Absent if the operating system does not report them.",
            CountOpenFiles),
        Metric.Counters(
            "dotnet.gc.collections",
            MetricUnit.Count,
            "Garbage collections by generation.",
            () => Enumerable.Range(0, GC.MaxGeneration + 1).Select(
                generation => MetricSample.Of(GC.CollectionCount(generation), "generation", $"gen{generation}"))),
        Metric.Counter(
            "dotnet.gc.pause",
            MetricUnit.Seconds,
            "Time that the process was paused for garbage collection.",
            () => GC.GetTotalPauseDuration().TotalSeconds),
        Metric.Counter(
            "dotnet.gc.allocated", MetricUnit.Bytes,
            "Managed memory allocated since the process started.", () => GC.GetTotalAllocatedBytes()),
        Metric.Gauge("dotnet.gc.heap", MetricUnit.Bytes, "Managed memory in use.", () => GC.GetTotalMemory(false)),
        Metric.Gauge(
            "dotnet.thread_pool.threads", MetricUnit.Count, "Threads in the thread pool.", () => ThreadPool.ThreadCount),
        Metric.Gauge(
            "dotnet.thread_pool.queue.items",
            MetricUnit.Count,
            "Work items queued for the thread pool.",
            () => ThreadPool.PendingWorkItemCount),
        Metric.Counter(
            "dotnet.monitor.lock_contentions",
            MetricUnit.Count,
            "Times that a thread had to wait for a lock.",
            () => Monitor.LockContentionCount),
    ];

    private static IEnumerable<MetricSample> CountOpenFiles() =>
        Directory.Exists(OpenFilesPath) ? [new MetricSample(Directory.GetFileSystemEntries(OpenFilesPath).Length)] : [];
}

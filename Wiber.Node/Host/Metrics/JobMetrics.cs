using Wiber.Node.Background;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Metrics;

/// <summary>Shows a background job that hangs or keeps failing.</summary>
internal static class JobMetrics
{
    // Prometheus reserves the label "job" for the scrape target.
    public static Metric Of(JobRunner jobs) => Metric.Gauges(
        "wiber.background_job.last_success.timestamp",
        MetricUnit.Seconds,
        "The Unix time at which a background job last completed a round without an error, or 0.",
        () => jobs.LastSuccess.Select(job => MetricSample.Of(job.Value.ToUnixTimeSeconds(), "name", job.Key)));
}

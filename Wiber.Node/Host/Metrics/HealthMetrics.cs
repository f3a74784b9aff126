using Wiber.Node.Background.Health;
using Wiber.Node.Metrics;
using Wiber.Node.Replica;

namespace Wiber.Node.Host.Metrics;

/// <summary>Exports the node's health verdict and the cluster's margin.</summary>
internal static class HealthMetrics
{
    private static readonly string[] Codes = [.. Enum.GetValues<HealthVerdict>().Select(verdict => verdict.Code()).Distinct()];

    public static Metric[] Of(NodeHealth health) =>
    [
        Metric.Gauges(
            "wiber.health", MetricUnit.Count, "1 for this node's health verdict, 0 for the other verdicts.", () => Sample(health.Verdict.Code())),
        Metric.Gauges(
            "wiber.raft.failure_tolerance",
            MetricUnit.Count,
            "On the leader: how many more voters can fail before the cluster loses its majority.",
            () => health.Margin is { } margin ? [new MetricSample(margin)] : []),
    ];

    private static IEnumerable<MetricSample> Sample(string current) =>
        Codes.Select(code => MetricSample.Of(code == current ? 1 : 0, "verdict", code));
}

using Wiber.Node.Metrics;
using Wiber.Node.Replica;

namespace Wiber.Node.Host.Metrics;

/// <summary>Exports the node's health verdict.</summary>
internal static class HealthMetrics
{
    private static readonly string[] Codes = [.. Enum.GetValues<HealthVerdict>().Select(verdict => verdict.Code()).Distinct()];

    public static Metric Of(Func<HealthVerdict> verdict) => Metric.Gauges(
        "wiber.health", MetricUnit.Count, "1 for this node's health verdict, 0 for the other verdicts.", () => Sample(verdict().Code()));

    private static IEnumerable<MetricSample> Sample(string current) =>
        Codes.Select(code => MetricSample.Of(code == current ? 1 : 0, "verdict", code));
}

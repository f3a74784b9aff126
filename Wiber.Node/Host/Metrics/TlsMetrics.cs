using Wiber.Node.Metrics;
using Wiber.Node.Peers;

namespace Wiber.Node.Host.Metrics;

/// <summary>The metrics of the node's certificate.</summary>
internal static class TlsMetrics
{
    public static IEnumerable<Metric> Of(NodeTls? tls) =>
    [
        Metric.Gauges(
            "wiber.tls.certificate.expiry.timestamp",
            MetricUnit.Seconds,
            "The Unix time at which the node's certificate expires. Absent without TLS.",
            () => tls is null ? [] : [new MetricSample(tls.ExpiresAt.ToUnixTimeSeconds())]),
    ];
}
